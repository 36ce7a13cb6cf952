import { expect, test } from "vitest";
import { findSplitMoves, undoesMove } from "./split-moves.ts";

const after = (space: string, id = 2) => ({ lastMoves: [{ space, id }] });
const running = (space: string, history = {}) => ({ space, collections: 1, ...history });
const [a, b] = [running("a", after("b")), running("b", after("a"))];
const blank = (space: string) => ({ space, collections: 0 });

test.each([
  ["one space without moves", [{ name: "a" }], [running("a"), running("b")], 0],
  ["one space from after the move", [{ name: "a", ...after("b") }], [a, b], 0],
  ["one space from before the move", [{ name: "a" }], [a, b], 1],
  ["one space from before the latest move", [{ name: "a", ...after("b", 1) }], [a, b], 1],
  ["both spaces from before the move", [{ name: "a" }, { name: "b" }], [a, b], 0],
  ["a space that has had no part in the move", [{ name: "c" }], [a, b, running("c")], 0],
  ["an old backup into new disks", [{ name: "a" }], [blank("a"), b], 1],
  ["an old backup while the other space is down", [{ name: "a" }], [a], 1],
  [
    "the first space after all disks were lost",
    [{ name: "a", ...after("b") }],
    [blank("a"), blank("b")],
    0,
  ],
  [
    "a backup that is ahead of the other space",
    [{ name: "a", ...after("b") }],
    [blank("a"), running("b")],
    1,
  ],
  [
    "a folder that was stopped during a move",
    [{ name: "a", move: { from: "a", to: "b" } }],
    [running("a")],
    1,
  ],
])("restoring %s", (_, restored, spaces, splits) => {
  expect(findSplitMoves(restored, spaces)).toHaveLength(splits);
});

test("a restore undoes a move only if the running spaces have seen one that the backup has not", () => {
  const [old, recent] = [
    [{ name: "a" }, { name: "b" }],
    [
      { name: "a", ...after("b") },
      { name: "b", ...after("a") },
    ],
  ];
  expect(undoesMove(old, [a, b])).toBe(true);
  expect(undoesMove(recent, [a, b])).toBe(false);
  expect(undoesMove(recent, [blank("a"), blank("b")])).toBe(false);
});
