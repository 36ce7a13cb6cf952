import { constants, PerformanceObserver } from "node:perf_hooks";
import { setImmediate } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";
import { z } from "zod";
import { createNode, defineStream, silentLogger } from "../src/index.ts";

test("nodes that move 20 MB leave V8's flags alone, and force no garbage collection", async () => {
  setFlagsFromString("--expose-gc"); // as an application that looks for memory leaks does
  let forced = 0;
  const observer = new PerformanceObserver((list) => {
    for (const entry of list.getEntries())
      if (entry.toJSON().detail.flags & constants.NODE_PERFORMANCE_GC_FLAGS_FORCED) forced++;
  });
  observer.observe({ type: "gc" });

  const options = { network: "host", listen: ["127.0.0.1:0"], log: silentLogger };
  await using first = await createNode(options);
  await using second = await createNode({ ...options, seeds: [first.invite()] });
  const Texts = defineStream("texts", { schema: z.string() });
  const consumer = first.streams.consume(Texts);
  const producer = second.streams.produce(Texts);
  for (let count = 0; count < 200; count++) {
    await producer.send("x".repeat(100_000));
    await consumer.receive({ timeoutMs: 60_000 });
  }
  await setImmediate();
  expect(forced).toBe(0);

  // The flag is still set, and the observer does notice a forced collection.
  runInNewContext("gc({ type: 'minor' })");
  await expect.poll(() => forced).toBe(1);
  observer.disconnect();
});
