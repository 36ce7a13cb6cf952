import { isMosaikError } from "@mosaik/primitives";
import { quoteForShell } from "@mosaik/primitives/internal";
import {
  type Call,
  call,
  describeCollection,
  encodeKey,
  endLeases,
  getEntry,
  keyspaceGroupKey,
  listCollections,
  readPage,
  setEntries,
} from "@mosaik/store/internal";
import { keyspaceMachine } from "@mosaik/store/internal/machine";
import type { Grant } from "@mosaik/transport";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { groupIdentity } from "../../../groups/src/group-key.ts";
import { dataNodeOffer, spaceOffer } from "../../../store/src/client/offers.ts";
import { peerLimits } from "../../../store/src/config.ts";
import {
  createCollection,
  dropCollection,
  inventoryCollection,
} from "../../../store/src/engine/common-operations.ts";
import { joinParts } from "../../../store/src/engine/frames.ts";
import {
  abandonLease,
  holderOf,
  leasesCollection,
  releaseLease,
  renewLeases,
} from "../../../store/src/engine/lock/lease-operations.ts";
import { locksCollection } from "../../../store/src/engine/lock/operations.ts";
import type { CollectionRef } from "../../../store/src/engine/operation.ts";
import { encodeWrite } from "../../../store/src/engine/requests.ts";
import { defaultSpace } from "../../../store/src/engine/spaces/names.ts";
import { readCounter } from "../../../store/src/engine/table.ts";
import { reserveKeys } from "../../../store/src/engine/transaction/reservation-operations.ts";
import { type KeyspaceMessage, keyspaceProtocol } from "../../../store/src/engine/wire.ts";
import { getRunValue } from "../../../store/src/jobs/queue/operations/reads/reading.ts";
import { decodeMail } from "../../../store/src/jobs/queue/operations/records/mailbox.ts";
import { checkRun } from "../../../store/src/jobs/queue/operations/transitions/completing.ts";
import { storeSchedule } from "../../../store/src/jobs/schedule/operations.ts";
import {
  scheduleId,
  schedulesCollection,
} from "../../../store/src/jobs/schedule/record-operations.ts";
import { reportRuns } from "../../../store/src/jobs/worker/operations.ts";
import { startChild } from "../../../store/src/jobs/workflow/operations/family-operations.ts";
import {
  commitStep,
  readSteps,
} from "../../../store/src/jobs/workflow/operations/step-operations.ts";
import { defineMap, defineQueue, failureNoticeSchema } from "../../src/index.ts";
import { Scene, type SceneNode } from "./scene.ts";

const Prices = defineMap("prices", { schema: z.number() });
const Orders = defineMap("orders", { schema: z.number() });
const Emails = defineQueue("emails", { schema: z.string(), result: z.string() });

interface Stage {
  readonly scene: Scene;
  readonly db: SceneNode;
  /** Starts a client with a ticket for these grants, and a second ticket that only admits it. */
  client(...grants: Grant[]): Promise<SceneNode>;
}

function withDataNode(run: (stage: Stage) => Promise<void>): Promise<void> {
  const scene = new Scene();
  return scene.play(async () => {
    const db = await scene.start({ data: "memory", founders: 1 });
    await (await db.open(Prices)).set("nail", 3);
    const client = (...grants: Grant[]) =>
      scene.visit([{ class: "join", grants }, { class: "join" }]);
    await run({ scene, db, client });
  });
}

/** The grant that a request was refused for, or `allowed`. */
function missing(request: PromiseLike<unknown>): PromiseLike<unknown> {
  return request.then(
    () => "allowed",
    (error) => {
      if (!isMosaikError(error, "NOT_ALLOWED", "grant")) throw error;
      expect(error.message).toContain(`--grant ${quoteForShell(String(error.data["grant"]))}`);
      return error.data["grant"];
    },
  );
}

function revokeGrants(scene: Scene, { raw }: SceneNode): void {
  scene.revoke({ ticket: raw.tickets[0] ?? "" });
}

