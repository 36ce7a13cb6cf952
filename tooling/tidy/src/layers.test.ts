import { expect, it } from "vitest";
import { brokenAt } from "./fixture.ts";
import { importsPointDown, layers } from "./layers.ts";

const src = "packages/groups/src/";
const rule = importsPointDown({ [src]: [["low/", "config.ts"], ["high/"]] });
const world = {
  "packages/groups/package.json": JSON.stringify({
    name: "@mosaik/groups",
    exports: { ".": { "mosaik-source": "./src/index.ts" } },
    imports: { "#high": { "mosaik-source": "./src/high/a.ts" } },
  }),
  [`${src}config.ts`]: "",
  [`${src}low/a.ts`]: 'import "../config.ts"; import "@mosaik/primitives";',
  [`${src}high/a.ts`]: 'import "../low/a.ts";',
  [`${src}index.ts`]: 'export * from "./high/a.ts";',
};

it("a file may import from its own layer, from lower layers and from other packages", () => {
  expect(brokenAt(rule, world)).toEqual([]);
});

it.each([
  'import { a } from "../high/a.ts";',
  'import type { A } from "../high/a.ts";',
  'export { a } from "../high/a.ts";',
  'await import("../high/a.ts");',
  'type A = import("../high/a.ts").A;',
  'import { a } from "../index.ts";',
  'import { a } from "@mosaik/groups";',
  'import { a } from "#high";',
])("%s points upward", (text) => {
  expect(brokenAt(rule, { ...world, [`${src}low/b.ts`]: text })).toEqual([`${src}low/b.ts:1`]);
});

it("every folder is in a layer", () => {
  expect(brokenAt(rule, { ...world, [`${src}new/a.ts`]: "" })).toEqual([`${src}new/a.ts:1`]);
});

it("every place in a layer exists", () => {
  const stale = importsPointDown({ [src]: [["low/", "config.ts", "gone/"], ["high/"]] });
  expect(brokenAt(stale, world)).toEqual(["tooling/tidy/src/layers.ts:1"]);
});

it.each([
  ["../workflow/a.ts", true],
  ["../worker/a.ts", true],
  ["../../replay/event-log/a.ts", true],
  ["../../outbox/a.ts", true],
  ["../../queue-kind.ts", true],
  ["../../server/a.ts", true],
  ["../../engine/a.ts", false],
])("for the queue, %s is forbidden: %s", (specifier, isForbidden) => {
  const file = "packages/store/src/jobs/queue/a.ts";
  const broken = brokenAt(importsPointDown(layers), { [file]: `import "${specifier}";` });
  expect(broken.includes(`${file}:1`)).toBe(isForbidden);
});
