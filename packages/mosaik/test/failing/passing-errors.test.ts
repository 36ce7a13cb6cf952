// A retry avoids a worker only after that worker has failed three times in a row.
import { describe, expect, test } from "vitest";
import type { TestNode } from "../../src/testing.ts";
import { type Handler, hourMs, kinds, refuse, refuseBad, start, twice } from "./retry-scene.ts";

/** Throws the first time that it gets each job. */
function refuseOnce(): (job: string) => void {
  const seen = new Set<string>();
  return (job) => {
    if (seen.has(job)) return;
    seen.add(job);
    refuse();
  };
}

describe.each(kinds)("one passing error of a $kind", ({ wrap }) => {
  test("leaves time for work that needs most of its deadline", { tags: "slow" }, async () => {
    await using scene = await start(1, twice);
    await scene.addBusyWorker(hourMs);
    const lookUp = wrap(refuseOnce());
    await scene.addWorker(async (job, run, node) => {
      await lookUp(job, run, node);
      await node.sleep(4_000);
    });
    await scene.queue.add("mail", { totalTimeoutMs: 6_000 });
    await scene.pass(6);
    expect(await scene.queue.counts()).toMatchObject({ completed: 1 });
  });

  test("does not let a long job take the worker of an urgent job", { tags: "slow" }, async () => {
    await using scene = await start(1, twice);
    await scene.addBusyWorker(hourMs);
    const send = wrap(refuseOnce());
    await scene.addWorker((job, run, node) =>
      job === "long" ? node.sleep(hourMs, run.signal) : send(job, run, node),
    );
    await scene.queue.add("mail", { priority: 1, totalTimeoutMs: 6_000 });
    await scene.pass(2);
    await scene.add(1, "long");
    await scene.pass(4);
    expect(await scene.queue.counts()).toMatchObject({ completed: 1 });
  });

  test("delays each job of a key only by its backoff", { tags: "slow" }, async () => {
    await using scene = await start(1, twice);
    await scene.addBusyWorker(hourMs);
    await scene.addWorker(wrap(refuseOnce()));
    await scene.queue.addMany(["a", "b", "c"].map((value) => ({ value, key: "ann" })));
    await scene.pass(4);
    expect(await scene.queue.counts()).toMatchObject({ completed: 3 });
  });

  test("does not make the last attempt wait for a broken worker", { tags: "slow" }, async () => {
    await using scene = await start(1, twice);
    await scene.addWorker((_job, _run, node) => node.sleep(2_000).then(refuse));
    await scene.queue.add("long", { retry: { attempts: 1 } });
    await scene.addWorker(wrap(refuseOnce()));
    await scene.add(1, "mail");
    await scene.pass(5);
    expect(await scene.queue.counts()).toMatchObject({ completed: 1 });
  });

  test("does not make the last attempt the trial of an open circuit", {
    tags: "slow",
  }, async () => {
    await using scene = await start(1, twice);
    const broken = await scene.addWorker(refuse);
    for (let failures = 0; failures < 16; failures += 2) await scene.failTwice();
    await scene.addWorker(wrap(refuseOnce()));
    await scene.pass(0.5);
    await scene.add(1, "mail");
    await scene.pass(2);
    expect(broken.runs).toEqual([]);
    expect(await scene.queue.counts()).toMatchObject({ completed: 1 });
  });
});

test("one passing error of a step leaves its handler with its temporary file", {
  tags: "slow",
}, async () => {
  await using scene = await start(1);
  const nodesWithFile = new Set<TestNode>();
  const upload = refuseOnce();
  const handler: Handler = async (job, run, node) => {
    try {
      await run.step("download", () => void nodesWithFile.add(node));
      await run.step("upload", () => (nodesWithFile.has(node) ? upload(job) : refuse()));
    } finally {
      nodesWithFile.delete(node);
    }
  };
  await scene.addWorker(handler);
  await scene.addWorker(handler);
  await scene.add(1, "video");
  await scene.pass(2);
  expect(await scene.queue.counts()).toMatchObject({ completed: 1 });
});

test("a success lets a worker's count of failures start again, so the next retry stays with it", async () => {
  await using scene = await start(1, { retry: { attempts: 2, backoffMs: 100 } });
  await scene.addBusyWorker(hourMs);
  const { runs } = await scene.addFailingWorker((job) => job === "good" || refuse());
  await scene.add(1, "good");
  await scene.pass(0.1);
  await scene.add(1, "bad");
  await scene.pass(0.5);
  expect(runs).toEqual(["good", "bad", "bad"]);
});

describe.each(kinds)("the last attempt of a $kind", ({ wrap }) => {
  test.each([
    { does: "stays after two failures of its own", jobs: ["bad"], attempts: 3, waiting: 0 },
    { does: "waits after three failures of its own", jobs: ["bad"], attempts: 4, waiting: 1 },
    {
      does: "waits if its job is the third to fail",
      jobs: ["bad", "bad", "bad"],
      attempts: 2,
      waiting: 1,
    },
    {
      does: "stays if a success lies between the failures",
      jobs: ["bad", "bad", "good", "bad", "bad"],
      attempts: 2,
      waiting: 0,
    },
  ])("$does", { tags: "slow" }, async ({ jobs, attempts, waiting }) => {
    await using scene = await start(1, { retry: { attempts, backoffMs: 300 } });
    await scene.addBusyWorker(hourMs);
    await scene.addWorker(wrap(refuseBad));
    await scene.queue.addMany(jobs.map((value) => ({ value })));
    await scene.pass(3);
    const failed = jobs.filter((job) => job === "bad").length - waiting;
    expect(await scene.queue.counts()).toMatchObject({ waiting, failed });
  });
});