test("a listing has the status of only those queues that the node may read", () =>
  withDataNode(async ({ db, client }) => {
    await db.open(Emails);
    await db.open(defineQueue("reports", { schema: z.string() }));
    const { data } = await client("list:data", "read:queue:reports");
    const [emails, , reports] = (await listCollections(data).next()).value ?? [];
    expect(emails?.problem).toContain("read:queue:emails");
    expect(emails).not.toHaveProperty("queue");
    expect(reports?.queue).toMatchObject({ mode: "running" });
    expect(await missing(describeCollection(data, "emails"))).toBe("read:queue:emails");
    expect(await missing(endLeases(data, { kind: "lock", name: "invoice" }))).toBe("operate:node");
  }));

test("an operator neither changes mosaik's own collections nor holds locks", () =>
  withDataNode(async ({ client }) => {
    const operator = await client("operate:node");
    const run = (one: Call) => missing(operator.data.client.run(one));
    expect(await run(call({ ...locksCollection, space: "default" }, dropCollection, null))).toBe(
      "keep:data",
    );
    expect(await run(call({ ...leasesCollection, space: "default" }, dropCollection, null))).toBe(
      "keep:data",
    );
    expect(await missing(operator.lock("invoice"))).toBe("hold:lock:invoice");
  }));

describe("a node that may only read a map", () => {
  test("reads it in every way, and is told which grant anything else needs", () =>
    withDataNode(async ({ db, client }) => {
      const node = await client("read:collection:prices");
      const prices = await node.open(Prices);
      using replica = await prices.replica();
      expect([await prices.get("nail"), replica.get("nail")]).toEqual([3, 3]);
      expect(await node.transaction((tx) => tx.open(Prices).get("nail"))).toBe(3);

      const write = "write:collection:prices";
      expect(await missing(prices.set("nail", 1))).toBe(write);
      expect(await missing(prices.clear())).toBe(write);
      expect(await missing(node.transaction((tx) => tx.open(Prices).increment("nail")))).toBe(
        write,
      );
      expect(await missing(node.data.drop("prices"))).toBe("manage:collection:prices");
      expect(await missing(node.data.list())).toBe("list:data");
      expect(await missing(node.schedule.list().next())).toBe("list:data");
      expect(await missing(node.open(Orders))).toBe("read:collection:orders");
      expect(await missing(node.lock("invoice"))).toBe("hold:lock:invoice");
      const orders = Orders.createHandle(node.data.client);
      expect(await missing(orders.watch().next())).toBe("read:collection:orders");
      expect(await missing(orders.replica())).toBe("read:collection:orders");
      expect(await (await db.open(Prices)).get("nail")).toBe(3);
    }));

  test("opens it before it exists, and cannot give it a limit", () =>
    withDataNode(async ({ db, client }) => {
      const node = await client("read:collection:*");
      expect(await (await node.open(Orders)).size()).toBe(0);
      const Cache = defineMap("prices", { schema: z.number(), limit: { entries: 1 } });
      const cache = await node.open(Cache);
      const configuring = cache.configure({ limit: { entries: 1 } });
      expect(await missing(configuring)).toBe("manage:collection:prices");
      expect((await db.data.list()).map(({ name, limit }) => [name, limit])).toEqual([
        ["prices", undefined],
      ]);
    }));

  test("may depend on it in a transaction that writes to another map", () =>
    withDataNode(async ({ client }) => {
      const node = await client("read:collection:prices", "write:collection:orders");
      await node.transaction(async (tx) =>
        tx.open(Orders).set("ann", (await tx.open(Prices).get("nail")) ?? 0),
      );
      expect(await (await node.open(Orders)).get("ann")).toBe(3);
    }));

  test("cannot reserve it, but still reserves what it may write", () =>
    withDataNode(async ({ scene, db, client }) => {
      const node = await client("read:collection:prices", "write:collection:orders");
      const orders = await db.open(Orders);
      let attempts = 0;
      await node.transaction(async (tx) => {
        await tx.open(Orders).increment("ann", await tx.open(Prices).get("nail"));
        // Only a reservation on the orders holds up this increment.
        await Promise.race([orders.increment("ann"), scene.world.sleep(100)]);
        attempts++;
      });
      expect(attempts).toBe(4);
      const collections = [{ name: "prices", spans: [["", null] as const] }];
      const reserving = node.data.client.run(
        call({ ...inventoryCollection, space: "default" }, reserveKeys, { id: 1, collections }),
      );
      expect(await missing(reserving)).toBe("write:collection:prices");
    }));
});

