import { lanTimings } from "@mosaik/groups";
import { MemoryDisk, memoryStorage } from "@mosaik/groups/memory";
import { isMosaikError, randomInteger, sample } from "@mosaik/primitives";
import { z } from "zod";
import { defineQueue, type QueueWriter } from "../../src/index.ts";
import type { JobEvent, JobMachine } from "../../src/queue/job-machine.ts";
import { Cluster, type Node, testKey } from "../cluster.ts";

/** The result of a simulated queue. */
export interface SimulatedQueue {
  readonly jobs: number;
  readonly runs: number;
  readonly crashes: number;
  readonly partitions: number;
  readonly pauses: number;
}

const Jobs = defineQueue<number, number>("jobs", {
  durability: "fsync",
  schema: z.number(),
  retry: { attempts: 50, backoffMs: 100, backoffMaxMs: 2_000 },
});

type Queue = QueueWriter<number, number>;
interface Member {
  readonly node: Node;
  readonly queue: Queue;
  readonly disk: MemoryDisk;
  readonly isVoter: boolean;
}

const leaseMs = 3_000;

/**
 * Runs a queue on three voters and three other workers, while processes crash, pause
 * and are cut off, and handlers are slow or throw, for some virtual milliseconds. Then all jobs must be completed.
 *
 * @throws Error if a job was lost, completed twice, or ran twice as the same attempt.
 */
export async function simulateQueue(seed: number, faultsForMs = 60_000): Promise<SimulatedQueue> {
  const cluster = new Cluster({ seed, latencyMs: [1, 10] });
  const random = cluster.world.random("faults");
  const count = { jobs: 0, runs: 0, crashes: 0, partitions: 0, pauses: 0 };
  const attempts = new Set<string>();
  const violations: string[] = [];
  const members: Member[] = [];
  const clock = cluster.world.clock();

  const start = async (
    disk: MemoryDisk,
    isVoter: boolean,
    secretKey?: Uint8Array,
  ): Promise<void> => {
    const skewMs = randomInteger(random, -2_000, 2_000);
    const node = await cluster.node({ skewMs, ...(secretKey && { secretKey }) });
    const definition = {
      ...Jobs,
      collections: Jobs.collections.map((part) => checked(part, violations)),
    };
    const queue = await node.collections.writer(definition, {
      key: testKey(),
      storage: memoryStorage({ disk }),
      founders: 3,
      timings: lanTimings,
      preference: isVoter ? "normal" : "observer",
    });
    members.push({ node, queue, disk, isVoter });
    queue.work(
      async (value, { key, attempt, signal }) => {
        if (attempts.has(`${key} ${attempt}`))
          violations.push(`attempt ${attempt} of ${key} ran twice`);
        attempts.add(`${key} ${attempt}`);
        count.runs++;
        const isSlow = random.next() < 0.05;
        await new Promise<void>((resolve) => {
          node.clock.after(random.next() * (isSlow ? 20_000 : 300), resolve);
          if (random.next() < 0.5) signal.addEventListener("abort", () => resolve());
        });
        if (random.next() < 0.1) throw new Error("meant to fail");
        return value;
      },
      { concurrency: randomInteger(random, 1, 8), leaseMs },
    );
  };

  const add = async (value: number): Promise<void> => {
    for (;;) {
      const [{ queue } = { queue: undefined }] = sample(random, members, 1);
      try {
        const job = { key: `job ${value}`, delayMs: random.next() < 0.2 ? 2_000 : 0 };
        const added = await Promise.race([queue?.add(value, job), cluster.sleep(10_000)]);
        if (added !== undefined) return; // or its process has crashed
      } catch (error) {
        if (!isMosaikError(error)) throw error;
      }
      await cluster.sleep(200);
    }
  };

  const fault = async (): Promise<void> => {
    const [member] = sample(random, members, 1);
    if (member === undefined) return;
    const { node, disk, isVoter } = member;
    const kind = random.next();
    if (kind < 0.4) {
      count.crashes++;
      members.splice(members.indexOf(member), 1);
      cluster.kill(node);
      disk.crash("dropped");
      await cluster.sleep(random.next() * 5_000);
      await start(disk, isVoter, cluster.keyOf(node));
    } else if (kind < 0.7) {
      count.partitions++;
      using _ = cluster.memory.partition([node.peer]);
      await cluster.sleep(random.next() * 10_000);
    } else {
      count.pauses++;
      cluster.memory.freeze(node.peer);
      node.clock.pause();
      await cluster.sleep(random.next() * 10_000);
      node.clock.resume();
      cluster.memory.thaw(node.peer);
    }
  };

  await cluster.run(async () => {
    for (let at = 0; at < 6; at++) await start(new MemoryDisk(), at < 3);
    const endMs = clock.monotonic() + faultsForMs;
    const adding: Promise<void>[] = [];
    const load = (async () => {
      while (clock.monotonic() < endMs) {
        adding.push(add(count.jobs++));
        await cluster.sleep(random.next() * 400);
      }
    })();
    while (clock.monotonic() < endMs) {
      await cluster.sleep(random.next() * 3_000);
      await fault();
    }
    await load;
    await Promise.all(adding);
    const [{ queue } = { queue: undefined }] = members;
    if (queue === undefined) throw new Error("there are no members");
    await cluster
      .until(() => queue.count("completed") === count.jobs, 120_000)
      .catch(() => {
        const states = ["waiting", "delayed", "running", "completed", "failed"] as const;
        const counts = states.map((state) => `${queue.count(state)} ${state}`).join(", ");
        throw new Error(`of ${count.jobs} jobs, ${counts}`);
      });
  });
  if (violations.length > 0) throw new Error(violations.slice(0, 5).join("; "));
  return count;
}

type Part = (typeof Jobs.collections)[number];

/** A queue whose members check each change of a job. */
function checked(part: Part, violations: string[]): Part {
  return {
    ...part,
    machine: () => {
      const machine = part.machine() as JobMachine;
      const apply = machine.apply.bind(machine);
      machine.apply = (change, events) => {
        const before = machine.capture();
        const from = events.length;
        const outcome = apply(change, events);
        for (const event of events.slice(from)) violations.push(...check(before, event));
        return outcome;
      };
      return machine;
    },
  };
}

function check(before: JobMachine, event: JobEvent): string[] {
  if (event.kind !== "set") return [];
  const { key, state, attempt } = event.job;
  const old = before.get(key);
  if (old?.state === "completed") return [`${key} was completed, and is ${state} now`];
  return attempt < (old?.attempt ?? 0) ? [`the attempt of ${key} fell to ${attempt}`] : [];
}
