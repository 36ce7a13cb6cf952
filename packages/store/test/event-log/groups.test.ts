import { PermanentError } from "@mosaik/primitives";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { requestTimeoutMs } from "../../src/config.ts";
import { call } from "../../src/engine/operation.ts";
import { defineMap } from "../../src/index.ts";
import { setQueueMode } from "../../src/jobs/queue/operations/transitions/managing.ts";
import { groupRef } from "../../src/replay/event-log/group-names.ts";
import type { EventGap, EventRun } from "../../src/replay/event-log/index.ts";
import { collect, hang } from "../jobs/setup.ts";
import { append, numbers, range, untilDone, withLog } from "./setup.ts";

const sorted = (values: number[]) => values.toSorted((a, b) => a - b);

describe("a consumer group", () => {
  it(
    "gives each event to one of its workers, and keeps nothing of it afterwards",
    { tags: "slow" },
    () =>
      withLog({}, async (log, cluster, node) => {
        await append(log, range(0, 1_500));
        const seen: [number[], number[], number[]] = [[], [], []];
        log.work("g", (value) => seen[0].push(value));
        log.work("g", (value) => seen[1].push(value));
        log.work("other", (value) => seen[2].push(value));
        await append(log, range(1_500, 3_000));
        await untilDone(log, cluster);
        await untilDone(log, cluster, "other");
        expect(sorted([...seen[0], ...seen[1]])).toEqual(range(0, 3_000));
        expect(Math.min(seen[0].length, seen[1].length)).toBeGreaterThan(500);
        expect(seen[2]).toEqual(range(0, 3_000));
        const group = (await node.data.list()).find(({ name }) => name === "events#g");
        expect(group?.bytes).toBeLessThan(1_000);
      }),
  );

  it(
    "handles the events of a key in order, whoever has appended them and however they fail",
    { tags: "slow" },
    () =>
      withLog({}, async (log, cluster) => {
        const other = await (await cluster.client()).open(numbers());
        for (const value of range(0, 120))
          await (value % 2 ? log : other).append(value, { key: `${value % 7}` });
        const running = new Set<string | undefined>();
        const done: number[] = [];
        for (const member of [log, other]) {
          member.work(
            "g",
            async (value, { key, attempt }) => {
              expect(running.has(key)).toBe(false);
              running.add(key);
              await cluster.sleep(value % 5);
              running.delete(key);
              if (value % 11 === 0 && attempt < 3) throw new Error("not yet");
              done.push(value);
            },
            { concurrency: 8, retry: { attempts: 3 } },
          );
        }
        await untilDone(log, cluster);
        const byKey = (values: number[]) => Object.groupBy(values, (value) => value % 7);
        expect(byKey(done)).toEqual(byKey(range(0, 120)));
      }),
  );

  it(
    "repeats nothing after a restart, although an early event keeps failing",
    { tags: "slow" },
    () =>
      withLog({}, async (log, cluster, _node, server) => {
        const done: number[] = [];
        log.work("g", (value) =>
          value === 0 ? Promise.reject(new Error("no")) : done.push(value),
        );
        await append(log, range(0, 500));
        await cluster.sleep(5_000);
        await server.close();
        await cluster.restart(server);
        await log.append(500);
        await cluster.sleep(20_000);
        expect(done).toEqual(range(1, 501));
        expect(await log.consumerGroup("g").status()).toMatchObject({
          lag: 1,
          pending: 1,
          nextOffset: 501,
        });
      }),
  );

  it(
    "makes a dead letter of an event that crashes its workers, and of no other",
    { tags: "slow" },
    () =>
      withLog({}, async (log, cluster) => {
        await append(log, range(0, 400));
        const done = new Set<number>();
        let crashes = 0;
        while ((await log.consumerGroup("g").status())?.lag !== 0) {
          const node = await cluster.client();
          const before = crashes;
          (await node.open(numbers())).work("g", (value) => {
            if (value !== 300) return done.add(value);
            crashes++;
            cluster.kill(node);
            return hang();
          });
          await cluster.until(() => crashes > before || done.size === 399, 60_000);
          await cluster.sleep(20_000);
        }
        expect([crashes, done.size]).toEqual([5, 399]);
        expect(await collect(log.consumerGroup("g").deadLetters())).toMatchObject([
          { offset: 300, value: 300, attempts: 5 },
        ]);
      }),
  );

  it(
    "runs a retried dead letter only after the running event of its key, and can discard one",
    { tags: "slow" },
    () =>
      withLog({ retain: { forMs: 5_000 } }, async (log, cluster) => {
        const trace: string[] = [];
        const handler = async (value: number, { attempt }: { attempt: number }) => {
          if (value < 2 && attempt === 1) throw new PermanentError("no");
          trace.push(`start ${value}`);
          await cluster.sleep(1_000);
          trace.push(`end ${value}`);
        };
        log.work("g", handler, { concurrency: 2 });
        await append(log, [0, 1], () => "k");
        await cluster.sleep(10_000); // the log no longer has them
        await log.append(2, { key: "k" });
        const group = log.consumerGroup("g");
        expect([await group.retry([0]), await group.discard([1, 99])]).toEqual([1, [1]]);
        await untilDone(log, cluster);
        expect(trace).toEqual(["start 2", "end 2", "start 0", "end 0"]);
        expect((await group.status())?.deadLetters).toBe(0);
      }),
  );

  it("declines what it cannot read, and goes on with the other keys", () =>
    withLog({}, async (log, cluster, node) => {
      const old = await node.open(numbers({ schema: z.number().max(99) }));
      const seen: string[] = [];
      old.work("g", (value) => seen.push(`old ${value}`));
      await append(log, [100, 2, 3], (value) => `${value % 2}`);
      await cluster.sleep(5_000);
      expect(seen).toEqual(["old 3"]);
      log.work("g", (value, run) => value === 100 && seen.push(`attempt ${run.attempt}`));
      await untilDone(log, cluster);
      expect(seen.slice(0, 2)).toEqual(["old 3", "attempt 1"]);
    }));

  it("gives back the events that wait behind a handler which hangs", { tags: "slow" }, () =>
    withLog({}, async (log, cluster) => {
      const seen: number[] = [];
      const handler = (value: number, { attempt }: { attempt: number }) =>
        value === 1_000 ? hang() : seen.push(attempt);
      log.work("g", handler);
      await append(log, range(0, 1_200));
      await cluster.sleep(1_000);
      log.work("g", handler);
      await cluster.sleep(1_000);
      expect(seen).toEqual(Array(1_199).fill(1));
    }),
  );

  it(
    "repeats no event and uses up no attempt when its workers are replaced",
    { tags: "slow" },
    () =>
      withLog({}, async (log, cluster) => {
        await append(log, range(0, 2_000), (value) => `${value % 300}`);
        const seen: number[] = [];
        while (seen.length < 2_000) {
          const worker = log.work("g", (value, run) => {
            seen.push(run.attempt === 1 ? value : -1);
            if (seen.length % 500 === 0) void worker.close();
          });
          await collect(worker.events());
        }
        await untilDone(log, cluster);
        expect(sorted(seen)).toEqual(range(0, 2_000));
      }),
  );
});

