import type { PeerId } from "@mosaik/primitives";
import { expect, test } from "vitest";
import { disappearedLimits } from "./config.ts";
import { DisappearedPeers } from "./disappeared.ts";
import type { DepartureReason, PeerEntry } from "./discovery.ts";

const entryOf = (peer: string) => ({ peer, tags: new Set() }) as unknown as PeerEntry;
const never = () => false;

function disappeared(reasons: Readonly<Record<string, DepartureReason>>) {
  const peers = new DisappearedPeers();
  for (const [peer, reason] of Object.entries(reasons)) {
    peers.apply({ kind: "departed", entry: entryOf(peer), reason }, 1_000);
  }
  return { peers, names: () => peers.all.map(({ entry }) => String(entry.peer)) };
}

test("peers that did not say goodbye are kept until they return", () => {
  const { peers, names } = disappeared({ a: "unreachable", b: "left", c: "expired", d: "evicted" });
  expect(names()).toEqual(["a", "c"]);
  peers.apply({ kind: "discovered", entry: entryOf("a") }, 2_000);
  expect(names()).toEqual(["c"]);
});

test("a peer that is dismissed is news when it disappears again", () => {
  const { peers } = disappeared({ a: "unreachable" });
  const isDismissed = () => peers.all.map(({ dismissed }) => dismissed);
  expect(peers.dismiss("b" as PeerId)).toBe(false);
  expect(peers.dismiss("a" as PeerId)).toBe(true);
  expect(isDismissed()).toEqual([true]);
  peers.apply({ kind: "discovered", entry: entryOf("a") }, 2_000);
  peers.apply({ kind: "departed", entry: entryOf("a"), reason: "unreachable" }, 3_000);
  expect(isDismissed()).toEqual([false]);
});

test("the last sign of life is kept with a peer, and does not outlast its return", () => {
  const peers = new DisappearedPeers();
  const crash = { kind: "departed", entry: entryOf("a"), reason: "unreachable" } as const;
  peers.noteAlive("a" as PeerId, 400);
  peers.apply(crash, 1_000);
  expect(peers.all).toMatchObject([{ at: 1_000, aliveAt: 400 }]);
  peers.apply({ kind: "discovered", entry: entryOf("a") }, 2_000);
  peers.apply(crash, 3_000);
  expect(peers.all).toMatchObject([{ at: 3_000, aliveAt: undefined }]);
});

test("a late leave message counts, and an hour is the limit", () => {
  const { peers, names } = disappeared({ a: "unreachable", b: "unreachable" });
  peers.sweep(2_000, (peer) => peer === ("a" as PeerId));
  expect(names()).toEqual(["b"]);
  peers.sweep(999 + disappearedLimits.ageMaxMs, never);
  expect(names()).toEqual(["b"]);
  peers.sweep(1_000 + disappearedLimits.ageMaxMs, never);
  expect(names()).toEqual([]);
});
