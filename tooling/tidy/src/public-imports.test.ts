import { expect, test } from "vitest";
import { brokenAt } from "./fixture.ts";
import { publicImports } from "./public-imports.ts";

const internal = 'import { sleep } from "@mosaik/primitives/internal";';

test.each([
  ["docs/guides/jobs.md", internal],
  ["packages/store/README.md", 'import * as parts from "mosaik/internal";'],
  ["examples/chat.ts", 'await import("@mosaik/store/internal/memory");'],
  ["packages/cli/templates/backend/src/api.test.ts", internal],
])("%s may not import an internal entry point", (file, text) => {
  expect(brokenAt(publicImports, { [file]: `\n${text}` })).toEqual([`${file}:2`]);
});

test("packages and our tests may import one, and a page may mention one", () => {
  const files = {
    "packages/groups/src/service.ts": internal,
    "examples/chat.integration.test.ts": internal,
    "STYLE.md": "Take `sleep` from `@mosaik/primitives/internal`.",
  };
  expect(brokenAt(publicImports, files)).toEqual([]);
});
