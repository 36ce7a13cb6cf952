import { isMosaikError } from "@mosaik/primitives";
import {
  call,
  describeCollection,
  getEntry,
  openQueueByName,
  readPage,
} from "@mosaik/store/internal";
import type { Grant } from "@mosaik/transport";
import { expect, test } from "vitest";
import { z } from "zod";
import { raiseBounds } from "../../../store/src/engine/bound-operations.ts";
import { dropCollection } from "../../../store/src/engine/common-operations.ts";
import { addManyJobs } from "../../../store/src/jobs/queue/operations/transitions/adding.ts";
import { setQueueMode } from "../../../store/src/jobs/queue/operations/transitions/managing.ts";
import { jobIdOf } from "../../../store/src/replay/consumer-groups/operations/feed.ts";
import {
  acknowledgeEvent,
  createGroup,
} from "../../../store/src/replay/consumer-groups/operations/group-operations.ts";
import { groupRef } from "../../../store/src/replay/event-log/group-names.ts";
import { defineEventLog, defineMap, PermanentError } from "../../src/index.ts";
import { Scene, type SceneNode } from "./scene.ts";

const Orders = defineEventLog("orders", { schema: z.string() });
const billing = groupRef(Orders, "billing");
/** Runs a test with a log whose group `billing` has a dead letter, and with a client that has some grants. */
function withGrants(
  grants: Grant[],
  run: (node: SceneNode, db: SceneNode, scene: Scene) => Promise<void>,
) {
  const scene = new Scene();
  return scene.play(async () => {
    const db = await scene.start({ data: "memory", founders: 1 });
    const orders = await db.open(Orders);
    await orders.append("lamp");
    const worker = orders.work("billing", () => Promise.reject(new PermanentError("no card")));
    await scene.world.sleep(500);
    await worker.close();
    await run(await scene.visit([{ class: "join", grants }]), db, scene);
  });
}

/** The calls that a node gets past the check of its grants, whether or not they succeed. */
async function allowedCalls(node: SceneNode): Promise<string[]> {
  const { client } = node.data;
  const orders = Orders.createHandle(client);
  const group = orders.consumerGroup("billing");
  await node.data.list().catch(() => {}); // the node has joined by then
  const [id, value] = [jobIdOf(0), new Uint8Array(1)];
  const calls: Record<string, () => PromiseLike<unknown>> = {
    "read: events": () => orders.read({ follow: false }).next(),
    "read: new events": () => orders.read().next(),
    "read: status": () => orders.status(),
    "read: status of a group": () => group.status(),
    "read: dead letters": () => group.deadLetters().next(),
    "read: raw blocks": () => client.run(call(Orders, readPage, {})),
    "read: raw head": () => client.run(call(Orders, getEntry, "h")),
    "read: raw group": () => client.run(call(billing, readPage, {})),
    "read: report of a log": () => describeCollection(node.data, "orders"),
    "read: report of a group": () => describeCollection(node.data, billing.name),
    "read: jobs in a tool": async () => (await openQueueByName(node.data, billing.name)).get("0"),
    "read: steps in a tool": async () =>
      (await openQueueByName(node.data, billing.name)).steps("0"),
    "append: one": () => orders.append("desk"),
    "append: many": () => orders.appendMany([{ value: "desk" }]),
    "append: in a transaction": () => node.transaction((tx) => tx.open(Orders).append("desk")),
    "billing: create": () => client.run(call(billing, createGroup, { kind: "first" })),
    "billing: mailboxes": () => client.run(call(billing, readPage, { start: "a", end: "b" })),
    "billing: acknowledge": () => client.run(call(billing, acknowledgeEvent, { id, token: 1 })),
    "audit: create": () =>
      client.run(call(groupRef(Orders, "audit"), createGroup, { kind: "first" })),
    "manage: retention": () => orders.configure({ retain: { forMs: 86_400_000 } }),
    "manage: keep more": () => client.run(call(Orders, raiseBounds, { "retain.bytes": 1e9 })),
    "manage: add a job": () => client.run(call(billing, addManyJobs, [{ id, value }])),
    "manage: pause": () => client.run(call(billing, setQueueMode, "paused")),
    "manage: retry": () => group.retry([0]),
    "manage: discard": () => group.discard([0]),
    "manage: move": () => group.seek("latest"),
    "manage: delete": () => group.delete(),
    "manage: drop a group": () => client.run(call(billing, dropCollection, null)),
    "manage: drop": () => client.run(call(Orders, dropCollection, null)),
  };
  const refused = new Set<string>();
  for (const [name, run] of Object.entries(calls)) {
    await run().then(undefined, (error) => {
      if (!isMosaikError(error)) throw error;
      if (error.code === "NOT_ALLOWED") refused.add(name);
    });
  }
  // A sort of calls is named alone if all of them are allowed.
  return [...Map.groupBy(Object.keys(calls), (name) => name.replace(/:.*/, ""))].flatMap(
    ([sort, names]) => {
      const allowed = names.filter((name) => !refused.has(name));
      return allowed.length === names.length ? [sort] : allowed;
    },
  );
}

