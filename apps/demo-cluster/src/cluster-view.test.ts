import type { PeerId } from "mosaik";
import { expect, test } from "vitest";
import { ClusterView } from "./cluster-view.ts";
import { entryOf, peerNumber, settle, statusWith } from "./scene.ts";

const [one, two] = [peerNumber(1), peerNumber(2)];

test("a status of a peer that is not in the catalog is ignored", () => {
  const view = new ClusterView();
  view.reported(one, statusWith([]));
  expect(view.nodes.size).toBe(0);
});

test("a node that departed is no longer there, and is there again when it is discovered again", () => {
  const view = new ClusterView();
  settle(view, [{ role: "sensor", name: "sensor-1" }]);
  view.departed(one, "unreachable", 10);
  view.reported(one, statusWith([]));
  expect(view.present).toEqual([]);
  expect(view.nodes.get(one)?.departed).toEqual({ at: 10, reason: "unreachable" });
  view.discovered(entryOf(one, "sensor", "sensor-1"));
  expect(view.present[0]).toMatchObject({ name: "sensor-1", role: "sensor" });
  expect(view.present[0]?.status).toBeUndefined();
});

test("what departed nodes consumed still counts, also when they are forgotten", () => {
  const view = new ClusterView();
  const audit = { items: 5, gaps: 0, lost: 0, disorder: 0 };
  for (let number = 1; number <= 100; number++) {
    const peer: PeerId = peerNumber(number);
    view.discovered(entryOf(peer, "sensor", `sensor-${number}`));
    view.reported(peer, statusWith([], { audit }));
    view.departed(peer, "left", number);
  }
  expect(view.nodes.size).toBe(64);
  expect(view.nodes.has(one)).toBe(false);
  expect(view.items).toBe(500);
});

test("the newest status counts", () => {
  const view = new ClusterView();
  settle(view, [{ role: "seed", name: "seed" }]);
  view.reported(one, statusWith([two], { offered: 7 }));
  const node = view.nodes.get(one);
  expect(node?.status?.offered).toBe(7);
});

test("what was acknowledged to a writer stays known when its node is gone", () => {
  const view = new ClusterView();
  settle(view, [{ role: "aggregator", name: "aggregator-1" }]);
  const acknowledged = { writer: "a/1", ranges: [[1, 5] as [number, number]] };
  const ledger = { role: "leader", term: 2, applied: 9, acknowledged };
  view.reported(one, statusWith([], { ledger }));
  view.departed(one, "unreachable", 2);
  expect(view.acknowledged.get("a/1")).toEqual([[1, 5]]);
});
