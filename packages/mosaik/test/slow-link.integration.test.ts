import { freePort, startSlowProxy } from "@mosaik/testing/internal/processes";
import { test } from "vitest";
import { createNode, defineFunction, defineStream, silentLogger } from "../src/index.ts";

const Rows = defineStream<string>("rows");
const Price = defineFunction<string, number>("price");
const bytesPerSecond = 125_000;
/** They take twelve seconds, which is about twice as long as a peer may be silent. */
const rows = Array.from({ length: 150 }, (_, number) => String(number).padEnd(10_000));

test.concurrent.for([
  { name: "TCP", scheme: "" },
  { name: "WebSocket", scheme: "ws://" },
])(
  "a stream that fills 1 Mbit/s over $name loses nothing, and lets calls through",
  async ({ scheme }, { expect }) => {
    const port = await freePort();
    using proxy = await startSlowProxy(port, { bytesPerSecond, latencyMs: 10 });
    const [direct, slow] = [`${scheme}127.0.0.1:${port}`, `${scheme}127.0.0.1:${proxy.port}`];
    const options = { network: "slow-link", log: silentLogger };
    await using server = await createNode({ ...options, listen: [direct], announce: [slow] });
    await using reader = await createNode({ ...options, listen: [], seeds: [slow] });
    server.functions.serve(Price, () => 4);
    const producer = server.streams.produce(Rows);
    const consumer = reader.streams.consume(Rows);
    for (const row of rows) await producer.send(row);
    const { connections } = proxy;

    for (const [number, row] of rows.entries()) {
      expect(await consumer.receive({ timeoutMs: 60_000 })).toBe(row);
      if (number % 50 !== 10) continue;
      // A call's time is counted in the bytes that overtake it, which a busy machine does not increase.
      const before = proxy.bytes;
      expect(await reader.functions.call(Price, "nail")).toBe(4);
      expect(proxy.bytes - before).toBeLessThan(3 * bytesPerSecond);
    }
    expect(proxy.connections).toBe(connections);
  },
);