test.each<[Grant[], string[]]>([
  [["read:log:orders"], ["read"]],
  [["append:log:orders"], ["append"]],
  [["work:log:orders"], ["billing", "audit"]],
  [["work:log:orders#billing"], ["billing"]],
  [["work:log:orders#audit"], ["audit"]],
  [["manage:log:orders"], ["read", "append", "billing", "audit", "manage"]],
  [["operate:node"], ["read", "append", "manage"]],
  [["manage:log:other", "manage:queue:*", "manage:collection:*", "list:data"], []],
])("the grants %j allow exactly the calls %j", { tags: "slow" }, (grants, expected) =>
  withGrants(grants, async (node) => {
    expect(await allowedCalls(node)).toEqual(expected);
  }),
);

test("a log or a group cannot be reached by calling it a map or a queue", () =>
  withGrants(["manage:queue:*", "manage:collection:*"], async ({ data }, db) => {
    for (const disguised of [
      { ...Orders, kind: "map" },
      { ...Orders, kind: "queue" },
      { ...billing, kind: "map" },
    ]) {
      for (const raw of [call(disguised, readPage, {}), call(disguised, dropCollection, null)])
        await expect(data.client.run<unknown>(raw)).rejects.toMatchObject({ code: "INCOMPATIBLE" });
    }
    for (const name of [Orders.name, billing.name])
      await expect(data.drop(name)).rejects.toThrow('"manage:log:orders"');
    expect((await db.data.list()).map(({ name }) => name)).toEqual([Orders.name, billing.name]);
  }));

test("a node that may only append cannot give a log another retention", () =>
  withGrants(["append:log:orders"], async (node, db, scene) => {
    const Brief = defineEventLog("orders", { schema: z.string(), retain: { forMs: 1 } });
    await (await node.open(Brief)).append("desk");
    await node.transaction((tx) => tx.open(Brief).append("sofa"));
    await scene.world.sleep(5_000);
    expect(await (await db.open(Orders)).status()).toMatchObject({ firstOffset: 0, nextOffset: 3 });
  }));

test("the grant for one group is enough to handle, retry and acknowledge its events", () =>
  withGrants(["work:log:orders#audit", "write:collection:seen"], async (node, db, scene) => {
    const Seen = defineMap("seen", { schema: z.number() });
    await (await db.open(Orders)).append("x".repeat(300_000));
    (await node.open(Orders)).work("audit", async (event, run) => {
      if (run.attempt === 1) throw new Error("not yet");
      await run.acknowledge((tx) => tx.open(Seen).increment("characters", event.length));
    });
    await scene.world.sleep(10_000);
    expect(await (await db.open(Seen)).get("characters")).toBe(300_004);
  }));