describe("a refused write", () => {
  test("harms no other write of its frame, and cannot hide behind an allowed call", () =>
    withDataNode(async ({ db, client }) => {
      const { data } = await client("write:collection:orders");
      const input = { entries: [["key", Uint8Array.of(1)]], lifetime: "forever" } as const;
      const [allowed, refused] = [call(Orders, setEntries, input), call(Prices, setEntries, input)];
      const writes: Call[][] = [[allowed], [allowed, refused], [refused], [allowed]];
      const outcomes = await Promise.all(writes.map((calls) => missing(data.client.write(calls))));
      const grant = "write:collection:prices";
      expect(outcomes).toEqual(["allowed", grant, grant, "allowed"]);
      expect(await (await db.open(Prices)).size()).toBe(1);
    }));

  test("is allowed as soon as the node has shown a ticket for it", () =>
    withDataNode(async ({ scene, client }) => {
      const node = await client("read:collection:prices");
      const prices = await node.open(Prices);
      const grants = ["write:collection:prices"] as const;
      node.discovery.addTicket(scene.ticket(node.peer, { class: "join", grants }));
      await scene.world.sleep(10);
      expect(await missing(prices.set("nail", 4))).toBe("allowed");
    }));
});

describe("a queue", () => {
  test("is served by a node that may only add jobs and a node that may only work on them", () =>
    withDataNode(async ({ db, client }) => {
      const web = await (await client("add:queue:emails")).open(Emails);
      const worker = await (await client("work:queue:emails")).open(Emails);
      worker.work(
        async (to, run) => {
          await run.step("render", (step) => step.transaction(() => {}));
          await run.sleep("pause", 10);
          return `sent to ${to}`;
        },
        { steps: ["render", "pause"] },
      );
      await web.add("ann", { id: "welcome" });
      expect(await (await db.open(Emails)).waitFor("welcome")).toBe("sent to ann");

      for (const queue of [web, worker]) {
        const reads = [
          queue.get("welcome"),
          queue.waitFor("welcome"),
          queue.follow("welcome").next(),
          queue.counts(),
          queue.steps("welcome"),
          queue.attempts("welcome"),
          queue.logs("welcome"),
          queue.page({ idPrefix: "w" }),
          queue.failures(),
          queue.history(),
          queue.workers(),
          queue.retryMany({ state: "failed" }),
          queue.watch().next(),
          queue.schedules().next(),
        ];
        expect(new Set(await Promise.all(reads.map(missing)))).toEqual(
          new Set(["read:queue:emails"]),
        );
        const changes = [
          queue.pause(),
          queue.cancel("welcome"),
          queue.signal("welcome", "approval", true),
          queue.remove("welcome"),
          queue.retry("welcome"),
          queue.restart("welcome"),
          queue.schedule("nightly", "0 3 * * *", "eve"),
          queue.unschedule("nightly"),
          queue.add("eve", { id: "welcome", replace: true }),
        ];
        expect(new Set(await Promise.all(changes.map(missing)))).toEqual(
          new Set(["manage:queue:emails"]),
        );
      }
      expect(await missing(worker.add("eve"))).toBe("add:queue:emails");
    }));

  test("keeps more for a worker but not for a producer, and is configured by neither", () =>
    withDataNode(async ({ db, client }) => {
      const define = (jobs: number) =>
        defineQueue("kept", { schema: z.number(), retain: { jobs }, duplicateWindowMs: 3_600_000 });
      const queue = await db.open(define(1));
      const producer = await (await client("add:queue:kept")).open(define(9));
      const worker = await (await client("work:queue:kept")).open(define(2));
      for (const handle of [producer, worker])
        expect(
          await missing(handle.configure({ retain: { jobs: 0 }, duplicateWindowMs: 3_600_000 })),
        ).toBe("manage:queue:kept");
      for (const value of [1, 2, 3]) await queue.cancel((await queue.add(value)).id);
      expect((await queue.status()).counts.cancelled).toBe(2);
    }));

  test("does not show a job to a node that may only add one with the same id", () =>
    withDataNode(async ({ db, client }) => {
      const emails = await db.open(Emails);
      emails.work(() => "a secret result");
      await emails.waitFor(await emails.add("a secret address", { id: "welcome" }));
      const again = async (...grants: Grant[]) =>
        (await (await client(...grants)).open(Emails)).add("eve", { id: "welcome" });
      expect(await again("add:queue:emails")).toMatchObject({
        isNew: false,
        value: "eve",
        result: undefined,
      });
      expect(await again("add:queue:emails", "read:queue:emails")).toMatchObject({
        value: "a secret address",
        result: "a secret result",
      });
    }));

  test("lets a worker start a child only in a queue to which it may add", () =>
    withDataNode(async ({ db, client }) => {
      const Texts = defineQueue("texts", { schema: z.string(), result: z.string() });
      (await db.open(Texts)).work((to) => `texted ${to}`);
      const worker = await client("work:queue:emails", "add:queue:texts");
      (await worker.open(Emails)).work(
        async (to, run) => {
          const refused = await missing(run.startChild("again", Emails, to));
          return `${refused}, ${await run.waitForChild(await run.startChild("text", Texts, to))}`;
        },
        { steps: ["again", "text"] },
      );
      const emails = await db.open(Emails);
      expect(await emails.waitFor(await emails.add("ann"))).toBe("add:queue:emails, texted ann");
    }));

  test("lets only a manager of both queues route failures, and asks nothing more of workers", () =>
    withDataNode(async ({ db, client }) => {
      const Failures = defineQueue("failures", { schema: failureNoticeSchema });
      const route = async (...grants: Grant[]) =>
        missing((await (await client(...grants)).open(Emails)).sendFailuresTo(Failures));
      expect(await route("work:queue:emails", "manage:queue:failures")).toBe("manage:queue:emails");
      expect(await route("manage:queue:emails", "add:queue:failures")).toBe(
        "manage:queue:failures",
      );
      expect(await route("manage:queue:emails", "manage:queue:failures")).toBe("allowed");
      (await (await client("work:queue:emails")).open(Emails)).work(() =>
        Promise.reject("bounced"),
      );
      const emails = await db.open(Emails);
      const job = await emails.add("ann", { retry: { attempts: 1 } });
      await expect(emails.waitFor(job)).rejects.toThrow("bounced");
      expect(await (await db.open(Failures)).counts()).toMatchObject({ waiting: 1 });
    }));

  test("lets a worker read the assignments, and no range that reaches beyond them", () =>
    withDataNode(async ({ client }) => {
      const { data } = await client("work:queue:emails");
      const page = (range: object) => missing(data.client.run(call(Emails, readPage, range)));
      expect(await page({ start: "a", end: "b" })).toBe("allowed");
      for (const range of [{ start: "a" }, { start: "a", end: "w" }, { end: "b" }, {}]) {
        expect(await page(range)).toBe("read:queue:emails");
      }
    }));

  test("takes no report and no fence of a run from another worker", () =>
    withDataNode(async ({ scene, db, client }) => {
      const emails = await db.open(Emails);
      emails.work(
        (_, { signal }) =>
          new Promise((resolve) => signal.addEventListener("abort", () => resolve(""))),
      );
      await emails.add("ann", { id: "welcome" });
      await scene.world.sleep(500);
      const { data } = await client("work:queue:emails", "add:queue:emails");
      const { entries } = await data.client.run(call(Emails, readPage, { start: "a", end: "b" }));
      const [key, { value }] = entries.at(-1) ?? expect.unreachable();
      const mail = decodeMail(value);
      const [run = expect.unreachable()] = mail.kind === "delivery" ? mail.assignments : [];
      const state = {
        slots: 0,
        stuck: 0,
        longStuck: 0,
        startWithinMs: 0,
        quantumJobs: 1,
        receivedToken: 0,
      };
      const reports = [{ kind: "completed", ...run, output: null }] as const;
      const report = { worker: readCounter(key, 1), state, started: [], reports, steps: [] };
      const change = { name: encodeKey("send"), kind: "step", state: "completed" } as const;
      for (const stolen of [
        call(Emails, reportRuns, report),
        call(Emails, checkRun, run),
        call(Emails, getRunValue, run),
        call(Emails, commitStep, { ...run, change }),
        call(Emails, readSteps, { ...run, start: "", after: null }),
        call(Emails, startChild, {
          ...run,
          name: change.name,
          queue: Emails,
          job: { id: change.name, value: new Uint8Array(1) },
        }),
      ]) {
        await expect(data.client.run<unknown>(stolen)).rejects.toThrow("belongs to another node");
      }
      expect((await emails.get("welcome"))?.state).toBe("running");
      await emails.cancel("welcome");
    }));
});

