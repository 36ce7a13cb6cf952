// These tests run a real coordinator against data nodes that answer with scripted reports.

import { createLogger, InvariantError } from "@mosaik/primitives";
import { expect, test, vi } from "vitest";
import { placementOffer } from "../../src/client/offers.ts";
import {
  changeRecords,
  type NetworkRecords,
  type RecordsChange,
} from "../../src/engine/spaces/records.ts";
import { Coordinator, type CoordinatorInit } from "../../src/server/placement/coordinator.ts";
import type { PlacementNodeReport } from "../../src/server/placement/planner/reports.ts";
import { type Poll, placementProtocol } from "../../src/server/placement/wire.ts";
import { type Cluster, inCluster } from "../cluster.ts";
import { leader, node, record, replica } from "./reports.ts";

const founded: NetworkRecords = { spaces: [record("founded")], drained: [] };

/** Starts a coordinator that polls one data node for each report. */
async function start(
  cluster: Cluster,
  reports: readonly (PlacementNodeReport | "silent")[],
  records = founded,
) {
  const errors: string[] = [];
  const log = createLogger((level, _name, text) => void (level === "error" && errors.push(text)));
  const { context, discovery } = await cluster.manual({ log });
  const polls: Poll[] = [];
  for (const report of reports) {
    const other = await cluster.manual();
    other.discovery.offer(placementOffer.kind, placementOffer.id);
    other.context.serve(placementProtocol, (link) =>
      link.listen({
        message: (message) => {
          if (message.kind === "poll") polls.push(message.poll);
          if (report !== "silent") link.send({ kind: "report", report });
        },
        closed: () => {},
      }),
    );
  }
  await cluster.until(
    () =>
      discovery.catalog.value.offering(placementOffer.kind, placementOffer.id).length ===
      reports.length,
  );
  const head = { records };
  const commits: RecordsChange[] = [];
  const group = {
    readBarrier: async () => {},
    propose: async (change: RecordsChange) => {
      commits.push(change);
      head.records = changeRecords(head.records, change);
    },
  };
  // The coordinator uses nothing else of the default space.
  const member = { group, machine: { head } } as unknown as CoordinatorInit["member"];
  const answer = () => expect.unreachable();
  const coordinator = new Coordinator({
    context,
    discovery,
    member,
    replaceAfterMs: 1_000,
    answer,
  });
  return {
    errors,
    context,
    coordinator,
    group,
    polls,
    commits,
    [Symbol.dispose]: () => coordinator[Symbol.dispose](),
  };
}

test.each([
  ["still has data", node([replica()])],
  ["does not answer", "silent"],
] as const)("a space is not recreated while a data node %s", (reason, report) =>
  inCluster(async (cluster) => {
    using running = await start(cluster, [report]);
    await expect(running.coordinator.recreate("events")).rejects.toThrow(reason);
    expect(running.commits).toEqual([]);
  }),
);

test.each([
  ["still has collections", leader({ voters: "abc" })],
  ["does not answer", replica()],
])("a space that %s is retired only by force", (reason, held) =>
  inCluster(async (cluster) => {
    using running = await start(cluster, [node([held])]);
    await expect(running.coordinator.retire("events", false)).rejects.toThrow(reason);
    await running.coordinator.retire("events", true);
    expect(running.commits).toMatchObject([
      { spaces: [record("retired", { retiredInstance: "first" })] },
    ]);
  }),
);

test("not even force retires the default space, or a space that takes part in a move", () =>
  inCluster(async (cluster) => {
    using running = await start(cluster, [
      node([leader({ voters: "abc", moving: ["events", "jobs"] })]),
    ]);
    await expect(running.coordinator.retire("default", true)).rejects.toThrow("cannot be retired");
    await expect(running.coordinator.retire("events", true)).rejects.toThrow(
      "takes part in a move",
    );
  }));

test("a data node that a space may need is neither drained nor allowed to leave", () =>
  inCluster(async (cluster) => {
    using running = await start(cluster, [node([replica()], { wantsToLeave: true })]);
    await expect(running.coordinator.drain("a", true)).rejects.toThrow("has no leader");
    await cluster.until(() => running.polls.at(-1)?.drain?.state === "blocked");
    expect(running.commits).toEqual([]);
  }));

test("a data node is neither drained nor allowed to leave if no more drains can be remembered", () =>
  inCluster(async (cluster) => {
    const drained = Array.from({ length: 1_024 }, (_, at) => `gone-${at}`);
    using running = await start(cluster, [node([], { wantsToLeave: true })], {
      spaces: [],
      drained,
    });
    await expect(running.coordinator.drain("a", true)).rejects.toThrow("at most 1024");
    await cluster.until(() => running.polls.at(-1)?.drain !== undefined);
    expect(running.polls.at(-1)?.drain?.reason).toContain("at most 1024");
    expect(running.commits).toEqual([]);
  }));

test("a report is ignored if its connection lacks the grant that the catalog shows", () =>
  inCluster(async (cluster) => {
    using running = await start(cluster, [node([], { records: [record("retired")] })]);
    // The gate is asked either about an entry of the catalog, or about a connected peer.
    vi.spyOn(running.context.gate, "allows").mockImplementation((who) => "offers" in who);
    await cluster.until(() => running.polls.length >= 2);
    expect(running.commits).toEqual([]);
  }));

test("a planner sends no orders while it cannot confirm that it leads", () =>
  inCluster(async (cluster) => {
    using running = await start(cluster, [node([leader({ voters: "abc" })])]);
    const { group, polls } = running;
    group.readBarrier = () => Promise.reject(new Error("there is no quorum"));
    await cluster.until(() => polls.length >= 3);
    expect(polls.flatMap(({ orders }) => orders)).toEqual([]);
    group.readBarrier = async () => {};
    await cluster.until(() => polls.some(({ orders }) => orders.length > 0));
  }));

test("a broken invariant is logged as an error, once", () =>
  inCluster(async (cluster) => {
    using running = await start(cluster, [node([leader({ voters: "abc" })])]);
    running.group.readBarrier = () => Promise.reject(new InvariantError("a rule"));
    await cluster.until(() => running.polls.length >= 3);
    expect(running.errors).toEqual([expect.stringContaining("please report this")]);
  }));

test("a founder does not hear that it was chosen before that is committed", () =>
  inCluster(async (cluster) => {
    using running = await start(cluster, [node([], { founders: 1 })], { spaces: [], drained: [] });
    const { group, polls } = running;
    const { propose } = group;
    group.propose = () => Promise.reject(new Error("there is no quorum"));
    await cluster.until(() => polls.length >= 3);
    expect(polls.flatMap(({ records }) => records)).toEqual([]);
    group.propose = propose;
    await cluster.until(() => polls.at(-1)?.records[0]?.state === "founding");
  }));

test("a data node hears which spaces are intact only from a round that began after it was reached", () =>
  inCluster(async (cluster) => {
    using running = await start(cluster, [node([])]);
    await cluster.until(() => running.polls.length >= 3);
    expect(running.polls.slice(0, 3).map(({ intact }) => intact)).toEqual([
      undefined,
      undefined,
      [],
    ]);
  }));
