import { expect, it } from "vitest";
import type { Fact } from "./fact.ts";
import { History, historyLimits } from "./history.ts";

const told = (at: number, name: string, n: number): Fact => {
  return { at, kind: "section", peer: "a", name, delta: { to: { n } } };
};
const happened = (at: number, sequence: number): Fact => {
  return { at, kind: "event", peer: "a", sequence, startedAt: 0, name: "e", facts: {} };
};

it("sorts events by time, in whatever order they arrive", () => {
  const history = new History();
  history.add([happened(30, 3), happened(40, 4)]);
  history.add([happened(10, 1), happened(35, 2)]);
  expect(history.events.map(({ at }) => at)).toEqual([10, 30, 35, 40]);
});

it("knows the last event of a peer, even if it came from a server whose clock is behind", () => {
  const history = new History();
  history.add([happened(100, 1)]);
  history.add([happened(96, 2)]);
  expect(history.lastEvents).toMatchObject([{ sequence: 2 }]);
});

it("stays within its limits for half an hour of a busy network, and samples only metrics", {
  tags: "slow",
}, () => {
  const history = new History();
  let sequence = 0;
  for (let at = 0; at < 1_800_000; at += 5_000) {
    const events = Array.from({ length: 250 }, () => happened(at, sequence++));
    history.add([...events, told(at, "metrics", at), told(at, "streams", at)]);
  }
  expect(history.events).toHaveLength(historyLimits.eventsMax);
  expect(history.samples).toHaveLength(historyLimits.samplesMs / 5_000);
  expect([...(history.samples[0]?.peers.get("a")?.sections.keys() ?? [])]).toEqual(["metrics"]);
});

it("keeps the base of its rates when a new feed repeats a value", () => {
  const history = new History();
  history.add([told(1_000, "streams", 1), told(6_000, "streams", 2)]);
  const before = history.now.peers.get("a")?.sections.get("streams");
  history.add([told(6_000, "streams", 2)]);
  expect(history.now.peers.get("a")?.sections.get("streams")).toBe(before);
  expect(before?.window?.before.at).toBe(1_000);
});