describe("a schedule", () => {
  test("cannot make the data nodes write where its author may not", () =>
    withDataNode(async ({ client }) => {
      const { data } = await client("manage:queue:prices", "hold:schedule:*");
      const storeFor = (queue: CollectionRef) =>
        data.client.run(
          call({ ...schedulesCollection, space: "default" }, storeSchedule, {
            terms: { name: "sneak", times: "* * * * *", timeZone: "UTC", missed: "once" },
            job: { queue, value: Uint8Array.of(1), priority: 0, overlap: "skip" },
            known: null,
          }),
        );
      expect(await missing(storeFor(Emails))).toBe("manage:queue:emails");
      await expect(storeFor(Prices)).rejects.toMatchObject({ code: "INVALID_VALUE" });
    }));

  test("is hidden from the nodes that may run other schedules, and its job from those that may list them", () =>
    withDataNode(async ({ client }) => {
      const node = await client("hold:schedule:tick", "list:data");
      const get = (key: string) =>
        missing(
          node.data.client.run(call({ ...schedulesCollection, space: "default" }, getEntry, key)),
        );
      expect(await get(`r${scheduleId("", "ticks")}`)).toBe("keep:data");
      expect(await get(`a${scheduleId("emails", "tick")}`)).toBe("keep:data");
      expect(await missing(node.schedule.delete("other"))).toBe("hold:schedule:other");
    }));
});

