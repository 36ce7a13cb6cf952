import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { withoutReleasedGates } from "./release.ts";

const sourceOf = (entries: string): string => `export const gates: Gates = {\n${entries}};\n`;
const pause = '  // Why.\n  "message a > <pause>": {\n    protocol: "a",\n    version: 2,\n  },\n';
const stop = '  // Why not.\n  "message a > <stop>": { level: 3 },\n';

it("a release takes its own gates along, and leaves those that were added since", () => {
  expect(withoutReleasedGates(sourceOf(pause + stop), sourceOf(pause))).toBe(sourceOf(stop));
});

it("a release of the working tree leaves no gate", () => {
  const source = readFileSync(new URL("gates.ts", import.meta.url), "utf8");
  expect(withoutReleasedGates(source, source)).toContain("export const gates: Gates = {};");
});
