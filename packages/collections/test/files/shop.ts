import { cp, mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { discovery } from "@mosaik/discovery";
import { groups, lanTimings } from "@mosaik/groups";
import { fileStorage } from "@mosaik/groups/node";
import { systemClock, systemRandom } from "@mosaik/primitives/system";
import { waitFor } from "@mosaik/testing";
import { composeNode } from "@mosaik/transport";
import { createMemoryNetwork } from "@mosaik/transport/memory";
import { z } from "zod";
import { collections, defineMap, type MapWriter } from "../../src/index.ts";
import { testKey } from "../cluster.ts";

/** A collection on real files. */
const Kept = defineMap("kept", {
  durability: "fsync",
  key: z.number(),
  schema: z.string(),
});

/** A writer of the collection. */
export type KeptWriter = MapWriter<number, string>;

/** Frequent snapshots, so that every test has some. */
const tuning = { snapshotEntries: 8, snapshotTrailing: 2 };

/** A long value, so that snapshots have several chunks. */
export function valueAt(key: number): string {
  return `${key} ${"x".repeat(200)}`;
}

interface Running {
  readonly writer: KeptWriter;
  close(): Promise<void>;
}

/** Writers in this process, each with its own directory. */
export class Shop {
  readonly #memory = createMemoryNetwork({ clock: systemClock, random: systemRandom });
  readonly #directory: string;
  readonly #count: number;
  readonly #running = new Map<number, Running>();
  readonly #lives = new Map<number, number>();
  #started = 0;

  constructor(directory: string, count: number) {
    this.#directory = directory;
    this.#count = count;
  }

  /** Numbers of all writers. */
  get all(): number[] {
    return Array.from({ length: this.#count }, (_, at) => at);
  }

  /** A running writer. */
  writer(at: number): KeptWriter {
    const running = this.#running.get(at);
    if (running === undefined) throw new Error("it does not run");
    return running.writer;
  }

  /** The running writers. */
  get writers(): KeptWriter[] {
    return [...this.#running.values()].map(({ writer }) => writer);
  }

  /** The directory of a writer. */
  path(at: number): string {
    return join(this.#directory, `${at}-${this.#lives.get(at) ?? 0}`);
  }

  /** Starts writers with the content of their directories, and waits until all are online. */
  async start(...which: readonly number[]): Promise<void> {
    await Promise.all(which.map((at) => this.open(at)));
    await this.until(() => this.writers.every(({ status }) => status.value.online));
  }

  /** Starts a writer. */
  async open(at: number): Promise<KeptWriter> {
    const seeds = Array.from({ length: this.#started }, (_, other) => `/memory/${other + 1}`);
    const address = `/memory/${++this.#started}`;
    const node = await composeNode({
      network: "test",
      seeds,
      secretKey: new Uint8Array(32).fill(at + 1),
      transport: this.#memory.transport({ address }),
      services: { discovery: discovery(), groups: groups(), collections: collections() },
    });
    try {
      const writer = await node.collections.writer(Kept, {
        key: testKey(),
        storage: fileStorage(this.path(at)),
        founders: this.#count,
        timings: lanTimings,
        tuning,
      });
      this.#running.set(at, { writer, close: () => node.close() });
      return writer;
    } catch (error) {
      await node.close();
      throw error;
    }
  }

  /** Simulates that the processes of some writers are killed, and restarts them with the current files. */
  async kill(...which: readonly number[]): Promise<void> {
    for (const at of which) {
      const before = this.path(at);
      this.#lives.set(at, (this.#lives.get(at) ?? 0) + 1);
      await copyAtRest(before, this.path(at));
    }
    await Promise.all(which.map((at) => this.stop(at)));
  }

  /** Closes a writer. */
  async stop(at: number): Promise<void> {
    await this.#running.get(at)?.close();
    this.#running.delete(at);
  }

  /** Sets a range of keys, some at a time, and returns the version. */
  async fill(from: number, to: number): Promise<number> {
    const [writer] = this.writers;
    let version = 0;
    for (let at = from; at <= to; at += 5) {
      const keys = Array.from({ length: Math.min(5, to - at + 1) }, (_, more) => at + more);
      const set = keys.map((key) => writer?.set(key, valueAt(key)));
      for (const outcome of await Promise.all(set))
        version = Math.max(version, outcome?.version ?? 0);
    }
    return version;
  }

  /** Waits for a condition. */
  until(holds: () => boolean): Promise<void> {
    return waitFor(holds, { clock: systemClock, withinMs: 20_000, everyMs: 10 });
  }

  /** Closes all writers. */
  async close(): Promise<void> {
    await Promise.all([...this.#running.values()].map((running) => running.close()));
  }
}

/** Runs a test with writers in a temporary directory. */
export async function withShop(count: number, test: (shop: Shop) => Promise<void>): Promise<void> {
  const directory = await mkdtemp(join(tmpdir(), "mosaik-collection-"));
  const shop = new Shop(directory, count);
  try {
    await test(shop);
  } finally {
    await shop.close();
    await rm(directory, { recursive: true, force: true });
  }
}

/** Copies a directory without its locks. Starts again if files appear or disappear in the meantime. */
async function copyAtRest(from: string, to: string): Promise<void> {
  const filter = (path: string): boolean => !path.includes("lock");
  const names = async (): Promise<string> => (await readdir(from, { recursive: true })).join();
  for (let before = await names(), isDone = false; !isDone; ) {
    const copied = await cp(from, to, { recursive: true, filter }).then(
      () => true,
      () => false,
    );
    const after = await names();
    isDone = copied && after === before;
    before = after;
    if (!isDone) await rm(to, { recursive: true, force: true });
  }
}