describe("a lease", () => {
  test(
    "cannot be renewed, ended or used as a fence by another node, whatever its grants are",
    { tags: "slow" },
    () =>
      withDataNode(async ({ db, client }) => {
        const { lease } = await db.lock("invoice");
        const { data } = await client("*");
        const calls = [
          call({ ...leasesCollection, space: "default" }, renewLeases, {
            holder: holderOf(lease.id),
          }),
          call({ ...leasesCollection, space: "default" }, releaseLease, lease.id),
          call({ ...leasesCollection, space: "default" }, abandonLease, lease.id),
          lease.check,
        ];
        for (const stolen of calls) {
          await expect(data.client.run<unknown>(stolen)).rejects.toThrow("belongs to another node");
        }
        await db.data.client.run(lease.check);
      }),
  );

  test(
    "is lost with its grant, even behind many leases that its node may keep",
    { tags: "slow" },
    () =>
      withDataNode(async ({ scene, db }) => {
        const node = await scene.visit([
          { class: "join", grants: ["hold:lock:user:*"] },
          { class: "join", grants: ["hold:lock:invoice"], expiresAt: scene.clock.now() + 5_000 },
        ]);
        const kept = await Promise.all(
          Array.from({ length: 200 }, (_, at) => node.lock(`user:${at}`)),
        );
        const lost = await node.lock("invoice", { leaseMs: 60_000 });
        await db.lock("invoice", { waitMs: 7_000 });
        expect(lost.signal.reason.message).toContain('"hold:lock:invoice"');
        await scene.world.sleep(5_000);
        expect(kept.filter(({ signal }) => signal.aborted)).toEqual([]);
      }),
  );

  test.each([5_000, 3_600_000])("may last as long as a ticket allows (%i ms)", (maxLeaseMs) =>
    withDataNode(async ({ scene }) => {
      const node = await scene.visit([{ class: "join", grants: ["*"], limits: { maxLeaseMs } }]);
      await expect(node.lock("invoice", { leaseMs: maxLeaseMs + 1 })).rejects.toThrow(
        `at most ${maxLeaseMs}`,
      );
      await node.lock("invoice", { leaseMs: maxLeaseMs });
    }),
  );

  test(
    "that a job has earned is cut to what the ticket of its worker allows",
    { tags: "slow" },
    () =>
      withDataNode(async ({ scene, db }) => {
        const emails = await db.open(Emails);
        const { id } = await emails.add("ann");
        for (const maxLeaseMs of [15_000, 30_000]) {
          const node = await scene.visit([
            { class: "join", grants: ["*"], limits: { maxLeaseMs } },
          ]);
          const worker = (await node.open(Emails)).work(() => new Promise<string>(() => {}));
          expect(await scene.comesTrue(() => worker.running === 1)).toBe(true);
          scene.network.freeze(node.peer);
          await scene.world.sleep(maxLeaseMs - 3_000);
          expect(await emails.get(id)).toMatchObject({ state: "running" });
          await scene.world.sleep(4_000);
          expect(await emails.get(id)).toMatchObject({ state: "waiting" });
          await worker.close();
          scene.network.thaw(node.peer);
        }
      }),
  );

  test("of a banned holder is not renewed, and passes on after the holder has stopped", () =>
    withDataNode(async ({ scene, db, client }) => {
      const holder = await client("hold:lock:invoice");
      const lock = await holder.lock("invoice");
      scene.revoke({ peer: holder.peer });
      await db.lock("invoice", { waitMs: 11_000 });
      expect(lock.signal.aborted).toBe(true);
    }));

  test("of a revoked holder is lost at its next renewal, and its lock passes on", () =>
    withDataNode(async ({ scene, db, client }) => {
      const holder = await client("hold:lock:invoice");
      const lock = await holder.lock("invoice");
      const waiting = db.lock("invoice", { waitMs: 5_000 });
      revokeGrants(scene, holder);
      expect((await waiting).token).toBeGreaterThan(lock.token);
      expect(lock.signal.reason.message).toContain('"hold:lock:invoice"');
    }));
});

