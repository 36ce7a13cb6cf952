import { expect, test } from "vitest";
import type { Edge } from "../../model/edges.ts";
import { EdgePaths } from "./edge-paths.ts";

const nodes = 500;
const idOf = (node: number): string => (0x1000 + node * 2_654_435_761).toString(16);
const places = new Map(
  Array.from({ length: nodes }, (_, node) => [idOf(node), { x: node, y: -node }]),
);

/** Edges as of a new report: the same ones, in other objects. */
function edgesOf(count: number, moved = -1): Edge[] {
  return Array.from({ length: count }, (_, edge) => {
    const to = (edge + 1 + Math.floor(edge / nodes) + (edge === moved ? 100 : 0)) % nodes;
    return {
      kind: "stream",
      from: idOf(edge % nodes),
      to: idOf(to),
      of: "orders",
      relayed: false,
      inferred: false,
      rttMs: undefined,
      itemsPerSecond: edge,
    };
  });
}

const calm = () => false;
const none: ReadonlySet<string> = new Set();
const lineCount = (drawn: ReadonlyMap<string, string>): number =>
  [...drawn.values()].reduce((sum, line) => sum + line.split("M").length - 1, 0);

test("of 2,000 edges, only those near a change are drawn again", () => {
  const paths = new EdgePaths();
  paths.set(edgesOf(2_000), calm, false);
  const { all } = paths;
  expect(lineCount(paths.draw(places, none, false))).toBe(2_000);
  paths.set(edgesOf(2_000), calm, false);
  expect(paths.all).toBe(all);
  expect(paths.draw(places, none, false).size).toBe(0);
  paths.set(edgesOf(2_000, 7), calm, false);
  expect(paths.draw(places, none, false).size).toBe(1);
  const near = paths.draw(places, new Set([idOf(3)]), false);
  expect(near.size).toBeGreaterThan(0);
  expect(lineCount(near)).toBeLessThan(700); // eight edges touch it, and each path has about 60
});

test("edges that are highlighted are drawn last, and all streams again when arrowheads appear", () => {
  const paths = new EdgePaths();
  const isHot = ({ from }: Edge): boolean => from === idOf(1);
  paths.set(edgesOf(100), isHot, true);
  expect(paths.all.at(-1)?.class).toContain("hot");
  expect(lineCount(paths.draw(places, none, false))).toBe(100);
  expect(lineCount(paths.draw(places, none, true))).toBe(200);
});
