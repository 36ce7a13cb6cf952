import { silentLogger } from "@mosaik/primitives";
import { World } from "@mosaik/testing";
import { describe, expect, it } from "vitest";
import { stateHashesMax } from "../config.ts";
import type { InstanceId, MemberId } from "../raft/membership.ts";
import { ConsistencyCheck, StateComparison } from "./consistency-check.ts";

const voters = ["a", "b", "c"];

describe("comparing states", () => {
  it("finds no difference if all hashes are equal or none was reported", () => {
    const one = new StateComparison();
    one.own({ position: 10, hash: "x" });
    expect(one.verdict(10, voters)).toBe("same");
    one.other("b", { position: 10, hash: "x" });
    expect(one.verdict(10, voters)).toBe("same");
    one.other("b", { position: 20, hash: "y" });
    expect(one.verdict(20, voters)).toBe("same");
  });

  it("finds its own state wrong against a majority of the voters, in any order of reports", () => {
    const one = new StateComparison();
    one.other("b", { position: 10, hash: "y" });
    one.other("c", { position: 10, hash: "y" });
    one.own({ position: 10, hash: "x" });
    expect(one.verdict(10, voters)).toBe("wrong");
  });

  it("ignores a difference from a single voter or from members that do not vote", () => {
    const one = new StateComparison();
    one.own({ position: 10, hash: "x" });
    one.other("b", { position: 10, hash: "y" });
    one.other("observer", { position: 10, hash: "y" });
    expect(one.verdict(10, voters)).toBe("unclear");
    one.other("c", { position: 10, hash: "z" });
    expect(one.verdict(10, voters)).toBe("unclear");
  });

  it("confirms its own state when a majority of the voters has the same", () => {
    const one = new StateComparison();
    one.own({ position: 10, hash: "x" });
    expect(one.agreed(10, ["a"], "a")).toEqual({ position: 10, hash: "x" });
    expect(one.agreed(10, voters, "a")).toBeUndefined();
    one.other("b", { position: 10, hash: "y" });
    one.other("observer", { position: 10, hash: "x" });
    expect(one.agreed(10, voters, "a")).toBeUndefined();
    one.other("c", { position: 10, hash: "x" });
    expect(one.agreed(10, voters, "a")).toEqual({ position: 10, hash: "x" });
    expect(one.agreed(10, voters, "learner")).toBeUndefined();
  });

  it("remembers the latest positions only", () => {
    const one = new StateComparison();
    for (let position = 1; position <= 3 * stateHashesMax; position++) {
      one.own({ position, hash: "x" });
      one.other("b", { position, hash: "y" });
    }
    expect(one.verdict(1, voters)).toBe("same");
    expect(one.verdict(3 * stateHashesMax, voters)).toBe("unclear");
  });
});

it("a busy member sends its first hash, those that all members send, and its last one", async () => {
  const world = new World({ seed: 1 });
  const sent: unknown[] = [];
  using check = new ConsistencyCheck({
    me: "a" as MemberId,
    isObserver: false,
    clock: world.clock(),
    log: silentLogger,
    voters: () => voters as MemberId[],
    instance: () => "own" as InstanceId,
    broadcast: (frame) => void sent.push(frame),
    wrong: () => {},
  });
  const framesAt = (...positions: readonly number[]) =>
    positions.map((position) => ({ kind: "state-hash", position, hash: "x", instance: "own" }));
  for (let position = 256; position <= 10_240; position += 256) check.own({ position, hash: "x" });
  expect(sent.splice(0)).toEqual(framesAt(256, 4_096, 8_192));
  await world.run(1_000);
  expect(sent.splice(0)).toEqual(framesAt(10_240));
  check.own({ position: 10_496, hash: "x" });
  expect(sent).toEqual(framesAt(10_496));
});
