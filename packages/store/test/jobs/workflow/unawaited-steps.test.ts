import { isIgnoredRejection } from "@mosaik/primitives/internal";
import { beforeEach, describe, expect, it } from "vitest";
import type { JobRun, Step } from "../../../src/jobs/index.ts";
import { numbers, withQueue } from "../setup.ts";
import { Approval, failOnce, refuse, timeline } from "./handlers.ts";

const items = ["tea", "mug", "pot"];

// Vitest would also report the rejections that a real process ignores, unless there is another listener.
beforeEach(() => {
  const fatal: unknown[] = [];
  const onUnhandled = (error: unknown) => isIgnoredRejection(error) || fatal.push(error);
  process.on("unhandledRejection", onUnhandled);
  return () => {
    process.off("unhandledRejection", onUnhandled);
    expect(fatal).toEqual([]);
  };
});

describe("a job whose handler has not awaited a function with steps", () => {
  it.each<[string, (step: Step) => unknown, boolean, string]>([
    ["has not begun", () => {}, true, "ship:tea"],
    ["waits for its next attempt", failOnce, false, "charge:mug"],
    ["fails for good", refuse, false, "charge:mug"],
  ])("becomes a dead letter that a retry continues, if a step %s", (_, chargeMug, ships, lost) =>
    withQueue({}, async (queue) => {
      let isFixed = false;
      let refunds = 0;
      queue.work(
        async (_, run) => {
          await run.step("reserve", () => {}, { compensate: () => refunds++ });
          const handle = async (item: string) => {
            await run.step(`charge:${item}`, item === "mug" && !isFixed ? chargeMug : () => {});
            if (ships) await run.step(`ship:${item}`, () => {});
          };
          if (isFixed) await Promise.all(items.map(handle));
          else items.forEach(handle);
        },
        { steps: ["reserve", "charge:*", "ship:*"] },
      );
      const job = await queue.add(1);
      await expect(queue.waitFor(job)).rejects.toThrow(new RegExp(`"${lost}".*Promise.all`));
      isFixed = true;
      await queue.retry(job.id);
      await queue.waitFor(job.id);
      const steps = await timeline(queue, job.id);
      expect(steps.filter((step) => step.endsWith("completed"))).toHaveLength(ships ? 7 : 4);
      expect(refunds).toBe(0);
    }),
  );

  it.each<[string, (run: JobRun<string>) => Promise<unknown>, string]>([
    [
      "wraps the error",
      (run) => run.step("a", failOnce).catch((cause) => Promise.reject(new Error("no", { cause }))),
      'step "a"',
    ],
    [
      "falls back to another step",
      (run) => run.step("a", failOnce).catch(() => run.step("b", () => {})),
      'step "b"',
    ],
    [
      "goes on with a child",
      (run) => run.step("a", () => {}).then(() => run.startChild("b", numbers(), 0)),
      'child "b"',
    ],
  ])("becomes a dead letter if that function %s", (_, forgotten, lost) =>
    withQueue({}, async (queue) => {
      queue.work((_, run) => void forgotten(run), { steps: ["*"] });
      await expect(queue.waitFor(await queue.add(1))).rejects.toThrow(lost);
    }),
  );

  it("completes if all those steps finish, also when it is replayed", { tags: "slow" }, () =>
    withQueue({}, async (queue) => {
      let runs = 0;
      queue.work(
        (isParent, run) => {
          if (!isParent) return;
          items.forEach(async (item) => {
            await run.step(item, () => {});
          });
          if (++runs === 1) throw new Error("planned");
          void (async () => await run.startChild("child", numbers(), 0, { id: "child" }))();
        },
        { steps: ["*"] },
      );
      await queue.waitFor(await queue.add(1));
      await queue.waitFor("child");
      expect(runs).toBe(2);
    }),
  );

  it(
    "is left to the next worker if its own worker closes before the steps begin",
    { tags: "slow" },
    () =>
      withQueue({}, async (queue, cluster) => {
        const begun = Promise.withResolvers<void>();
        const handler = async (_: number, run: JobRun<string>) => {
          begun.resolve();
          await cluster.sleep(100);
          items.forEach(async (item) => {
            await run.step(item, () => {});
          });
        };
        const first = queue.work(handler, { steps: ["*"] });
        const job = await queue.add(1);
        await begun.promise;
        await first.close();
        queue.work(handler, { steps: ["*"] });
        await queue.waitFor(job);
        expect(await timeline(queue, job.id)).toEqual(items.map((item) => `${item} completed`));
      }),
  );
});

describe.each([false, true])(
  "with replayEveryStep: %s, a job completes despite",
  (replayEveryStep) => {
    type Pause = (ms: number) => Promise<unknown>;
    const down = (pause: Pause) => () => pause(2_000).then(() => Promise.reject(new Error("503")));
    const twoSteps = async (run: JobRun<"a" | "b">, pause: Pause) => {
      await run.step("a", () => pause(1_000));
      await run.step("b", () => pause(1_000));
    };

    it.each<[string, (run: JobRun<string>, pause: Pause) => unknown]>([
      [
        "a timeout around a step that then fails",
        (run, pause) => Promise.race([run.step("a", down(pause)), pause(500)]),
      ],
      [
        "a timeout around two steps",
        (run, pause) => Promise.race([twoSteps(run, pause), pause(500)]),
      ],
      [
        "a cached value that beats a step",
        (run, pause) => Promise.race([run.step("a", down(pause)), "cached"]),
      ],
      [
        "the loser of Promise.any",
        (run, pause) => Promise.any([run.step("a", down(pause)), run.step("b", () => 1)]),
      ],
      [
        "a function whose errors are caught",
        (run, pause) => void twoSteps(run, pause).catch(() => {}),
      ],
      [
        "a loop that catches every error",
        (run) => {
          void (async () => {
            for (let round = 0; round < 100; round++)
              await run.step(`${round}`, () => {}).catch(() => {});
          })();
        },
      ],
      [
        "a wait for a signal in the background",
        (run) => {
          void run.step("a", () => {}).then(() => run.waitForSignal(Approval));
        },
      ],
      [
        "reminders in the background",
        async (run, pause) => {
          void (async () => {
            for (let round = 0; ; round++) {
              await run.sleep(`pause:${round}`, 1_000);
              await run.step(`remind:${round}`, () => pause(900));
            }
          })();
          await run.step("a", () => pause(5_000));
        },
      ],
    ])("%s", (_, handler) =>
      withQueue({}, async (queue, cluster) => {
        const pause = (ms: number) => cluster.sleep(ms);
        queue.work(
          async (_, run) => {
            await handler(run, pause);
            return "done";
          },
          { steps: ["*"], replayEveryStep },
        );
        expect(await queue.waitFor(await queue.add(1))).toBe("done");
      }),
    );
  },
);