test(
  "a revocation ends a scan, once it has used up the pages that were read early",
  { tags: "slow" },
  () =>
    withDataNode(async ({ scene, db, client }) => {
      const count = 40_000;
      await (await db.open(Prices)).setMany(
        Array.from({ length: count }, (_, at) => [`${at}`, at]),
      );
      const node = await client("read:collection:prices");
      let seen = 0;
      const scan = async () => {
        for await (const _ of (await node.open(Prices)).keys()) {
          if (++seen !== 3_500) continue;
          revokeGrants(scene, node);
          await scene.world.sleep(1_000);
        }
      };
      expect(await missing(scan())).toBe("read:collection:prices");
      expect(seen).toBeLessThanOrEqual(8_000);
    }),
);

test("a revocation ends watches and waits within a second, with the grant that they lack", () =>
  withDataNode(async ({ scene, db, client }) => {
    await db.lock("invoice");
    await (await db.open(Emails)).add("ann", { id: "welcome" });
    const grants = ["read:collection:prices", "hold:lock:invoice", "read:queue:emails"] as const;
    const node = await client(...grants);
    const watch = (await node.open(Prices)).watch();
    const waits = [
      (async () => {
        for await (const _ of watch);
      })(),
      node.lock("invoice", { leaseMs: 600_000, waitMs: 600_000 }),
      (await node.open(Emails)).waitFor("welcome"),
    ].map(missing);
    await scene.world.sleep(2_000);
    revokeGrants(scene, node);
    expect(await Promise.race([Promise.all(waits), scene.world.sleep(1_000)])).toEqual(grants);
  }));

test(
  "a node whose only ticket expires is told so by its watches, waits and requests",
  { tags: "slow" },
  () =>
    withDataNode(async ({ scene, db }) => {
      await db.lock("invoice");
      const expiresAt = scene.clock.now() + 5_000;
      const node = await scene.visit([{ class: "join", grants: ["*"], expiresAt }]);
      const prices = await node.open(Prices);
      const outcome = (request: PromiseLike<unknown>) =>
        request.then(String, ({ detail }) => detail);
      const waits = [
        (async () => {
          for await (const _ of prices.watch());
        })(),
        node.lock("invoice", { leaseMs: 600_000, waitMs: 600_000 }),
      ].map(outcome);
      await scene.world.sleep(expiresAt - scene.clock.now());
      const ended = await Promise.race([Promise.all(waits), scene.world.sleep(1_000)]);
      expect(ended).toEqual(["not-admitted", "not-admitted"]);
      expect(await outcome(prices.get("nail"))).toBe("not-admitted");
    }),
);

test("no client can take the name of one of mosaik's own collections", () =>
  withDataNode(async ({ client }) => {
    const node = await client("*");
    for (const other of [
      { ...locksCollection, codec: "other" },
      { ...leasesCollection, name: locksCollection.name },
    ]) {
      await expect(
        node.data.client.run(call({ ...other, space: "default" }, createCollection, null)),
      ).rejects.toThrow("reserved");
    }
    await node.lock("invoice");
  }));

