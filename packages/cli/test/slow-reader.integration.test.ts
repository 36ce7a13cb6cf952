import { setImmediate } from "node:timers/promises";
import {
  createNode,
  defineEventLog,
  defineFunction,
  defineMap,
  defineStream,
  defineTopic,
  itemsOf,
  type Node,
} from "mosaik";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { z } from "zod";
import { type InvokeOptions, invoke } from "./invoke.ts";

let node: Node;

beforeAll(async () => {
  node = await createNode({ network: "pager", data: "memory", listen: ["127.0.0.1:0"] });
  await (await node.open(defineMap("prices", { schema: z.number() }))).set("apple", 3);
  await (await node.open(defineEventLog("orders", { schema: z.number() }))).append(1);
  node.functions.serve(
    defineFunction("count", { output: itemsOf(z.number()) }),
    async function* () {
      yield 1;
    },
  );
});
afterAll(() => node.close());

function mosaik(line: string, options: InvokeOptions) {
  const join = ["--network", "pager", "--seed", node.addresses[0] ?? ""];
  return invoke([...line.split(" "), ...join], options);
}

test.each<[line: string, cause?: () => unknown]>([
  ["collections export prices"],
  ["collections export prices --json"],
  ["collections watch prices"],
  ["functions call count"],
  ["event-logs read orders"],
  ["events --old"],
  ["peers ls --watch"],
  ["peers watch"],
  ["topics sub chat", () => node.topics.publish(defineTopic("chat"), "lobby", 1)],
])("`%s` waits for a slow reader", async (line, cause) => {
  const onStalled = vi.fn();
  await mosaik(line, { onStalled, onErr: () => void cause?.(), until: /\n/ });
  expect(onStalled).toHaveBeenCalled();
});

/** Enough to fill the window of a consumer, which has 4 MiB, and the producer's queue. */
const flood = Array<string>(60).fill("x".repeat(100_000));

test("`streams sub --consume` prints every item of a burst", async () => {
  const lag = { policy: "wait", maxItems: 2 } as const;
  await using producer = node.streams.produce(defineStream<string>("trades"), { lag });
  const running = mosaik(`streams sub trades --consume -o value --limit ${flood.length}`, {});
  await producer.when.subscribed();
  for (const item of flood) await producer.send(item);
  expect((await running).out.match(/\n/g)?.length).toBe(flood.length);
});

test("`streams sub` leaves a producer offline, says so, and prints once a consumer has come", async () => {
  const Blocks = defineStream<number>("blocks");
  await using producer = node.streams.produce(Blocks);
  const onErr = vi.fn();
  const running = mosaik("streams sub blocks -o value --limit 1", { onErr });
  await expect
    .poll(() => onErr.mock.calls.join(), { timeout: 10_000 })
    .toMatch(/are offline.*--consume/);
  expect(producer.trySend(1)).toBe("offline");
  const shown = JSON.parse((await mosaik("streams show blocks --json", {})).out);
  expect(shown.subscriptions).toMatchObject([{ state: "passive" }]);
  const listed = JSON.parse((await mosaik("streams ls --json", {})).out);
  expect(listed.streams).toMatchObject([{ name: "blocks", consumers: 0 }]);
  await using _consumer = node.streams.consume(Blocks);
  await producer.send(2);
  expect((await running).out).toBe("2\n");
});

test("`streams sub -o value` reports on stderr that a producer has dropped items", async () => {
  const lag = { policy: "drop-oldest", maxItems: 2 } as const;
  await using producer = node.streams.produce(defineStream<string>("quotes"), { lag });
  const running = mosaik("streams sub quotes --consume -o value", { until: /last/ });
  await producer.when.subscribed();
  await Promise.all([...flood, "last"].map((item) => producer.send(item)));
  expect((await running).err).toMatch(/\d+ items missed/);
});

test("`streams sub` leaves to the lag policy what a pager does not take, and reports the gap", async () => {
  const lag = { policy: "drop-oldest", maxItems: 2 } as const;
  await using producer = node.streams.produce(defineStream<string>("ticks"), { lag });
  const onStalled = vi.fn(async () => {
    for (const item of [...flood, ...flood, "last"]) {
      await producer.send(item);
      await setImmediate(); // a command that went on reading would keep up with this pace
    }
  });
  const running = mosaik("streams sub ticks --consume", { onStalled, until: /last/ });
  await producer.when.subscribed();
  await producer.send("x".repeat(100_000));
  const lines = (await running).out.trim().split("\n");
  const counts: number[] = lines.map((line) => JSON.parse(line).gap ?? 1);
  expect(lines.length).toBeLessThan(flood.length);
  expect(counts.reduce((sum, count) => sum + count)).toBe(2 * flood.length + 2);
});
