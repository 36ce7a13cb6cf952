import { expect, it } from "vitest";
import { brokenAt } from "./fixture.ts";
import { plantedBugs } from "./planted-bugs.ts";

const source = "packages/streams/src/a.ts";
const list = "packages/streams/test/simulation/planted-bugs.ts";
const suite = "packages/streams/test/simulation/planted-bugs.integration.test.ts";
const planted = 'PLANTED: if (globalThis.plantedBug === "lost" && a && b) c();';
const listed = 'const bugs = [{ name: "lost" }];';

it("a bug that is planted and listed passes", () => {
  expect(brokenAt(plantedBugs, { [source]: planted, [list]: listed, [suite]: "" })).toEqual([]);
});

it("a bug that is only planted, or only listed, is found", () => {
  expect(brokenAt(plantedBugs, { [source]: planted })).toEqual([`${source}:1`]);
  expect(brokenAt(plantedBugs, { [list]: listed, [suite]: "" })).toEqual([`${list}:1`]);
});

it("a list in a package that does not test its bugs is found", () => {
  expect(brokenAt(plantedBugs, { [source]: planted, [list]: listed })).toEqual([`${list}:1`]);
});

it.each([
  'if (globalThis.plantedBug === "lost") c();',
  "PLANTED: c();",
  'PLANTED: if (globalThis.plantedBug !== "lost") c();',
  'PLANTED: if (globalThis.plantedBug === "lost" || a) c();',
  'PLANTED: if (globalThis.plantedBug === "lost") c(); else d();',
])("%s is found, because it is published or acts without being asked", (text) => {
  const files = { [source]: `${planted}\n${text}`, [list]: listed, [suite]: "" };
  expect(brokenAt(plantedBugs, files)).toContain(`${source}:2`);
});
