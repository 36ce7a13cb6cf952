import { World } from "@mosaik/testing";
import { describe, expect, it } from "vitest";
import { stateHashesMax } from "../config.ts";
import type { InstanceId, MemberId } from "../raft/membership.ts";
import { ConsistencyCheck, StateComparison } from "./consistency-check.ts";

const voters = ["a", "b", "c"];

describe("comparing states", () => {
  it("finds no difference if all hashes are equal or none was reported", () => {
    const one = new StateComparison();
    one.own({ position: 10, hash: 1 });
    expect(one.verdict(10, voters)).toBe("same");
    one.other("b", { position: 10, hash: 1 });
    expect(one.verdict(10, voters)).toBe("same");
    one.other("b", { position: 20, hash: 2 });
    expect(one.verdict(20, voters)).toBe("same");
  });

  it("finds its own state wrong against a majority of the voters, in any order of reports", () => {
    const one = new StateComparison();
    one.other("b", { position: 10, hash: 2 });
    one.other("c", { position: 10, hash: 2 });
    one.own({ position: 10, hash: 1 });
    expect(one.verdict(10, voters)).toBe("wrong");
  });

  it("ignores a difference from a single voter or from members that do not vote", () => {
    const one = new StateComparison();
    one.own({ position: 10, hash: 1 });
    one.other("b", { position: 10, hash: 2 });
    one.other("observer", { position: 10, hash: 2 });
    expect(one.verdict(10, voters)).toBe("unclear");
    one.other("c", { position: 10, hash: 3 });
    expect(one.verdict(10, voters)).toBe("unclear");
  });

  it("confirms its own state when a majority of the voters has the same", () => {
    const one = new StateComparison();
    one.own({ position: 10, hash: 1 });
    expect(one.agreed(10, ["a"], "a")).toEqual({ position: 10, hash: 1 });
    expect(one.agreed(10, voters, "a")).toBeUndefined();
    one.other("b", { position: 10, hash: 2 });
    one.other("observer", { position: 10, hash: 1 });
    expect(one.agreed(10, voters, "a")).toBeUndefined();
    one.other("c", { position: 10, hash: 1 });
    expect(one.agreed(10, voters, "a")).toEqual({ position: 10, hash: 1 });
    expect(one.agreed(10, voters, "learner")).toBeUndefined();
  });

  it("remembers the latest positions only", () => {
    const one = new StateComparison();
    for (let position = 1; position <= 3 * stateHashesMax; position++) {
      one.own({ position, hash: 1 });
      one.other("b", { position, hash: 2 });
    }
    expect(one.verdict(1, voters)).toBe("same");
    expect(one.verdict(3 * stateHashesMax, voters)).toBe("unclear");
  });
});

function member() {
  const world = new World({ seed: 1 });
  const seen = { instance: "own", sent: [] as number[], verdicts: [] as string[] };
  const check = new ConsistencyCheck({
    me: "a" as MemberId,
    subject: "results",
    isObserver: false,
    clock: world.clock(),
    voters: () => voters as MemberId[],
    instance: () => seen.instance as InstanceId,
    broadcast: (frame, to) => {
      if (frame.kind === "state-hash" && to === "members") seen.sent.push(frame.position);
    },
    wrong: () => seen.verdicts.push("wrong"),
    undecided: () => seen.verdicts.push("undecided"),
    resolved: () => seen.verdicts.push("resolved"),
  });
  const hear = (from: string, position: number, hash: number) =>
    check.other(from as MemberId, { position, hash });
  return { world, check, seen, hear };
}

it("a busy member sends only its latest hash of each stride, and an idle member nothing", async () => {
  const { world, check, seen } = member();
  for (let position = 1; position <= 10_007; position++) check.own({ position, hash: 1 });
  await world.run(60_000);
  expect(seen.sent).toEqual([8_192, 9_984, 10_000, 10_007]);
});

it("a member reports no difference that a majority decides in its favour a moment later", async () => {
  const { world, check, seen, hear } = member();
  check.own({ position: 5, hash: 1 });
  hear("b", 5, 2);
  await world.run(2_000);
  expect(check.differs).toBe(true);
  hear("c", 5, 1);
  await world.run(60_000);
  expect([check.differs, seen.verdicts]).toEqual([false, ["resolved"]]);
});

it("hashes from before a restore do not count against the restored state", async () => {
  const { world, check, seen, hear } = member();
  for (const other of ["b", "c"]) hear(other, 9, 2);
  seen.instance = "restored";
  check.own({ position: 9, hash: 1 });
  await world.run(60_000);
  expect(seen.verdicts).toEqual([]);
});

it("a member that has long been busy, and is always the first to send, learns that it differs", async () => {
  const { world, check, seen, hear } = member();
  for (let second = 1; second <= 300; second++) {
    const shared = 256 * second;
    check.own({ position: shared, hash: second < 300 ? 1 : 2 });
    check.own({ position: shared + 1, hash: 1 });
    await world.run(1_000);
    for (const [ahead, other] of ["b", "c"].entries()) {
      hear(other, shared, 1);
      hear(other, shared + 2 + ahead, 1);
    }
  }
  expect(seen.verdicts).toEqual(["wrong"]);
});
