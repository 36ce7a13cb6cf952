import { invariant } from "@mosaik/primitives/internal";
import type { FaultName, Machine, Process, Program, Workload } from "@mosaik/simulator";
import { defineEventLog, defineQueue } from "mosaik";
import { z } from "zod";
import { createOutbox, type Outbox } from "../../../src/postgres/index.ts";
import { faults as webFaults } from "../../simulation/workload.ts";
import { countReceipts } from "../receipts.ts";
import { ModelDatabase } from "./database.ts";
import { plantedBugs } from "./planted-bugs.ts";
import { Inboxes, SignalModel } from "./signals.ts";

// The events have no ids, so nothing but the receipts can keep them from being appended twice.
const Events = defineEventLog("outbox.events", { schema: z.number() });
// The queue is often full, so that rows are held.
const Jobs = defineQueue("outbox.jobs", { schema: z.number(), capacity: 8 });

const faults: readonly FaultName[] = [...webFaults, "power-loss", "crash-data-nodes", "stall"];

/** One call of `add` or `append`. Its value is its index among all calls. */
interface Item {
  readonly target: "job" | "event";
  /** The key, which is used in only one database. */
  readonly key: string | undefined;
  /** The earlier items that must not be overtaken, if they have the same target and key. */
  readonly after: readonly number[];
  isCommitted: boolean;
}

/**
 * Transactions in two databases with the same table name commit out of order or roll back, while relays, data nodes and
 * the databases fail. Exactly the committed items must arrive, each once, and in the order of their keys. A
 * transaction that has caught the error of a call must not commit.
 *
 * A second application with another network name, and a laptop with the same name and data of its own, use the same
 * tables. Their relays must get nothing. The rows of the laptop belong to the cluster, and the others must be refused.
 * A logical copy of one database must deliver nothing until it is bound, and then none of the rows that were discarded.
 * A commit that shares the notification of another must not wait for a poll, and a lost notification only delays a row.
 */
