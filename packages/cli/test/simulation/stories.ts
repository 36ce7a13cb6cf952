import { createOutbox } from "@mosaik/adapters/postgres";
import {
  defineEventLog,
  defineQueue,
  type JobHandler,
  type Node,
  PermanentError,
  type QueueOptions,
  RetryLaterError,
} from "mosaik";
import { z } from "zod";

export const minute = 60_000;
const day = 1_440 * minute;

/** What a story is played with. */
interface Stage {
  readonly node: Node;
  /** The name of the story, and of its queue, log or table. */
  readonly name: string;
  /** Resolves when the cause of all trouble is fixed. */
  readonly fixed: Promise<void>;
  /** Throws until then. */
  callProvider(): void;
  sleep(ms: number): Promise<void>;
}

/** A part of an application, and what the verdict must say about it. */
export interface Story {
  /** The problem, and the time that the guarantees allow for it. Without it, the story must raise no alarm. */
  readonly alarm?: { readonly title: string; readonly withinMs: number };
  play(stage: Stage): Promise<unknown>;
}

const hangs = (subject: string) => ({
  title: `${subject} waits for a handler that makes no progress`,
  withinMs: 6 * minute,
});
const fails = (subject: string) => ({ title: `${subject} keeps failing`, withinMs: 8 * minute });

export const stories: Readonly<Record<string, Story>> = {
  dead_relay: {
    alarm: { title: "A relay of the outbox mosaik.outbox cannot deliver", withinMs: 30_000 },
    async play({ node, fixed }) {
      const connect = () => Promise.reject(new Error("the password is wrong"));
      const relay = createOutbox(node).relay({ idleCount: 0, connect });
      void fixed.then(() => relay.close());
    },
  },
  hanging_job: {
    alarm: hangs("The queue hanging_job"),
    play: (stage) => work(stage, () => stage.fixed),
  },
  hanging_step: {
    alarm: hangs("The queue hanging_step"),
    play: (stage) =>
      work(stage, (_, run) => run.step("charge", () => stage.fixed), { steps: ["charge"] }),
  },
  hanging_key: {
    alarm: hangs("The queue hanging_key"),
    async play(stage) {
      const handle = (job: number) => (job === 0 ? stage.fixed : undefined);
      const queue = await work(stage, handle, { key: "ann", concurrency: 2 });
      for (let job = 1; job < 9; job++) await queue.add(job, { delayMs: job * minute });
    },
  },
  hanging_event: {
    alarm: hangs("The consumer group billing of hanging_event"),
    play: (stage) => consume(stage, () => stage.fixed),
  },
  failing_job: {
    alarm: fails("The queue failing_job"),
    play: (stage) => work(stage, stage.callProvider),
  },
  few_attempts: {
    alarm: fails("The queue few_attempts"),
    async play(stage) {
      const queue = await work(stage, stage.callProvider, { retry: { attempts: 2 } });
      void repeat(stage, minute, () => queue.add(0));
    },
  },
  hanging_through_deploys: {
    alarm: fails("The queue hanging_through_deploys"),
    async play(stage) {
      const queue = await stage.node.open(defineQueue(stage.name, { schema: z.number() }));
      await queue.add(0);
      let worker = queue.work(() => stage.fixed);
      void repeat(stage, minute, async () => {
        await worker.close({ timeoutMs: 0 });
        worker = queue.work(() => stage.fixed);
      });
    },
  },
  failing_step: {
    alarm: fails("The queue failing_step"),
    async play(stage) {
      const queue = await work(
        stage,
        async (_, run) => {
          await run.step("reserve", () => {});
          await run.step("charge", stage.callProvider);
          await run.sleep("trial", day);
        },
        { steps: ["reserve", "charge", "trial"] },
      );
      await queue.add(2, { delayMs: 4 * minute });
    },
  },
  failing_event: {
    alarm: fails("The consumer group billing of failing_event"),
    play: (stage) => consume(stage, stage.callProvider),
  },
  hanging_schedule: {
    alarm: {
      title: "The schedule hanging_schedule waits for a run that does not end",
      withinMs: 8 * minute,
    },
    play: (stage) => schedule(stage, () => stage.fixed),
  },
  failing_schedule: {
    alarm: fails("The schedule failing_schedule"),
    play: (stage) => schedule(stage, stage.callProvider),
  },
  no_worker: {
    alarm: { title: "The queue no_worker has jobs but no worker", withinMs: 6 * minute },
    async play({ node, name, fixed }) {
      const queue = await node.open(defineQueue(name, { schema: z.number() }));
      await queue.add(0);
      void fixed.then(() => queue.work(() => {}));
    },
  },

  slow_backlog: { play: (stage) => work(stage, () => stage.sleep(4 * minute), { jobs: 4 }) },
  slow_schedule: { play: (stage) => schedule(stage, () => stage.sleep(4 * minute)) },
  long_and_alone: { play: (stage) => work(stage, () => stage.fixed, { jobs: 1 }) },
  long_with_limit: { play: (stage) => work(stage, () => stage.fixed, { timeoutMs: day }) },
  long_step_with_limit: {
    play: (stage) =>
      work(stage, (_, run) => run.step("render", () => stage.fixed, { timeoutMs: day }), {
        steps: ["render"],
      }),
  },
  long_beside_others: {
    play: (stage) =>
      work(stage, (job) => (job === 0 ? stage.fixed : stage.sleep(2 * minute)), {
        jobs: 8,
        concurrency: 2,
      }),
  },
  long_with_progress: {
    play: (stage) =>
      work(
        stage,
        async (_, run) => {
          for (let part = 0; part < 4; part++) {
            await stage.sleep(3 * minute);
            if (part % 2 === 0) run.progress(part);
            else await run.step(`part ${part}`, () => {});
          }
        },
        { steps: ["part *"] },
      ),
  },
  paused: {
    async play(stage) {
      const queue = await work(stage, () => {}, { jobs: 0 });
      await queue.pause();
      await queue.add(0);
    },
  },
  paused_by_handler: {
    play: (stage) =>
      work(stage, () => {
        throw new RetryLaterError("too many requests", { delayMs: day, pauseQueue: true });
      }),
  },
  delayed: { play: (stage) => work(stage, () => {}, { delayMs: day }) },
  rate_limited: { play: (stage) => work(stage, () => {}, { rate: { jobs: 1, perMs: day } }) },
  behind_a_sleeper: {
    play: (stage) =>
      work(stage, (_, run) => run.sleep("trial", day), { key: "ann", steps: ["trial"] }),
  },
  polling_step: {
    play: (stage) =>
      work(
        stage,
        (_, run) =>
          run.step("poll", () => {
            throw new RetryLaterError("not ready", { delayMs: minute });
          }),
        { steps: ["poll"] },
      ),
  },
  one_bad_job: {
    async play(stage) {
      const queue = await work(stage, (job) => (job === 0 ? stage.callProvider() : undefined));
      for (let job = 1; job < 4; job++) await queue.add(job, { delayMs: 3 * job * minute });
    },
  },
  dead_letters: {
    play: (stage) =>
      work(
        stage,
        async () => {
          await stage.sleep(minute);
          throw new PermanentError("no such card");
        },
        { jobs: 10 },
      ),
  },
};