describe("acknowledging in a transaction", () => {
  const Sums = defineMap("sums", { schema: z.number() });

  it(
    "takes effect once, even if the worker dies or throws after the commit",
    { tags: "slow" },
    () =>
      withLog({}, async (log, cluster, node) => {
        await append(log, [1, 10, 100]);
        for (const member of [await cluster.client(), await cluster.client()]) {
          (await member.open(numbers())).work("g", async (value, run) => {
            await run.acknowledge((tx) => tx.open(Sums).increment("all", value));
            if (value === 1) await run.acknowledge((tx) => tx.open(Sums).increment("all", value));
            if (value === 10) cluster.kill(member);
          });
        }
        await untilDone(log, cluster);
        expect(await (await node.open(Sums)).get("all")).toBe(111);
        expect((await log.consumerGroup("g").status())?.deadLetters).toBe(0);
      }),
  );

  it("is waited for if the handler does not await it, and fails the attempt if it fails", () =>
    withLog({}, async (log, cluster, node) => {
      log.work("g", async (value, run) => {
        void run.acknowledge((tx) => {
          if (value > 1 && run.attempt === 1) throw new Error("not yet");
          return tx.open(Sums).increment("all", value);
        });
        // This one fails long before its handler returns.
        if (value === 100) await cluster.sleep(100);
      });
      await append(log, [1, 10, 100]);
      await untilDone(log, cluster);
      expect(await (await node.open(Sums)).get("all")).toBe(111);
    }));

  it("is refused once the handler has returned", () =>
    withLog({}, async (log, cluster) => {
      const runs: EventRun[] = [];
      log.work("g", (_, run) => runs.push(run));
      await log.append(1);
      await untilDone(log, cluster);
      await expect(runs[0]?.acknowledge(() => {})).rejects.toThrow("after its handler had ended");
    }));

  it("writes nothing for a run that has lost its event", { tags: "slow" }, () =>
    withLog({}, async (log, cluster, node) => {
      const stale = await cluster.client();
      (await stale.open(numbers())).work("g", (value, run) =>
        run.acknowledge(async (tx) => {
          await tx.open(Sums).set("stale", value);
          if (run.attempt === 1) cluster.pause(stale);
        }),
      );
      await log.append(1);
      await cluster.sleep(1_000);
      log.work("g", () => {});
      await untilDone(log, cluster);
      cluster.resume(stale);
      await cluster.sleep(5_000);
      expect(await (await node.open(Sums)).get("stale")).toBeUndefined();
    }),
  );
});

