/**
 * The memory network has none of the round trips of TCP, TLS and yamux, so these tests use sockets. The nodes and the
 * line between them still run in virtual time, which a busy machine slows down for all of them alike.
 */

import { once } from "node:events";
import { createServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import type { Clock } from "@mosaik/primitives";
import { World } from "@mosaik/testing";
import { freePort, type LineConditions, startSlowProxy } from "@mosaik/testing/internal/processes";
import { afterEach, beforeEach, expect, inject, test, vi } from "vitest";
import { createNode, defineFunction, defineTopic, silentLogger } from "../src/index.ts";

const Double = defineFunction<number, number>("double");
const Rows = defineTopic<string>("rows");

let clock: Clock;
let toClose: (() => unknown)[];

beforeEach(() => {
  const world = new World({ seed: 1 });
  clock = world.clock();
  // libp2p limits inbound handshakes in this way, and cannot be given a clock.
  const timeouts = vi.spyOn(AbortSignal, "timeout").mockImplementation((ms) => {
    const controller = new AbortController();
    clock.after(ms, () => controller.abort(new DOMException("timed out", "TimeoutError")));
    return controller.signal;
  });
  let isOver = false;
  toClose = [() => (isOver = true), () => timeouts.mockRestore()];
  void (async () => {
    while (!isOver) {
      await world.run(4);
      await sleep(1); // the turn of the sockets and the thread pool
    }
  })();
});

afterEach(async () => {
  for (const close of toClose.toReversed()) await close();
});

/** Starts a server, and a client that reaches it only through a line. */
async function startPair(scheme: string, line: LineConditions, connections = {}) {
  const port = await freePort();
  const proxy = await startSlowProxy(port, { clock, ...line });
  toClose.push(() => proxy[Symbol.dispose]());
  const [direct, distant] = [`${scheme}127.0.0.1:${port}`, `${scheme}127.0.0.1:${proxy.port}`];
  const options = { network: "distant-link", log: silentLogger, tuning: { system: { clock } } };
  const server = await createNode({ ...options, listen: [direct], announce: [distant] });
  toClose.push(() => server.close());
  const tuning = { ...options.tuning, connections };
  const client = await createNode({
    ...options,
    tuning,
    listen: [],
    seeds: [distant],
    joinTimeoutMs: 20_000,
  });
  toClose.push(() => client.close());
  return { server, client, proxy };
}

/** Starts a client without waiting for it to join. */
async function startClient(seed: string) {
  const options = { network: "distant-link", log: silentLogger, tuning: { system: { clock } } };
  const client = await createNode({ ...options, listen: [], seeds: [seed] });
  toClose.push(() => client.close());
  return client;
}

test.for([
  { name: "TCP", scheme: "", roundTripMs: 1_000, tuning: {} },
  { name: "WebSocket", scheme: "ws://", roundTripMs: 1_000, tuning: {} },
  { name: "WebSocket", scheme: "ws://", roundTripMs: 1_500, tuning: { dialTimeoutMs: 20_000 } },
])(
  "a node joins with one dial over $name at a round trip of $roundTripMs ms, with the tuning $tuning",
  async ({ scheme, roundTripMs, tuning }) => {
    const { server, client, proxy } = await startPair(
      scheme,
      { latencyMs: roundTripMs / 2 },
      tuning,
    );
    server.functions.serve(Double, (number) => 2 * number);
    expect(await client.functions.call(Double, 21)).toBe(42);
    expect(proxy.connections).toBe(1);
  },
);

test("dialTimeoutMs also counts the admission", async () => {
  await expect(startPair("", { latencyMs: 500 }, { dialTimeoutMs: 5_500 })).rejects.toMatchObject({
    code: "UNAVAILABLE",
  });
});

const subscribers = [
  // The proxy hides the slow start of TCP, so only at this distance does the first MiB take over two seconds.
  { name: "is 600 ms away", line: { latencyMs: 300 } },
  { name: "reads only every 250 ms", line: { readEveryMs: 250 } },
  { name: "is 300 ms away", line: { latencyMs: 150 } },
];

test.for(subscribers.slice(0, inject("casesMax")))(
  "a loop that awaits publish() loses nothing if its subscriber $name",
  async ({ line }) => {
    const { server, client } = await startPair("", line);
    await server.topics.publish(Rows, "other", "");
    const counts = { received: 0, missed: 0 };
    await client.topics.subscribe(Rows, "all", {
      onMessage: () => counts.received++,
      onGap: ({ count = Number.POSITIVE_INFINITY }) => (counts.missed += count),
    });
    // This is more than the publisher's queue holds.
    for (let row = 0; row < 4_000; row++)
      await server.topics.publish(Rows, "all", "x".repeat(10_000));
    await vi.waitUntil(() => counts.received + counts.missed >= 4_000, { timeout: 120_000 });
    expect(counts).toEqual({ received: 4_000, missed: 0 });
  },
);

test("a distant node that publishes and closes at once delivers its message", async () => {
  const { server, client } = await startPair("", { latencyMs: 500 });
  await client.close();
  const onMessage = vi.fn();
  await server.topics.subscribe(Rows, "all", { onMessage });
  const script = await startClient(server.invite());
  await script.topics.publish(Rows, "all", "done");
  await script.close();
  expect(onMessage).toHaveBeenCalledOnce();
});

test("a dial that times out closes its socket to a silent WebSocket seed", async () => {
  const port = await freePort();
  const seed = createServer().listen(port, "127.0.0.1");
  toClose.push(() => seed.close());
  const accepted = once(seed, "connection");
  await startClient(`ws://127.0.0.1:${port}`);
  const [socket] = await accepted;
  socket.on("error", () => {}).resume();
  await new Promise<void>((resolve) => clock.after(11_000, resolve));
  expect(socket.destroyed).toBe(true);
});
