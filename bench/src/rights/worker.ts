import { once, setMaxListeners } from "node:events";
import { setPriority } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { rawCodec } from "@mosaik/primitives";
import { ed25519, systemRandom } from "@mosaik/primitives/system";
import {
  createNode,
  defineFunction,
  defineMap,
  defineStream,
  type NodeOptions,
  type Producer,
} from "mosaik";
import { issueRevocation, issueTicket, jwtTickets, type TicketContent } from "mosaik/tickets";
import { z } from "zod";
import { keepPending } from "../keep-pending.ts";
import type { Answers } from "../processes/calls.ts";
import { nowUs } from "../processes/clock.ts";
import { serveCalls } from "../processes/serve.ts";
import { quantile } from "../statistics.ts";
import type { Calls } from "./calls.ts";

const network = "bench";
const issuerKey = new Uint8Array(32).fill(7);
const issuer = ed25519.identity(issuerKey).peer;
const members = jwtTickets({ issuer, class: "join" });

/** What one peer may have by default. */
const limits = { calls: 4_096, consumers: 32, filterValues: 14, watches: 65_536, reads: 1_024 };

const Prices = defineMap("prices", { schema: z.number() });
const Others = defineMap("others", { schema: z.number() });
const item = new Uint8Array(256);

function definitions(withTickets: boolean) {
  const ofStream = withTickets && { allow: { produce: members, consume: members } };
  const ofFunction = withTickets && { allow: { serve: members, call: members } };
  return {
    Bytes: defineStream<Uint8Array>("bytes", { codec: rawCodec, ...ofStream }),
    Ticks: defineStream<{ readonly number: number }>("ticks", { ...ofStream }),
    Echo: defineFunction<number, number>("echo", { ...ofFunction }),
    /** Sends an item to `Ticks`. */
    Tick: defineFunction<number, null>("tick", { ...ofFunction }),
    /** Never answers. */
    Park: defineFunction<null, null>("park", { ...ofFunction }),
  };
}

/** The options of a node that shows a ticket with some grants, and asks others for theirs. */
async function admission(
  grants: NonNullable<TicketContent["grants"]>,
): Promise<Partial<NodeOptions>> {
  const secretKey = systemRandom.bytes(32);
  const { peer } = ed25519.identity(secretKey);
  const issuing = { secretKey: issuerKey, network };
  const { ticket } = await issueTicket({ ...issuing, peer, class: "join", grants });
  const revocations = Array.from({ length: 100 }, (_, at) =>
    issueRevocation({ ...issuing, ticket: `${at}` }),
  );
  return { secretKey, tickets: [ticket], admit: members, authorities: [issuer], revocations };
}

const local = { network, listen: ["127.0.0.1:0"], mdns: false };

async function startClient(withTickets: boolean, seed: string) {
  const shown =
    withTickets && (await admission(["write:collection:prices", "write:collection:others"]));
  const node = await createNode({ ...local, ...shown, seeds: [seed], joinWithinMs: 30_000 });
  const defined = definitions(withTickets);
  const bytes = node.streams.consume(defined.Bytes);
  void drain(bytes.batches());
  return { node, ...defined, prices: await node.open(Prices), others: await node.open(Others) };
}

let producer: Producer<Uint8Array> | undefined;
let started: Awaited<ReturnType<typeof startClient>> | undefined;
let occupying = new AbortController();

function client(): NonNullable<typeof started> {
  if (started === undefined) throw new Error("this process is not a client");
  return started;
}

const answers: Answers<Calls> = {
  serve: async ({ withTickets }) => {
    const shown = withTickets && (await admission(["keep:data"]));
    const node = await createNode({ ...local, ...shown, data: "memory", founders: 1 });
    const { Bytes, Ticks, Echo, Tick, Park } = definitions(withTickets);
    producer = node.streams.produce(Bytes, { lag: { policy: "wait" } });
    const ticks = node.streams.produce(Ticks);
    node.functions.serve(Echo, (number) => number);
    node.functions.serve(Tick, (number) => ticks.send({ number }).then(() => null));
    node.functions.serve(Park, (_, { signal }) => once(signal, "abort").then(() => null));
    return node.addresses[0] ?? "";
  },
  join: async ({ withTickets, seed }) => {
    started = await startClient(withTickets, seed);
    return null;
  },
  cpuMs: async () => {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1_000;
  },
  produce: async ({ ms }) => {
    if (producer === undefined) throw new Error("this process is not a server");
    await producer.when.subscribed();
    const begin = performance.now();
    let items = 0;
    while (performance.now() - begin < ms) {
      await producer.send(item);
      items++;
      for (let more = 0; more < 1_000 && producer.trySend(item) === "sent"; more++) items++;
    }
    await producer.flush();
    return (items * 1_000) / (performance.now() - begin);
  },
  request: async ({ work, ms }) => {
    const { node, Echo, prices } = client();
    const { seconds, timesUs } = await keepPending(256, ms, (number) =>
      work === "calls"
        ? node.functions.call(Echo, number)
        : prices.set(`${number % 1_000}`, number),
    );
    return timesUs.length / seconds;
  },
  probe: async ({ ms }) => {
    const { node, Echo, Tick, Ticks, prices } = client();
    await using ticks = node.streams.consume(Ticks);
    await ticks.when.subscribed();
    const p99 = async (work: (number: number) => Promise<unknown>): Promise<number> =>
      quantile((await keepPending(1, ms, work)).timesUs, 0.99);
    return {
      stream: await p99((number) =>
        Promise.all([node.functions.call(Tick, number), ticks.receive()]),
      ),
      calls: await p99((number) => node.functions.call(Echo, number)),
      writes: await p99((number) => prices.set("probe", number)),
    };
  },
  occupy: async ({ floods }) => {
    setPriority(19); // what is measured is the cost to the server, not to the machine that they share
    const { node, Park, Ticks, prices, others } = client();
    occupying = new AbortController();
    const { signal } = occupying;
    setMaxListeners(0, signal);
    for (let at = 0; at < limits.calls; at++) {
      node.functions
        .call(Park, null, { signal, timeoutMs: Number.POSITIVE_INFINITY })
        .catch(() => {});
    }
    // Filters that differ and match nothing, so that each one is evaluated to its end for every item.
    const consumers = Array.from({ length: limits.consumers }, (_, at) => {
      const numbers = Array.from(
        { length: limits.filterValues },
        (_, value) => -1 - at * 100 - value,
      );
      return node.streams.consume(Ticks, { filter: { number: { $in: numbers } } });
    });
    // The watches share no signal, because adding a listener to a signal takes time in proportion to its listeners.
    const watches = Array.from({ length: limits.watches }, (_, at) =>
      prices.watch({ prefix: `never-${at}` }),
    );
    for (const watch of watches) void drain(watch); // a refused watch ends the run
    signal.addEventListener("abort", () => {
      for (const consumer of consumers) void consumer.close();
      for (const watch of watches) void watch.return();
    });
    await Promise.all(consumers.map((consumer) => consumer.when.subscribed()));
    await settle();
    const read = async (): Promise<void> => {
      while (!signal.aborted) await others.get("any");
    };
    if (floods) for (let at = 0; at < limits.reads; at++) void read();
    return null;
  },
  release: async () => {
    occupying.abort();
    await settle();
    return null;
  },
};

/** Waits until the server has dealt with what this client has sent. */
async function settle(): Promise<void> {
  await client().others.set("settled", nowUs());
  await sleep(1_000);
}

async function drain(items: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of items);
}

serveCalls<Calls>(async () => answers, ["produce", "request", "probe"]);
