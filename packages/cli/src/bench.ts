import { randomUUID } from "node:crypto";
import { discovery } from "@mosaik/discovery";
import { createGroupKey, defineMachine, type Groups, groups, lanTimings } from "@mosaik/groups";
import { memoryStorage } from "@mosaik/groups/memory";
import { type Codec, formatBytes, rawCodec, superjsonCodec } from "@mosaik/primitives";
import { msgpackCodec } from "@mosaik/primitives/msgpack";
import { type Consumer, defineStream, type Producer } from "@mosaik/streams";
import { composeNode, diagnostics } from "@mosaik/transport";
import type { JoinFlags } from "./config/options.ts";
import type { Environment } from "./environment.ts";
import {
  type BaseInit,
  baseInit,
  type CliNode,
  deadlineOf,
  type NodeSession,
  withCustomNode,
  withNode,
} from "./network/join.ts";
import { formatDuration, notice, Printer } from "./output/printer.ts";
import { pause } from "./output/repeat.ts";
import { type StreamNode, startStreamNode } from "./streams/definition.ts";

/**
 * Joins the network with `count` nodes, each with its own identity, and closes all of them
 * afterwards.
 */
export function withNodes<Node extends CliNode>(
  environment: Environment,
  options: JoinFlags,
  count: number,
  start: (init: BaseInit) => Promise<Node>,
  act: (nodes: readonly Node[], session: NodeSession<Node>) => Promise<void>,
): Promise<void> {
  let init: BaseInit | undefined;
  const remember = (given: BaseInit): Promise<Node> => {
    init = given;
    return start(given);
  };
  const use = async (session: NodeSession<Node>): Promise<void> => {
    const nodes = [session.node];
    try {
      if (init === undefined) throw new RangeError("the first node was started");
      while (nodes.length < count) nodes.push(await start(init));
      await act(nodes, session);
    } finally {
      await Promise.all(nodes.slice(1).map((node) => node.close()));
    }
  };
  return withCustomNode(environment, { ...options, tag: options.tag ?? ["bench"] }, remember, use, {
    listen: "for-peers",
  });
}

/** The percentile of sorted values, with `share` from 0 to 1. 0 without values. */
export function percentile(sorted: readonly number[], share: number): number {
  return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? 0;
}

/** Options of `bench stream`. */
export type StreamBenchOptions = JoinFlags & {
  readonly producers?: number | undefined;
  readonly consumers?: number | undefined;
  readonly size?: number | undefined;
  readonly duration?: number | undefined;
  readonly codec?: "superjson" | "msgpack" | "raw" | undefined;
};

const codecs = { superjson: superjsonCodec, msgpack: msgpackCodec, raw: rawCodec } as const;
/** The smallest item size, in bytes. An item starts with an 8-byte timestamp. */
const itemMin = 8;
/** Small send queue: with a large one, latency would mostly measure the queue. */
const lag = { policy: "wait", itemsMax: 1_024, bytesMax: 1024 * 1024 } as const;
/** Interval for checking that items arrive, ms. */
const lookMs = 10;
/** The maximum number of latency samples. One sample is taken per received batch. */
const latenciesMax = 1_000_000;

/** Measures throughput and latency from producers to consumers, each a separate node. */
export async function benchStream(
  environment: Environment,
  options: StreamBenchOptions,
): Promise<void> {
  const printer = new Printer(environment, options);
  const { producers = 1, consumers = 3, codec = "superjson", size = 256 } = options;
  const ms = options.duration ?? 10_000;
  const definition = defineStream<unknown>(`mosaik.bench.${randomUUID()}`, {
    codec: codecs[codec] as Codec<unknown>, // each encodes what `itemOf` returns
  });
  const count = producers + consumers;
  await withNodes<StreamNode>(
    environment,
    options,
    count,
    startStreamNode,
    async (nodes, session) => {
      const out = nodes
        .slice(0, producers)
        .map((node) => node.streams.produce(definition, { lag }));
      const into = nodes.slice(producers).map((node) => node.streams.consume(definition));
      const readings = into.map(read);
      const { deadline } = session;
      await Promise.all(
        out.map((one) => one.when.subscribed({ atLeast: consumers, signal: deadline })),
      );
      notice(
        environment,
        options,
        `measuring ${producers} producers and ${consumers} consumers for ${formatDuration(ms)}`,
      );
      const over = new AbortController();
      const sending = out.map((one) => send(one, codec, size, over.signal));
      while (readings.some(({ items }) => items === 0)) await pause(lookMs, deadline);
      const before = readings.map(({ items }) => items);
      const from = performance.now();
      await pause(ms, session.signal).finally(() => over.abort());
      const tookMs = performance.now() - from;
      const items = readings.reduce((sum, one, at) => sum + one.items - (before[at] ?? 0), 0);
      await Promise.allSettled(sending);
      const latencies = readings.flatMap(({ latencies }) => latencies).sort((a, b) => a - b);
      const facts = {
        producers,
        consumers,
        codec,
        size,
        items,
        itemsPerSecond: Math.round((items * 1_000) / tookMs),
        bytesPerSecond: Math.round((items * size * 1_000) / tookMs),
        p50Ms: percentile(latencies, 0.5),
        p99Ms: percentile(latencies, 0.99),
      };
      printer.one(facts, () => [
        [
          {
            text: `${facts.itemsPerSecond} items/s, ${formatBytes(facts.bytesPerSecond)}/s received`,
          },
        ],
        [
          {
            text: `latency: p50 ${formatDuration(facts.p50Ms)}, p99 ${formatDuration(facts.p99Ms)}`,
          },
        ],
      ]);
    },
  );
}