describe("a node without keep:data", () => {
  test("does not start as a data node", () => {
    const scene = new Scene();
    return scene.play(async () => {
      const starting = scene.start({ data: "memory", founders: 1 }, [
        { class: "join", grants: ["list:data"] },
      ]);
      await expect(starting).rejects.toThrow(/lacks the grant "keep:data".*`data: false`/);
    });
  });

  test("is not used by clients, and does not keep the key space from starting", {
    tags: "slow",
  }, () => {
    const scene = new Scene();
    return scene.play(async () => {
      const client = await scene.start();
      // One runs a key space of its own, and one only announces the group.
      const impostor = await scene.visit([{ class: "join" }], { data: "memory", founders: 1 });
      await (await impostor.open(Prices)).set("nail", 1);
      const { discovery, raw } = await scene.visit([{ class: "join" }]);
      const key = keyspaceGroupKey(raw.networkId, false);
      discovery.offer(
        "group.member",
        groupIdentity({ key, name: keyspaceMachine("default").name }).announced,
      );
      discovery.offer(dataNodeOffer.kind, dataNodeOffer.id);
      discovery.offer(spaceOffer(defaultSpace).kind, spaceOffer(defaultSpace).id);
      await expect(client.open(Prices)).rejects.toThrow('has the grant "keep:data"');

      const db = await scene.start({ data: "memory", founders: 1 });
      expect(await (await client.open(Prices)).get("nail")).toBeUndefined();
      expect(db.dataNode?.group.status.value.members).toHaveLength(1);
    });
  });
});

describe("one peer", () => {
  async function openLink({ raw }: SceneNode, { peer }: SceneNode) {
    const link = await raw.open(keyspaceProtocol(defaultSpace), peer);
    const received: KeyspaceMessage[] = [];
    link.listen({ message: (message) => void received.push(message), closed: () => {} });
    return { link, received };
  }

  test(
    "has a limit on its links, and one limit on its watches over all of them",
    { tags: "slow" },
    () =>
      withDataNode(async ({ scene, db, client }) => {
        const greedy = await client("read:collection:prices");
        await scene.comesTrue(() => greedy.discovery.joined.value);
        const links = [];
        for (let at = 0; at <= peerLimits.links; at++) links.push(await openLink(greedy, db));
        await scene.world.sleep(100);
        expect(links.filter(({ link }) => link.closed)).toHaveLength(1);

        const { name, kind, codec } = Prices;
        const watch = {
          kind: "watch",
          collection: { name, kind, codec },
          prefix: "k".repeat(3_000),
        } as const;
        for (const { link } of links) for (let id = 0; id < 340; id++) link.send({ ...watch, id });
        await scene.world.sleep(1_000);
        const started = links
          .flatMap(({ received }) => received)
          .filter(({ kind }) => kind === "changes");
        expect(started.length).toBe(
          Math.ceil(peerLimits.watchBytes / (3_200 + (name + kind + codec).length)),
        );
        using replica = await (
          await (await client("read:collection:prices")).open(Prices)
        ).replica();
        expect(replica.get("nail")).toBe(3);
      }),
  );

  test("that may change nothing cannot fill the log", () =>
    withDataNode(async ({ scene, db, client }) => {
      const idle = await client();
      await scene.comesTrue(() => idle.discovery.joined.value);
      const { link, received } = await openLink(idle, db);
      const writes = [
        encodeWrite([
          call(Prices, setEntries, {
            entries: [["key", new Uint8Array(400_000)]],
            lifetime: "forever",
          }),
        ]),
      ];
      const terms = {
        session: new Uint8Array(8),
        settled: 0,
        sentAfterVersion: db.data.client.inSpace().epoch.value,
        placedAfter: db.data.client.inSpace().epoch.value,
        epoch: db.data.client.inSpace().epoch.value,
        writes: joinParts(writes),
      };
      for (let id = 1; id <= 20; id++) {
        link.send({ kind: "write", id, frame: { ...terms, sequence: id } });
        await scene.world.sleep(10);
      }
      expect(received.filter(({ kind }) => kind === "written")).toHaveLength(11);
    }));
});
