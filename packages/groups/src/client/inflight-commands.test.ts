import { describe, expect, it } from "vitest";
import { commandsMax } from "../config.ts";
import { InflightCommands } from "./client-sessions.ts";

function filled(count: number): InflightCommands<string> {
  const outbox = new InflightCommands<string>();
  for (let index = 1; index <= count; index++) {
    outbox.add({
      commands: [],
      bytes: 10,
      sentAfterPosition: 0,
      deadlineMs: index,
      callbacks: `t${index}`,
    });
  }
  return outbox;
}

const sequences = (items: readonly { sequence: number }[]): number[] =>
  items.map(({ sequence }) => sequence);

describe("in-flight commands", () => {
  it("are taken in order, as many as fit and at least one", () => {
    const outbox = filled(5);
    expect(sequences(outbox.take(25))).toEqual([1, 2]);
    expect(sequences(outbox.take(1))).toEqual([3]);
    expect(sequences(outbox.take(100))).toEqual([4, 5]);
    expect(outbox.hasUnsent).toBe(false);
  });

  it("without a result are taken again after a rewind", () => {
    const outbox = filled(4);
    outbox.take(100);
    outbox.settle(2);
    expect(outbox.settled).toBe(2);
    outbox.rewind();
    expect(sequences(outbox.take(100))).toEqual([3, 4]);
    expect(outbox.find(3)?.callbacks).toBe("t3");
    expect(outbox.find(2)).toBeUndefined();
  });

  it("are empty when all have a result, and their numbers continue", () => {
    const outbox = filled(200);
    outbox.take(150);
    expect(sequences(outbox.settle(200)).length).toBe(200);
    expect(outbox.settled).toBe(200);
    const next = outbox.add({
      commands: [],
      bytes: 1,
      sentAfterPosition: 0,
      deadlineMs: 1,
      callbacks: "n",
    });
    expect(next?.sequence).toBe(201);
    expect(sequences(outbox.take(100))).toEqual([201]);
  });

  it("are refused beyond the limits", () => {
    const outbox = filled(commandsMax);
    const more = { commands: [], bytes: 1, sentAfterPosition: 0, deadlineMs: 1, callbacks: "n" };
    expect(outbox.add(more)).toBeUndefined();
  });
});
