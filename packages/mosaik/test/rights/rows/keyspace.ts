import {
  describeCollection,
  endLeases,
  keyspaceGroupKey,
  listLocks,
  openByName,
  openQueueByName,
  readEntries,
  writeEntries,
} from "@mosaik/store/internal";
import { keyspaceMachine } from "@mosaik/store/internal/machine";
import type { Grant } from "@mosaik/transport";
import { z } from "zod";
import { dataNodeOffer, spaceOffer } from "../../../../store/src/client/offers.ts";
import { hasEntry } from "../../../../store/src/collections/map/operations.ts";
import { call } from "../../../../store/src/engine/operation.ts";
import { encodeReadOutcome } from "../../../../store/src/engine/requests.ts";
import { defaultSpace } from "../../../../store/src/engine/spaces/names.ts";
import { keyspaceProtocol } from "../../../../store/src/engine/wire.ts";
import { placementProtocol } from "../../../../store/src/server/placement/wire.ts";
import { readLockPage } from "../../../../store/src/server/tools/lock-operations.ts";
import { toolsCollection } from "../../../../store/src/server/tools/operations.ts";
import { defineEventLog, defineMap, defineQueue } from "../../../src/index.ts";
import type { Scene, SceneNode } from "../scene.ts";
import type { Attempt, Row } from "../table.ts";

const Prices = defineMap("prices", { schema: z.number() });
const Emails = defineQueue("emails", { schema: z.number() });
const Orders = defineEventLog("orders", { schema: z.number() });

/** A row in which a visitor uses the key space of one data node. Its client checks nothing. */
function row(
  way: string,
  needs: readonly Grant[],
  approach: (visitor: SceneNode, db: SceneNode, scene: Scene) => Attempt | Promise<Attempt>,
): Row {
  return {
    way,
    protocols: ["keyspace/default"],
    needs,
    async setUp(scene) {
      const db = await scene.start({ data: "memory", founders: 1 });
      await (await db.open(Prices)).set("nail", 0);
      await db.open(Emails);
      await db.open(Orders);
      return (visitor) => approach(visitor, db, scene);
    },
  };
}

// These skip `node.open`, which would be refused before the request that a row is about.
const pricesOf = ({ data }: SceneNode) => Prices.createHandle(data.client);
const emailsOf = ({ data }: SceneNode) => Emails.createHandle(data.client);
const ordersOf = ({ data }: SceneNode) => Orders.createHandle(data.client);