describe("a group that the retention overtakes", () => {
  const retain = { forMs: 5_000 };

  it("is told what it has missed, or gets a dead letter for it", () =>
    withLog({ retain }, async (log, cluster) => {
      const workers = ["g", "careless"].map((name) => log.work(name, () => {}));
      await append(log, [0, 1]);
      await cluster.sleep(1_000);
      for (const worker of workers) await worker.close();
      await append(log, [2, 3, 4]);
      await cluster.sleep(10_000);
      await log.append(5);
      expect(await log.consumerGroup("g").status()).toMatchObject({ missed: 3, lag: 2 });
      const seen: (number | EventGap)[] = [];
      log.work("g", (value) => seen.push(value), { onGap: (gap) => seen.push(gap) });
      log.work("careless", () => {});
      await cluster.sleep(1_000);
      expect(seen).toEqual([{ from: 2, to: 5 }, 5]);
      expect(await collect(log.consumerGroup("careless").deadLetters())).toMatchObject([
        { offset: 2, gap: { from: 2, to: 5 }, error: expect.stringContaining("offset 2 to 4") },
      ]);
    }));

  it("handles events between its gaps, however slow it is", { tags: "slow" }, () =>
    withLog({ retain: { bytes: 1_000 } }, async (log, cluster) => {
      const seen: string[] = [];
      const note = (what: string) => () => cluster.sleep(100).then(() => seen.push(what));
      log.work("g", note("event"), { onGap: note("gap") });
      for (const value of range(0, 400)) await log.append(value);
      expect(seen.join()).toContain("gap,event,gap,event");
    }),
  );

  it("keeps an event that was running when the log lost it", () =>
    withLog({ retain }, async (log, cluster) => {
      const seen: number[] = [];
      log.work("g", async (value, { attempt }) => {
        if (attempt > 1) return void seen.push(value);
        await cluster.sleep(10_000);
        throw new Error("too late");
      });
      await log.append(7);
      await untilDone(log, cluster);
      expect(seen).toEqual([7]);
    }));
});

