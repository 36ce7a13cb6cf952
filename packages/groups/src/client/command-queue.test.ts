import { describe, expect, it } from "vitest";
import { commandsMax } from "../config.ts";
import { CommandQueue } from "./command-queue.ts";

let turns = 0;

/** A call in a turn of its own, which therefore gets a frame of its own. */
function frame(callbacks: string) {
  const times = { sentAfterPosition: 0, calledMs: 0, windowMs: 0 };
  return { turn: turns++, commands: [], bytes: 10, ...times, signal: undefined, callbacks };
}

function filled(count: number): CommandQueue<string> {
  const queue = new CommandQueue<string>();
  for (let index = 1; index <= count; index++) {
    queue.add(frame(`t${index}`));
  }
  return queue;
}

const sequences = (items: readonly { sequence: number }[]): number[] =>
  items.map(({ sequence }) => sequence);

describe("in-flight commands", () => {
  it("are taken in order, as many as fit and at least one", () => {
    const queue = filled(5);
    expect(sequences(queue.take(25))).toEqual([1, 2]);
    expect(sequences(queue.take(1))).toEqual([3]);
    expect(sequences(queue.take(100))).toEqual([4, 5]);
    expect(queue.take(100)).toEqual([]);
  });

  it("without a result are taken again after a rewind", () => {
    const queue = filled(4);
    queue.take(100);
    queue.settle(2);
    expect(queue.settled).toBe(2);
    queue.rewind();
    expect(sequences(queue.take(100))).toEqual([3, 4]);
    expect(queue.find(3)?.calls[0]?.callbacks).toBe("t3");
    expect(queue.find(2)).toBeUndefined();
  });

  it("are empty when all have a result, and their numbers continue", () => {
    const queue = filled(200);
    queue.take(2_000);
    expect(queue.settle(200).length).toBe(200);
    expect(queue.settled).toBe(200);
    queue.add(frame("next"));
    expect(sequences(queue.take(100))).toEqual([201]);
  });

  it("are refused beyond the limits", () => {
    const queue = filled(commandsMax);
    expect(queue.add(frame("more"))).toBe(false);
  });
});