export const rows: readonly Row[] = [
  row("reads a map", ["read:collection:prices"], (visitor) => async () => {
    return (await pricesOf(visitor).get("nail")) === 0;
  }),
  row("writes a map", ["write:collection:prices"], (visitor, db) => async () => {
    const before = await pricesOf(db).get("nail");
    await pricesOf(visitor).increment("nail");
    return (await pricesOf(db).get("nail")) !== before;
  }),
  row("commits a transaction", ["write:collection:prices"], (visitor) => async () => {
    await visitor.transaction((tx) => tx.open(Prices).set("nail", 1));
    return true;
  }),
  row("watches a map", ["read:collection:prices"], (visitor, db, scene) => {
    // Watches and replicas are both built on such a subscription.
    let changes = 0;
    visitor.data.client.subscribe(
      Prices,
      {},
      {
        changes: ({ length }) => {
          changes += length;
        },
        resync: () => {},
        failed: () => {},
      },
    );
    return async () => {
      await scene.world.sleep(500);
      const before = changes;
      await pricesOf(db).increment("nail");
      return scene.comesTrue(() => changes > before, 500);
    };
  }),
  row("lists the collections", ["list:data"], (visitor) => async () => {
    return (await visitor.data.list()).length > 0;
  }),
  row(
    "reads the entries of a collection by its name",
    ["read:collection:prices"],
    (visitor) => async () => {
      return (await readEntries(await openByName(visitor.data, "prices"))).entries.length > 0;
    },
  ),
  row("reads the status of a queue by its name", ["read:queue:emails"], (visitor) => async () => {
    return (await describeCollection(visitor.data, "emails"))?.queue !== undefined;
  }),
  row("reads a job and its steps", ["read:queue:emails"], (visitor, db) => async () => {
    const { id } = await emailsOf(db).add(1);
    const emails = emailsOf(visitor);
    const answers = await Promise.allSettled([emails.get(id), emails.steps(id)]);
    return answers.some(({ status }) => status === "fulfilled");
  }),
  row("reads who holds locks", ["list:data"], (visitor) => async () => {
    return (await listLocks(visitor.data)).total === 0;
  }),
  // `listLocks` would be refused before it asks for a page.
  row("reads a page of the locks", ["list:data"], (visitor) => async () => {
    const page = call({ ...toolsCollection, space: "default" }, readLockPage, { kind: "lock" });
    return (await visitor.data.client.run(page)).locks.length === 0;
  }),
  row("edits entries and jobs as an operator", ["operate:node"], (visitor) => async () => {
    await writeEntries(await openByName(visitor.data, "prices"), [{ key: "nail", value: "0" }]);
    return (await (await openQueueByName(visitor.data, "emails")).add(1)).isNew;
  }),
  row("ends the lease of another node", ["operate:node"], (visitor, db) => async () => {
    await using _lock = await db.lock("invoice");
    return (await endLeases(visitor.data, { kind: "lock", name: "invoice", force: true })) === 1;
  }),
  row("drops a collection", ["manage:collection:prices"], (visitor, db) => async () => {
    await pricesOf(db).set("nail", 0);
    return (await visitor.data.drop("prices")) !== undefined;
  }),
  row("keeps a lock, and writes under it", ["hold:lock:invoice"], async (visitor) => {
    // The lease is so long that no renewal falls into the test: the fence itself has to be refused.
    const lock = await visitor.lock("invoice", { leaseMs: 600_000, waitMs: 0 }).catch(() => {});
    return async () => {
      if (lock === undefined) return false;
      await visitor.data.client.run(lock.lease.check);
      return true;
    };
  }),
  row("leads an election", ["hold:election:leader"], (visitor, _db, scene) => {
    let leadership: AbortSignal | undefined;
    const lead = ({ signal }: { readonly signal: AbortSignal }) => {
      leadership = signal;
      return new Promise((resolve) => signal.addEventListener("abort", resolve));
    };
    void visitor.lead("leader", lead, { leaseMs: 1_000 });
    return () => scene.comesTrue(() => leadership?.aborted === false, 2_000);
  }),
  row("runs a schedule", ["hold:schedule:tick"], (visitor, _db, scene) => {
    let runs = 0;
    void visitor.schedule("tick", "* * * * * *", () => runs++, { leaseMs: 1_000 });
    return () => {
      const before = runs;
      return scene.comesTrue(() => runs > before);
    };
  }),
  row("adds a job", ["add:queue:emails"], (visitor) => async () => {
    return (await emailsOf(visitor).add(1)).isNew;
  }),
  row("works on jobs", ["work:queue:emails"], (visitor, db, scene) => {
    let runs = 0;
    emailsOf(visitor).work(() => void runs++, { leaseMs: 2_000 });
    return async () => {
      const before = runs;
      await emailsOf(db).add(1);
      return scene.comesTrue(() => runs > before);
    };
  }),
  row("schedules jobs", ["manage:queue:emails"], (visitor) => async () => {
    await emailsOf(visitor).schedule("nightly", "0 3 * * *", 1);
    return true;
  }),
  row("appends an event", ["append:log:orders"], (visitor) => async () => {
    return (await ordersOf(visitor).append(1)).isNew;
  }),
  row("follows an event log", ["read:log:orders"], (visitor, db, scene) => {
    let last = -1;
    const follow = async () => {
      for await (const { offset } of ordersOf(visitor).read()) last = offset;
    };
    follow().catch(() => {}); // a refusal shows in the events that do not arrive
    return async () => {
      const { offset } = await ordersOf(db).append(1);
      return scene.comesTrue(() => last === offset);
    };
  }),
  row("works in a consumer group", ["work:log:orders#billing"], (visitor, db, scene) => {
    let runs = 0;
    ordersOf(visitor).work("billing", () => void runs++, { leaseMs: 2_000 });
    return async () => {
      const before = runs;
      await ordersOf(db).append(1);
      return scene.comesTrue(() => runs > before);
    };
  }),
  row("manages a consumer group", ["manage:log:orders"], (visitor) => async () => {
    return (await ordersOf(visitor).consumerGroup("billing").retry([0])) === 0;
  }),
  {
    ...row("replicates the key space", ["keep:data"], async (visitor, db, scene) => {
      const key = keyspaceGroupKey(visitor.raw.networkId, false);
      const copy = await visitor.groups.join(keyspaceMachine("default"), {
        key,
        participation: "observer",
      });
      return async () => {
        await pricesOf(db).increment("nail");
        const { committed } = db.dataNode?.group.status.value ?? { committed: Number.NaN };
        return scene.comesTrue(() => copy.status.value.applied >= committed);
      };
    }),
    protocols: ["groups"],
  },
  {
    way: "gives orders to a data node as the planner",
    protocols: ["placement"],
    needs: ["keep:data"],
    async setUp(scene) {
      const db = await scene.start({ data: "memory", founders: 1 });
      return ({ raw }) =>
        async () => {
          const link = await raw.open(placementProtocol, db.peer);
          const { promise, resolve } = Promise.withResolvers<boolean>();
          link.listen({ message: () => resolve(true), closed: () => resolve(false) });
          link.send({ kind: "poll", poll: { records: [], orders: [], settled: [] } });
          return promise.finally(() => link.close());
        };
    },
  },
  {
    way: "answers a client as a data node",
    protocols: ["keyspace/default"],
    needs: ["keep:data"],
    async setUp(scene) {
      const client = await scene.start();
      return ({ raw, discovery }) => {
        const times = { epoch: 1, version: 1, now: 0, wallMs: 0 };
        const point = { version: 1, committedAt: 0, readAt: 0 };
        const status = {
          ...times,
          origin: "made up",
          isDurable: false,
          areWatchesCurrent: true,
          hasFailed: false,
          term: 1,
          servedSpaces: [],
          missingSpaces: [],
        };
        discovery.offer(dataNodeOffer.kind, dataNodeOffer.id);
        discovery.offer(spaceOffer(defaultSpace).kind, spaceOffer(defaultSpace).id);
        raw.serve(keyspaceProtocol(defaultSpace), (link) =>
          link.listen({
            message: (message) => {
              if (message.kind === "ping") link.send({ kind: "status", status });
              if (message.kind !== "read") return;
              const answers = message.reads.map(
                ([id]) => [id, encodeReadOutcome(hasEntry, point, true)] as const,
              );
              link.send({ kind: "answers", answers });
            },
            closed: () => {},
          }),
        );
        return () => pricesOf(client).has("nail");
      };
    },
  },
];