describe("managing a group", () => {
  it("starts a new group at the latest event, from the moment of the call", () =>
    withLog({}, async (log, cluster) => {
      await log.append(0);
      const seen: number[] = [];
      log.work("g", (value) => seen.push(value), { start: "latest" });
      await log.append(1);
      await untilDone(log, cluster);
      expect(seen).toEqual([1]);
    }));

  it("starts it before the next append of its node, even if the first try times out", () =>
    withLog({}, async (log, cluster, _node, server) => {
      await log.append(0);
      cluster.kill(server);
      await cluster.sleep(5_000);
      const seen: number[] = [];
      log.work("g", (value) => seen.push(value), { start: "latest" });
      await cluster.sleep(requestTimeoutMs + 1_000);
      const appending = log.append(1);
      await cluster.restart(server);
      await appending;
      await untilDone(log, cluster);
      expect(seen).toEqual([1]);
    }));

  it("moves it under its running workers, and keeps the dead letters before the position", () =>
    withLog({}, async (log, cluster) => {
      const seen: number[] = [];
      log.work("g", (value) => {
        if (value === 0) throw new PermanentError("no");
        seen.push(value);
      });
      await append(log, range(0, 4));
      await untilDone(log, cluster);
      const group = log.consumerGroup("g");
      await expect(log.consumerGroup("typo").seek("first")).rejects.toMatchObject({
        code: "NOT_FOUND",
      });
      expect(await group.seek({ offset: 2 })).toEqual({ from: 4, to: 2, discarded: 0 });
      await untilDone(log, cluster);
      expect(seen).toEqual([1, 2, 3, 2, 3]);
      expect((await log.status()).groups).toMatchObject([
        { name: "g", workers: 1, deadLetters: 1 },
      ]);
    }));

  it(
    "carries the pending events before the position over a move back, and repeats the others in order",
    { tags: "slow" },
    () =>
      withLog({}, async (log, cluster) => {
        const seen: number[] = [];
        let isDown = true;
        log.work("g", (value) => {
          if (value === 3 && isDown) throw new Error("the bank is down");
          if (value % 2 === 1) seen.push(value);
        });
        // More events wait for the key of the failing event than one write can remove.
        await append(log, range(0, 700), (value) => `${value % 2}`);
        const group = log.consumerGroup("g");
        while ((await group.status())?.lag !== 349) await cluster.sleep(100);
        expect(await group.seek({ offset: 15 })).toEqual({ from: 700, to: 15, discarded: 0 });
        isDown = false;
        await untilDone(log, cluster);
        expect(seen).toEqual(range(0, 350).map((half) => 2 * half + 1));
      }),
  );

  it(
    "keeps the events that only the group still has, and handles its later dead letters again",
    { tags: "slow" },
    () =>
      withLog({ retain: { forMs: 5_000 } }, async (log, cluster) => {
        const seen: (number | EventGap)[] = [];
        let isDown = true;
        const handler = (value: number) => {
          if (!isDown) return void seen.push(value);
          if (value === 0) throw new Error("the bank is down");
          if (value === 2) throw new PermanentError("no");
        };
        log.work("g", handler, { onGap: (gap) => seen.push(gap) });
        await append(log, [0, 1]);
        await cluster.sleep(10_000);
        await log.append(2);
        await cluster.sleep(100);
        isDown = false;
        await log.consumerGroup("g").seek({ offset: 0 });
        await untilDone(log, cluster);
        expect(seen).toEqual([{ from: 1, to: 2 }, 2, 0]);
        expect((await log.consumerGroup("g").status())?.deadLetters).toBe(0);
      }),
  );

  it(
    "keeps the pending events and dead letters of a move back, if the retention comes before the group",
    { tags: "slow" },
    () =>
      withLog({ retain: { forMs: 60_000 } }, async (log, cluster) => {
        const worker = log.work("g", (value) => {
          if (value === 1) throw new PermanentError("no");
          if (value > 2) throw new Error("the bank is down");
        });
        // More events wait for the key of the failing event than one write can copy.
        await append(log, range(0, 300), () => "k");
        await cluster.sleep(30_000);
        await worker.close();
        expect(await log.consumerGroup("g").seek("first")).toEqual({
          from: 300,
          to: 0,
          discarded: 0,
        });
        await cluster.sleep(60_000);
        expect((await log.status()).firstOffset).toBe(300);
        const [seen, gaps]: [number[], EventGap[]] = [[], []];
        log.work("g", (value) => seen.push(value), { onGap: (gap) => gaps.push(gap) });
        await untilDone(log, cluster);
        expect(seen).toEqual([1, ...range(3, 300)]);
        expect(gaps).toEqual([
          { from: 0, to: 1 },
          { from: 2, to: 3 },
        ]);
      }),
  );

  it("keeps the pending events of a move back, if a retention is configured afterwards", () =>
    withLog({}, async (log, cluster) => {
      const worker = log.work("g", (value) => {
        if (value > 0) throw new Error("the bank is down");
      });
      await append(log, [0, 1, 2]);
      await cluster.sleep(500);
      await worker.close();
      await log.consumerGroup("g").seek("first");
      await log.configure({ retain: { forMs: 1 } });
      await cluster.sleep(5_000);
      expect((await log.status()).firstOffset).toBe(3);
      const [seen, gaps]: [number[], EventGap[]] = [[], []];
      log.work("g", (value) => seen.push(value), { onGap: (gap) => gaps.push(gap) });
      await untilDone(log, cluster);
      expect([seen, gaps]).toEqual([[1, 2], [{ from: 0, to: 1 }]]);
    }));

  it("keeps nothing of a move back once it has handled the events again", { tags: "slow" }, () =>
    withLog({}, async (log, cluster, node) => {
      const failing = log.work("g", () => Promise.reject(new PermanentError("refused")));
      await append(log, range(0, 40));
      while ((await log.consumerGroup("g").status())?.deadLetters !== 40) await cluster.sleep(50);
      await failing.close();
      await log.consumerGroup("g").seek("first");
      log.work("g", () => {});
      await untilDone(log, cluster);
      const group = (await node.data.list()).find(({ name }) => name === "events#g");
      expect(group?.bytes).toBeLessThan(600);
    }),
  );

  it("says what skipping forward and deleting discard", { tags: "slow" }, () =>
    withLog({}, async (log, cluster) => {
      const worker = log.work("g", (value) => {
        throw value === 0 ? new PermanentError("no") : new Error("not yet");
      });
      await append(log, [0, 1, 2]);
      await cluster.sleep(500);
      await worker.close();
      await append(log, [3, 4, 5]);
      const group = log.consumerGroup("g");
      expect(await group.seek({ offset: 5 })).toEqual({ from: 3, to: 5, discarded: 4 });
      expect(await group.delete()).toMatchObject({ lag: 1, pending: 0, deadLetters: 1 });
    }),
  );

  it("replays a key only when its aborted handler has returned", { tags: "slow" }, () =>
    withLog({}, async (log, cluster) => {
      const writes: number[] = [];
      let slowWrite: Promise<void> | undefined;
      const handler = async (value: number) => {
        if (value === 1 && slowWrite === undefined) {
          slowWrite = cluster.sleep(8_000);
          await slowWrite;
        }
        writes.push(value);
      };
      log.work("g", handler, { concurrency: 4 });
      await append(log, [0, 1, 2], () => "order");
      await cluster.until(() => slowWrite !== undefined);
      await log.consumerGroup("g").seek("first");
      await untilDone(log, cluster);
      expect(writes).toEqual([0, 1, 0, 1, 2]);
    }),
  );

  it("keeps a pause across a move, and discards an event whose handler hangs", () =>
    withLog({}, async (log, cluster, node) => {
      const signals: AbortSignal[] = [];
      log.work("g", (_, { signal }) => signals.push(signal) && hang(), { concurrency: 2 });
      await log.append(0);
      await cluster.until(() => signals.length > 0);
      expect(await log.consumerGroup("g").discard([0])).toEqual([0]);
      await cluster.until(() => signals[0]?.aborted === true);
      await node.data.client.run(call(groupRef(numbers(), "g"), setQueueMode, "paused"));
      await log.consumerGroup("g").seek("first");
      await cluster.sleep(5_000);
      expect(signals).toHaveLength(1);
    }));

  it("deletes it only without workers, and together with its log", { tags: "slow" }, () =>
    withLog({}, async (log, cluster, node) => {
      const workers = ["g", "other"].map((name) => log.work(name, () => {}));
      await cluster.sleep(500);
      await expect(log.consumerGroup("g").delete()).rejects.toThrow("close them first");
      await expect(node.data.drop("events")).rejects.toThrow("close them first");
      for (const worker of workers) await worker.close();
      expect([
        await log.consumerGroup("g").delete(),
        await log.consumerGroup("g").delete(),
      ]).toMatchObject([{ name: "g", lag: 0 }, undefined]);
      expect((await log.status()).groups.map(({ name }) => name)).toEqual(["other"]);
      await node.data.drop("events");
      expect(await node.data.list()).toEqual([]);
    }),
  );
});