export const outbox: Workload<{ readonly faults: readonly FaultName[]; readonly stormMs: number }> =
  {
    name: "outbox",
    // Beside other workloads, the longest storm counts, and some seeds of `all` must be cheap.
    plan: (dice, seed) => ({
      faults: dice.some(faults, 0.3),
      stormMs: seed % 8 === 0 ? 8_000 : 15_000,
    }),
    conditions: ({ faults, stormMs }) => ({ faults, faultEveryMs: 3_000, stormMs }),
    // A restore takes back the jobs and events of rows that have been deleted.
    excludedFaults: ["restore", "recover"],
    plantedBugs,
    create(sim, _plan, dice) {
      const databases = [1, 2].map((number) => new ModelDatabase(sim, dice, number));
      const copy = new ModelDatabase(sim, dice, 3);
      const items: Item[] = [];
      const next = (target: Item["target"]) =>
        items.push({ target, key: undefined, after: [], isCommitted: true }) - 1;
      let actedUntil = 0;
      const arrived = { job: [] as number[], event: [] as number[] };
      const application = sim.addMachine({ name: "application", isSpared: true });
      const strangers = [
        { name: "second application", network: "blog" },
        { name: "laptop", network: "simulation" },
      ].map(({ name, network }) => {
        const options = { network, data: "memory", seeds: [] } as const;
        return sim.addMachine({ name, options, isSpared: true, program: relay });
      });
      const running = (): Process => {
        invariant(application.process !== undefined, "the application is never stopped");
        return application.process;
      };

      const signals = new SignalModel(sim, dice, databases);

      sim.sets.push(...[Events, Jobs, Inboxes].map(({ name }) => ({ collections: [name] })));
      // The worst moment for a move is when some rows have been added and cannot be deleted.
      sim.moveListeners.push(({ step }) => {
        if (step !== "beginning" || !dice.chance(0.3)) return;
        const database = dice.pick(databases);
        database.onRead = () => {
          database.onRead = () => {};
          database.isDown = true;
          void sim.sleep(dice.pick([300, 1_500])).then(() => (database.isDown = false));
        };
      });

      function relay(process: Process): Program {
        for (const database of databases)
          createOutbox(process.node).relay(database.poolOf(process));
        return { logged: (message, facts) => signals.logged(message, facts) };
      }

      async function transact(calls: Outbox, database: ModelDatabase): Promise<void> {
        const tx = database.begin();
        const own: number[] = [];
        for (let left = dice.between(1, 4); left > 0; left--) {
          const target = dice.pick(["job", "event", "event"]);
          const name = dice.pick(["a", "b", undefined]);
          const key = name && `${databases.indexOf(database)}${name}`;
          const after = [...items.keys()].filter(
            (at) => items[at]?.isCommitted || own.includes(at),
          );
          const value = items.push({ target, key, after, isCommitted: false }) - 1;
          own.push(value);
          if (target === "job") await calls.add(tx.run, Jobs, value, { key });
          else await calls.append(tx.run, Events, value, { key });
          await sim.sleep(dice.pick([0, 5, 50, 400]));
        }
        if (dice.chance(0.2)) return sim.count("rollbacks");
        const isMistaken = own.some((value) => value % 40 === 39);
        if (isMistaken)
          await calls.append(tx.run, Events, "7" as never).catch(() => sim.count("failedCalls"));
        if (!tx.commit()) return sim.count("rollbacks");
        if (isMistaken) sim.violation("a transaction has committed although a call had failed");
        for (const [at, item] of items.entries()) item.isCommitted ||= own.includes(at);
        if (own.some((value) => value % 40 === 19))
          await expectRejection(
            calls.append(tx.run, Events, -1),
            "a call has resolved although the commit had overtaken it",
          );
      }

      async function expectRejection(call: Promise<void>, violation: string): Promise<void> {
        await call.then(
          () => sim.violation(violation),
          () => {},
        );
      }

      /** Runs a stranger for a while. It has new data in each of its lives. */
      async function intrude(machine: Machine): Promise<void> {
        await machine.start();
        const node = machine.process?.node;
        invariant(node !== undefined, "a stranger is spared");
        const calls = createOutbox(node);
        for (let left = dice.between(3, 8); left > 0; left--) {
          const database = dice.pick(databases);
          if (node.network === running().node.network) await transact(calls, database);
          else {
            const tx = database.begin();
            const adding = calls.append(tx.run, Events, -1);
            if (tx.commit()) sim.violation(`a row of the ${machine.name} has been committed`);
            else sim.count("refusedRows");
            await expectRejection(
              adding,
              "a call has resolved although it has doomed its transaction",
            );
          }
          await sim.sleep(dice.between(300, 1_000));
        }
        const taken = (await node.data.list()).map(({ name }) => name);
        if (taken.length > 0)
          sim.violation(`the relay of the ${machine.name} has written to ${taken}`);
        if (node.status.value.problems.some(({ name }) => name === "outbox.refused"))
          sim.count("refusedRelays");
        await machine.stop();
      }

      async function relayFromCopy(calls: Outbox): Promise<void> {
        const original = dice.pick(databases);
        await sim.sleep(dice.between(500, 4_000));
        while (sim.isStormy && original.size === 0) await sim.sleep(5);
        copy.restoreDumpOf(original);
        sim.count("copiedRows", copy.size);
        copy.onRead = () => sim.violation("a relay has read the rows of a copy before bind");
        calls.relay(copy.poolOf(running()));
      }

      /** A database fails, or a relay is paused for longer than its lease just after it has read some rows. */
      async function disturb(database: ModelDatabase): Promise<void> {
        await sim.sleep(dice.between(500, 6_000));
        if (dice.chance(0.4)) {
          database.onRead = ({ machine }) => {
            database.onRead = () => {};
            if (sim.isStormy) void sim.inflict("pause-client", { victim: machine, ms: 6_000 });
          };
          return;
        }
        database.isDown = true;
        await sim.sleep(dice.pick([30, 300, 3_000]));
        database.isDown = false;
      }

      async function commitWithoutNotifying(database: ModelDatabase): Promise<void> {
        const commit = async (notification: "sent" | "none"): Promise<void> => {
          const tx = database.begin();
          await createOutbox(running().node).append(tx.run, Events, next("event"));
          tx.commit(notification);
        };
        database.hasPendingCommit = true;
        await commit("sent");
        await sim.sleep(dice.between(1, 500));
        await commit("none");
        database.hasPendingCommit = false;
        const { reads } = database;
        await sim.sleep(400);
        if (database.reads === reads)
          sim.violation("a commit that shared a notification has had to wait for a poll");
        await commit("none");
        await sim.expect(
          "a row whose notification was lost is delivered",
          () => database.size === 0,
        );
      }

      function* checkArrivals(target: Item["target"]): Iterable<string> {
        const seen = new Set<number>();
        for (const value of arrived[target]) {
          const { isCommitted = false, key, after = [] } = items[value] ?? {};
          if (!isCommitted) yield `the ${target} ${value} has arrived without a commit`;
          // A job may run again, although it was added once.
          if (seen.has(value) && target === "event") yield `the event ${value} was appended twice`;
          const isMissing = (at: number) =>
            items[at]?.target === target && items[at].key === key && !seen.has(at);
          const overtaken = key === undefined ? undefined : after.find(isMissing);
          if (overtaken !== undefined) yield `the ${target} ${value} has overtaken ${overtaken}`;
          seen.add(value);
        }
      }

      return {
        async start() {
          await sim.untilSettled();
          await application.start();
          const { node, clock } = running();
          await node.open(Events);
          await signals.start(node);
          (await node.open(Jobs)).work(
            async (value) => {
              arrived.job.push(value);
              await new Promise<void>((resolve) => clock.after(dice.between(0, 200), resolve));
            },
            { concurrency: 4 },
          );
          for (const name of ["a", "b", "c"])
            await sim.addMachine({ name: `relay ${name}`, program: relay }).start();
          // A table belongs to whoever uses it first.
          await sim.expect("the tables are bound", () =>
            databases.every((one) => one.hasClusterIds),
          );
        },
        async act() {
          const calls = createOutbox(running().node);
          const repeat = async (step: () => Promise<void>): Promise<void> => {
            while (sim.isStormy) {
              await step();
              await sim.sleep(dice.between(1, 300));
            }
          };
          await Promise.all([
            ...databases.flatMap((database) => [
              repeat(() => disturb(database)),
              repeat(() => signals.send(calls, database)),
              ...[1, 2, 3].map(() => repeat(() => transact(calls, database))),
            ]),
            ...strangers.map((machine) => repeat(() => intrude(machine))),
            relayFromCopy(calls),
          ]);
          actedUntil = sim.now;
        },
        async settle() {
          const { node } = running();
          await signals.admitJobs(node);
          await sim.expect(
            "the tables are empty",
            () => databases.every(({ size }) => !size),
            600_000,
          );
          const hasArrived = ({ target, isCommitted }: Item, value: number) =>
            !isCommitted || arrived[target].includes(value);
          const log = await node.open(Events);
          void (async () => {
            for await (const { value } of log.read({ start: "first" })) arrived.event.push(value);
          })().catch(() => {});
          await sim.expect("every committed item has arrived", () => items.every(hasArrived));
          // A late statement or a failed term may keep a relay from its work for this long.
          const calmSince = Math.max(
            actedUntil,
            ...sim.faults.map(({ to }) => Math.min(to, sim.now)),
          );
          await sim.sleep(Math.max(0, calmSince + 20_000 - sim.now));
          if (!node.status.value.problems.some(({ name }) => name === "outbox.copied"))
            sim.violation("the relay of a copy reports no problem");
          await createOutbox(node).bind(copy.poolOf(running()), { waitingRows: "discard" });
          copy.onRead = () => {};
          if (copy.size > 0) sim.violation("bind has not discarded the rows of a copy");
          await Promise.all(databases.map(commitWithoutNotifying));
          // The receipts of an earlier term stay until their target's next row.
          for (const database of [...databases, copy]) {
            const tx = database.begin();
            await createOutbox(node).add(tx.run, Jobs, next("job"));
            await createOutbox(node).append(tx.run, Events, next("event"));
            tx.commit();
          }
          await sim.expect("the last items have arrived", () => items.every(hasArrived));
          await sim.sleep(5_000);
          for (const target of [Jobs, Events]) {
            const receipts = await countReceipts(node, target);
            if (receipts > 0) sim.violation(`${receipts} receipts have been left behind`);
          }
          await signals.check(node);
          sim.count("arrivals", arrived.job.length + arrived.event.length);
        },
        check: () => [...checkArrivals("job"), ...checkArrivals("event")],
      };
    },
  };
