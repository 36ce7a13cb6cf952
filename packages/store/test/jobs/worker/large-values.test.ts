import { expect, it } from "vitest";
import { z } from "zod";
import { queueLimits } from "../../../src/internal.ts";
import { defineQueue } from "../../../src/jobs/index.ts";
import { defineEventLog } from "../../../src/replay/event-log/index.ts";
import { inCluster } from "../../cluster.ts";
import { hang } from "../setup.ts";

const Texts = defineQueue("texts", { schema: z.string() });
const large = "x".repeat(queueLimits.mailedValueBytes);

it("the large value of a running job is stored once", { tags: "slow" }, () =>
  inCluster(async (cluster) => {
    await cluster.dataNodes(1);
    const node = await cluster.client();
    const texts = await node.open(Texts);
    await texts.add(large);
    const worker = texts.work(hang);
    await cluster.until(() => worker.running === 1);
    const stored = (await node.data.list()).find(({ name }) => name === "texts");
    expect(stored?.bytes).toBeLessThan(1.1 * large.length);
  }),
);

it(
  "jobs start in their order and with their values, however large those are",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      await cluster.dataNodes(1);
      const texts = await (await cluster.client()).open(Texts);
      const values = ["a", `${large}b`, "c", `${large}d`, `${large}e`, "f"];
      await texts.addMany(values.map((value) => ({ value })));
      const seen: number[] = [];
      texts.work((value) => void seen.push(values.indexOf(value)), { concurrency: 6 });
      await cluster.until(() => seen.length === 6);
      expect(seen).toEqual([0, 1, 2, 3, 4, 5]);
    }),
);

it(
  "a job that is removed before its worker has read the value does not start, and frees its slot",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const [server = expect.unreachable()] = await cluster.dataNodes(1);
      const own = await server.open(Texts);
      const seen: number[] = [];
      const worker = (await (await cluster.client()).open(Texts)).work(
        (value) => void seen.push(value.length),
      );
      const events = worker.events();
      await own.waitFor(await own.add("first"));
      cluster.memory.change({ latencyMs: [100, 100] });
      await own.add(large, { id: "large" });
      expect(await own.get("large")).toMatchObject({ state: "running" });
      await own.removeMany(["large"]);
      await cluster.within(2_000, own.waitFor(await own.add("next")));
      expect(seen).toEqual(["first".length, "next".length]);
      await worker.close();
      for await (const { kind } of events) expect(["started", "completed"]).toContain(kind);
    }),
);

it("the cancellation of a job does not overtake its delivery, which waits behind a large value", () =>
  inCluster(async (cluster) => {
    const [server = expect.unreachable()] = await cluster.dataNodes(1);
    const own = await server.open(Texts);
    const seen: number[] = [];
    const texts = await (await cluster.client()).open(Texts);
    texts.work((value) => void seen.push(value.length), { concurrency: 2 });
    await own.waitFor(await own.add("first"));
    cluster.memory.change({ latencyMs: [100, 100] });
    const job = await own.add(large);
    await own.cancelMany([(await own.add("cancelled")).id]);
    await own.waitFor(job);
    expect(seen).toEqual(["first".length, large.length]);
  }));

it("the cancellation of a running job does not wait for the large value of another", () =>
  inCluster(async (cluster) => {
    const [server = expect.unreachable()] = await cluster.dataNodes(1);
    const own = await server.open(Texts);
    const seen: string[] = [];
    const texts = await (await cluster.client()).open(Texts);
    const handler = (value: string, { signal }: { signal: AbortSignal }) => {
      seen.push(value === large ? "large" : value);
      signal.addEventListener("abort", () => seen.push("aborted"));
      return value === large ? undefined : hang();
    };
    texts.work(handler, { concurrency: 2 });
    const first = await own.add("first");
    await cluster.until(() => seen.length === 1);
    cluster.memory.change({ latencyMs: [100, 100] });
    await own.add(large);
    await own.cancelMany([first.id]);
    await cluster.sleep(150);
    expect(seen).toEqual(["first", "aborted"]);
  }));

it("the large value of a running event is not copied into the mailbox too", () =>
  inCluster(async (cluster) => {
    await cluster.dataNodes(1);
    const node = await cluster.client();
    const log = await node.open(defineEventLog("log", { schema: z.string() }));
    const seen: string[] = [];
    log.work("g", (value) => {
      seen.push(value);
      return hang();
    });
    await log.append(large);
    await cluster.until(() => seen.length === 1);
    expect(seen[0] === large).toBe(true);
    const stored = (await node.data.list()).find(({ name }) => name === "log#g");
    expect(stored?.bytes).toBeLessThan(1.1 * large.length);
  }));