interface Work extends Pick<QueueOptions<number, void>, "timeoutMs" | "rate" | "retry"> {
  readonly jobs?: number;
  readonly concurrency?: number;
  readonly key?: string;
  readonly delayMs?: number;
  readonly steps?: readonly string[];
}

/** Adds jobs whose values count from 0, and starts a worker. */
async function work(
  { node, name }: Stage,
  handler: JobHandler<number, void, string>,
  { jobs = 2, concurrency, key, delayMs, steps, ...options }: Work = {},
) {
  const queue = await node.open(defineQueue(name, { schema: z.number(), ...options }));
  for (let job = 0; job < jobs; job++) await queue.add(job, { key, delayMs });
  queue.work(handler, { steps, concurrency });
  return queue;
}

/** Does something again and again, and a last time when the trouble is fixed. */
async function repeat(stage: Stage, everyMs: number, act: () => Promise<unknown>): Promise<void> {
  for (let isFixed = false; !isFixed; await act())
    isFixed = await Promise.race([
      stage.fixed.then(() => true),
      stage.sleep(everyMs).then(() => false),
    ]);
}

async function schedule({ node, name }: Stage, run: () => unknown): Promise<void> {
  void node.schedule(name, "* * * * *", run);
}

async function consume({ node, name }: Stage, handler: () => unknown): Promise<void> {
  const log = await node.open(defineEventLog(name, { schema: z.number() }));
  await log.appendMany([{ value: 0 }, { value: 1 }]);
  log.work("billing", handler);
}