async function send(
  producer: Producer<unknown>,
  codec: keyof typeof codecs,
  size: number,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) await producer.send(itemOf(codec, size), { signal });
}

function itemOf(codec: keyof typeof codecs, size: number): unknown {
  const at = performance.now();
  if (codec !== "raw") return { at, fill: "x".repeat(Math.max(0, size - itemMin)) };
  const item = new Uint8Array(Math.max(itemMin, size));
  new DataView(item.buffer).setFloat64(0, at);
  return item;
}

interface Reading {
  items: number;
  readonly latencies: number[];
}

function read(consumer: Consumer<unknown>): Reading {
  const reading: Reading = { items: 0, latencies: [] };
  void (async () => {
    for await (const batch of consumer.batches()) {
      reading.items += batch.length;
      const [first] = batch;
      if (reading.latencies.length < latenciesMax) {
        reading.latencies.push(performance.now() - sentAt(first));
      }
    }
  })();
  return reading;
}

function sentAt(item: unknown): number {
  if (item instanceof Uint8Array) {
    return new DataView(item.buffer, item.byteOffset, item.byteLength).getFloat64(0);
  }
  const { at } = item as { readonly at: number }; // as `itemOf` made it
  return at;
}

/** Options of `bench group`. */
export type GroupBenchOptions = JoinFlags & {
  readonly members?: number | undefined;
  readonly clients?: number | undefined;
  readonly duration?: number | undefined;
};

type Member = CliNode & { readonly groups: Groups };

const Adder = defineMachine("mosaik/bench", {
  create: () => {
    let total = 0;
    return {
      apply: (command: number) => {
        total += command;
        return total;
      },
      query: (_: "total") => total,
      snapshot: () => [new TextEncoder().encode(String(total))],
      restore: (chunk) => {
        total = Number(new TextDecoder().decode(chunk));
      },
    };
  },
});

/** Measures throughput and latency of commands in a new group that keeps its state in memory. */
export async function benchGroup(
  environment: Environment,
  options: GroupBenchOptions,
): Promise<void> {
  const printer = new Printer(environment, options);
  const { members = 3, clients = 8, duration: ms = 10_000 } = options;
  const key = createGroupKey();
  await withNodes<Member>(environment, options, members, startMember, async (nodes, session) => {
    const { deadline, signal } = session;
    const handles = await Promise.all(
      nodes.map((node) =>
        node.groups.join({
          key,
          machine: Adder,
          storage: memoryStorage(),
          founders: members,
          timings: lanTimings,
        }),
      ),
    );
    await Promise.all(handles.map((handle) => handle.when.online({ signal: deadline })));
    notice(
      environment,
      options,
      `measuring ${members} members with ${clients} concurrent commands for ${formatDuration(ms)}`,
    );
    const [first] = handles;
    const firstTerm = first?.status.value.term ?? 0;
    const latencies: number[] = [];
    const endsAt = performance.now() + ms;
    const client = async (at: number): Promise<void> => {
      const handle = handles[at % handles.length];
      while (handle !== undefined && performance.now() < endsAt) {
        const from = performance.now();
        await handle.execute(1, { signal });
        latencies.push(performance.now() - from);
      }
    };
    await Promise.all(Array.from({ length: clients }, (_, at) => client(at)));
    latencies.sort((a, b) => a - b);
    const facts = {
      members,
      clients,
      commands: latencies.length,
      commandsPerSecond: Math.round((latencies.length * 1_000) / ms),
      p50Ms: percentile(latencies, 0.5),
      p99Ms: percentile(latencies, 0.99),
      elections: (first?.status.value.term ?? 0) - firstTerm,
    };
    printer.one(facts, () => [
      [{ text: `${facts.commandsPerSecond} commands/s, ${facts.elections} elections` }],
      [{ text: `latency: p50 ${formatDuration(facts.p50Ms)}, p99 ${formatDuration(facts.p99Ms)}` }],
    ]);
  });
}

function startMember(init: BaseInit): Promise<Member> {
  return composeNode({
    ...init,
    services: { discovery: discovery(), diagnostics: diagnostics(), groups: groups() },
  });
}

/** Starts nodes at the same time and measures how long it takes until each knows all others. */
export async function benchDiscovery(
  environment: Environment,
  options: JoinFlags & { readonly nodes?: number | undefined },
): Promise<void> {
  const printer = new Printer(environment, options);
  const { nodes: count = 20 } = options;
  await withNode(environment, options, async (session) => {
    const known = session.node.discovery.catalog.value.peers.size;
    const init = await baseInit(
      environment,
      { ...options, tag: options.tag ?? ["bench"] },
      { listen: "for-this-machine" },
    );
    const nodes: CliNode[] = [];
    try {
      const from = performance.now();
      nodes.push(...(await Promise.all(Array.from({ length: count }, () => start(init)))));
      const startedMs = performance.now() - from;
      const signal = deadlineOf(environment, options);
      const peers = new Set(nodes.map(({ peer }) => peer));
      await Promise.all(
        nodes.map(({ discovery: { when } }) =>
          when.discovered({ atLeast: count - 1, peers: ({ peer }) => peers.has(peer), signal }),
        ),
      );
      const convergedMs = performance.now() - from;
      const facts = { nodes: count, others: known, startedMs, convergedMs };
      const text = `they had all discovered each other after ${formatDuration(convergedMs)}`;
      printer.one(facts, () => [
        [{ text: `${count} nodes started in ${formatDuration(startedMs)}; ${text}` }],
      ]);
    } finally {
      await Promise.all(nodes.map((node) => node.close()));
    }
  });
}

function start(init: BaseInit): Promise<CliNode> {
  return composeNode({
    ...init,
    services: { discovery: discovery(), diagnostics: diagnostics() },
  });
}
