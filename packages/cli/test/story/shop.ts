// The application of the story. Everything in it has a name of 63 characters, as the hosts of a cloud have.

import {
  createNode,
  defineEventLog,
  defineFunction,
  defineMachine,
  defineMap,
  defineQueue,
  defineStream,
  defineView,
  type Node,
  PermanentError,
  parseGroupKey,
  silentLogger,
} from "mosaik";
import { z } from "zod";
import { authorities } from "../authority.ts";

/** The 59 characters with which all names begin. */
export const stem = "acme-production-eu-central-1-private-subnet-b-x7k2p9qw4zv8-";

export const network = "story";
export const dataNodeNames = [`${stem}db-1`, `${stem}db-2`, `${stem}db-3`] as const;
export const streamNames = [`${stem}st-1`, `${stem}st-2`] as const;
export const groupNames = [`${stem}gr-1`, `${stem}gr-2`] as const;
export const stepNames: readonly [string, string] = [`${stem}do-1`, `${stem}do-2`];
export const names = {
  oldWeb: `${stem}ww-1`,
  newWeb: `${stem}ww-2`,
  function: `${stem}fn-1`,
  map: `${stem}mp-1`,
  queue: `${stem}qu-1`,
  log: `${stem}lg-1`,
  consumerGroup: `${stem}cg-1`,
  view: `${stem}vw-1`,
  schedule: `${stem}sc-1`,
  mails: `${stem}ml-1`,
} as const;

export const Mails = defineStream(names.mails, { schema: z.number() });
const streams = streamNames.map((name) => defineStream(name, { schema: z.string() }));
const Identify = defineFunction(names.function, { input: z.void(), output: z.string() });
const machines = groupNames.map((name) =>
  defineMachine(name, {
    initial: () => ({ total: 0 }),
    apply: { add: (state) => ++state.total },
    query: { name: () => name },
  }),
);

/** How a program of the shop is started. */
export interface ShopInit {
  /** Default: the program has no name, like those of the README. */
  readonly name?: string;
  readonly seeds: readonly string[];
  readonly port?: number;
  /** Makes it a data node, and a member of the groups. */
  readonly storage?: { readonly dir: string; readonly groupKey: string };
}

/** A program that runs. */
export interface Program {
  readonly node: Node;
  close(): Promise<void>;
}

/** Starts a program, which sends its id to each stream once a second, and returns it from a function. */
export async function startProgram({ name, seeds, port = 0, storage }: ShopInit): Promise<Program> {
  const node = await createNode({
    network,
    seeds,
    authorities,
    mdns: false,
    log: silentLogger,
    // The test's process runs three nodes and all commands. On a busy machine it misses pings, which is not in the story.
    tuning: { connections: { pingIntervalMs: 30_000, maxSilenceMs: 120_000 } },
    listen: [`127.0.0.1:${port}`],
    tags: [storage ? "db" : "web", ...(name === undefined ? [] : [`name=${name}`])],
    ...(storage && { dir: storage.dir, founders: 3 }),
  });
  node.functions.serve(Identify, () => node.peer);
  const producers = streams.map((stream) => node.streams.produce(stream));
  const sending = setInterval(() => {
    for (const [at, producer] of producers.entries())
      producer.trySend(`${node.peer}@${streamNames[at]}`);
  }, 1_000);
  if (storage !== undefined) {
    const key = parseGroupKey(storage.groupKey);
    for (const machine of machines) await node.groups.join(machine, { key, founders: 3 });
  }
  const close = (): Promise<void> => {
    clearInterval(sending);
    return node.close();
  };
  return { node, close };
}

/** Gives the shop something of every kind that a table lists. The workflow has a failed job for each of its steps. */
export async function openShop(node: Node): Promise<void> {
  for (const stream of streams) node.streams.work(stream, names.consumerGroup, () => {});
  await (await node.open(defineMap(names.map, { schema: z.number() }))).set("apple", 3);
  const Orders = defineEventLog(names.log, { schema: z.number() });
  const orders = await node.open(Orders);
  orders.work(names.consumerGroup, () => {});
  await orders.append(1);
  const reduce = (total: number, cents: number): number => total + cents;
  await node.views
    .fold(defineView(names.view, { from: Orders, initial: () => 0, reduce }))
    .when.ready();
  void node.schedule(names.schedule, "0 3 29 2 *", () => {}).catch(() => {});
  const trips = await node.open(defineQueue(names.queue, { schema: z.string() }));
  await using _booking = trips.work(
    async (_, run) => {
      await run.step(stepNames[0], () => {});
      await run.step(stepNames[1], () => Promise.reject(new PermanentError("no cars are left")));
    },
    { steps: ["*"] },
  );
  for (const id of ["trip-0", "trip-1"])
    await trips.waitFor(await trips.add("", { id })).catch(String);
}
