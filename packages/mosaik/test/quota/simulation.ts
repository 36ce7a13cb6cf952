// One client writes through the public API, and a model says for each write whether it must be stored, refused, or must
// evict. Between the rounds, data nodes crash and come back with other capacities. At the end the key space is filled,
// and everything that is promised to go on has to go on, within the reserves.
import { deepStrictEqual, ok } from "node:assert/strict";
import { isMosaikError, randomInteger, rawCodec, seededRandom } from "@mosaik/primitives";
import { defineMap, type SharedMap } from "@mosaik/store";
import { defineQueue } from "@mosaik/store/jobs";
import { z } from "zod";
import { type Client, type Cluster, inCluster, type Server } from "../../../store/test/cluster.ts";
import { type Edit, Model, type ModelMap } from "./model.ts";

const KiB = 1_024;
/** The reserves of a quota that is as small as those here. */
const reserveBytes = 256 * KiB;
/** A round of writes takes far less time than this. */
const ttlMs = 8_000;
const bytesSchema = z.instanceof(Uint8Array);

/** What a seed does. */
export interface Plan {
  readonly dataNodes: number;
}

export function planOf(seed: number): Plan {
  return { dataNodes: seed % 3 === 0 ? 1 : 3 };
}

export async function simulate(
  seed: number,
  trace: (line: string) => void = () => {},
): Promise<{ violations: string[]; counts: Record<string, number> }> {
  const counts: Record<string, number> = {};
  const note = (what: string, detail = ""): void => {
    counts[what] = (counts[what] ?? 0) + 1;
    trace(`${what} ${detail}`);
  };
  try {
    await inCluster(async (cluster) => new Run(cluster, await cluster.client(), seed, note).all(), {
      seed,
    });
    return { violations: [], counts };
  } catch (error) {
    return { violations: [String(error instanceof Error ? error.stack : error)], counts };
  }
}

/** The detail of a `QUOTA_EXCEEDED`, or `undefined` if the call succeeds. */
async function refusalOf(call: Promise<unknown>): Promise<string | undefined> {
  try {
    await call;
    return undefined;
  } catch (error) {
    if (isMosaikError(error, "QUOTA_EXCEEDED")) return error.detail;
    throw error;
  }
}

class Run {
  readonly #cluster: Cluster;
  readonly #client: Client;
  readonly #plan: Plan;
  readonly #note: (what: string, detail?: string) => void;
  readonly #below: (bound: number) => number;
  readonly #model = new Model();
  readonly #servers: { node: Server; quotaBytes: number }[] = [];
  readonly #definitions = new Map<string, ReturnType<typeof defineMap<string, Uint8Array>>>();
  readonly #evicted = { expected: [] as string[], watched: [] as string[] };
  /** The bytes that the encodings add to a key and to a value. */
  #extra = { key: 0, value: 0 };

  constructor(
    cluster: Cluster,
    client: Client,
    seed: number,
    note: (what: string, detail?: string) => void,
  ) {
    this.#cluster = cluster;
    this.#client = client;
    this.#plan = planOf(seed);
    this.#note = note;
    const random = seededRandom(seed);
    this.#below = (bound) => randomInteger(random, 0, bound - 1);
  }

  async all(): Promise<void> {
    for (let started = 0; started < this.#plan.dataNodes; started++) {
      const quotaBytes = this.#someQuota();
      const tuning = { snapshotEntries: 50 };
      const node = await this.#cluster.dataNode({
        founders: this.#plan.dataNodes,
        quotaBytes,
        tuning,
      });
      this.#servers.push({ node, quotaBytes });
    }
    await this.#settle();
    await this.#define("plain", {});
    await this.#define("limited", {
      entries: 4 + this.#below(8),
      bytes: (10 + this.#below(30)) * KiB,
    });
    await this.#define("cache", {
      entries: 4 + this.#below(12),
      bytes: (6 + this.#below(40)) * KiB,
      whenFull: "evict",
    });
    await this.#measureEncodings();
    const replica = await (await this.#open("cache")).replica();
    const watching = this.#watchEvictions();
    for (let round = 0; round < 3; round++) {
      for (let step = 0; step < 50; step++) await this.#step();
      await this.#cluster.sleep(ttlMs + 500);
      for (const { entries } of this.#model.maps.values())
        for (const [key, { hasTtl }] of entries) if (hasTtl) entries.delete(key);
      deepStrictEqual([...replica.keys()], [...this.#model.map("cache").entries.keys()].sort());
      if (round === 0) await watching.check();
      await this.#restartOne();
      if (round === 1) await this.#turnIntoCache("limited");
      await this.#compareContents();
    }
    await this.#checkWhatGoesOn();
    for (const { node } of this.#servers)
      deepStrictEqual(node.dataNode.group.status.value.state, "running");
  }

  #someQuota(): number {
    return (64 + this.#below(100)) * KiB;
  }

  async #settle(): Promise<void> {
    await this.#cluster.until(
      () => this.#servers.every(({ node }) => node.dataNode.settled),
      30_000,
    );
    await this.#cluster.sleep(1_000);
    this.#model.quotaBytes = Math.min(...this.#servers.map(({ quotaBytes }) => quotaBytes));
  }

  async #restartOne(quotaBytes = this.#someQuota()): Promise<void> {
    const server = this.#servers[this.#below(this.#servers.length)];
    ok(server);
    this.#cluster.kill(server.node);
    server.quotaBytes = quotaBytes;
    server.node = await this.#cluster.restart(server.node, {}, { quotaBytes });
    await this.#settle();
    this.#note(
      this.#model.usedBytes > this.#model.quotaBytes ? "quota lowered below the data" : "restart",
    );
  }

  async #define(name: string, limit: ModelMap["limit"]): Promise<void> {
    const definition = defineMap<string, Uint8Array>(name, {
      schema: bytesSchema,
      codec: rawCodec,
      limit,
    });
    this.#definitions.set(name, definition);
    const entries = this.#model.maps.get(name)?.entries ?? new Map();
    this.#model.maps.set(name, {
      catalogBytes: name.length + definition.codec.length,
      limit,
      entries,
    });
    await this.#client.open(definition);
  }

  /** Half of the handles come from a definition without a limit, which must not free them of the stored one. */
  async #open(name: string): Promise<SharedMap<string, Uint8Array>> {
    const bare = defineMap<string, Uint8Array>(name, { schema: bytesSchema, codec: rawCodec });
    return this.#client.open(this.#below(2) === 0 ? bare : (this.#definitions.get(name) ?? bare));
  }

  async #measureEncodings(): Promise<void> {
    const plain = await this.#open("plain");
    const size = async () =>
      (await this.#client.data.list()).find(({ name }) => name === "plain")?.bytes ?? 0;
    await plain.set("k", new Uint8Array(1));
    const bytes = await size();
    const withoutTtl = await this.#usedBytes();
    await plain.expire("k", ttlMs);
    const keyBytes = (await this.#usedBytes()) - withoutTtl - 64;
    this.#extra = { key: keyBytes - 1, value: bytes - keyBytes - 1 };
    await plain.delete("k");
  }

  /** The used size, as the error of a write tells it that is larger than any quota here. */
  async #usedBytes(): Promise<number> {
    const probe = await this.#open("plain");
    const error = await probe
      .set("probe", new Uint8Array(200 * KiB))
      .catch((error: unknown) => error);
    ok(isMosaikError(error, "QUOTA_EXCEEDED"), "a write that is larger than the quota is refused");
    deepStrictEqual(error.data["quotaBytes"], this.#model.quotaBytes);
    return Number(error.data["usedBytes"]);
  }

  #watchEvictions(): { check(): Promise<void> } {
    const { watched, expected } = this.#evicted;
    const stop = new AbortController();
    const watching = (async () => {
      for await (const event of (await this.#open("cache")).watch({ signal: stop.signal })) {
        for (const change of event.kind === "changed" ? event.changes : [])
          if (change.kind === "evicted") watched.push(change.key);
      }
    })().catch((error: unknown) => ok(stop.signal.aborted, String(error)));
    return {
      check: async () => {
        stop.abort();
        await watching;
        deepStrictEqual(watched, expected);
      },
    };
  }

  async #step(): Promise<void> {
    const names = ["plain", "plain", "limited", "cache", "cache"];
    const someName = () => names[this.#below(names.length)] ?? "plain";
    const choice = this.#below(40);
    if (choice === 0) {
      const name = someName();
      await (await this.#open(name)).clear();
      const stored = (await this.#client.data.list()).find((one) => one.name === name);
      deepStrictEqual(stored?.limit?.entries, this.#model.map(name).limit.entries);
      return this.#model.map(name).entries.clear();
    }
    const keys = new Set(Array.from({ length: choice < 10 ? 3 : 1 }, () => `k${this.#below(24)}`));
    const edits = [...keys].sort().map((key): Edit => {
      if (this.#below(8) === 0) return { map: someName(), key };
      const valueBytes = this.#extra.value + 1 + this.#below(this.#below(3) === 0 ? 200 : 12 * KiB);
      const entry = {
        keyBytes: this.#extra.key + key.length,
        valueBytes,
        hasTtl: this.#below(6) === 0,
      };
      return { map: someName(), key, entry };
    });
    // A transaction sends no deletion of a missing key, so that would not count as a write to its collection.
    const effective = edits.filter(
      ({ map, key, entry }) => entry ?? this.#model.map(map).entries.has(key),
    );
    const verdict = this.#model.write(effective);
    const refusal = await refusalOf(this.#write(effective));
    this.#note(refusal ?? "written", JSON.stringify(effective));
    deepStrictEqual(refusal, typeof verdict === "string" ? verdict : undefined);
    if (typeof verdict === "string") return;
    for (const key of verdict.evicted) this.#note("evicted", key);
    this.#evicted.expected.push(...verdict.evicted);
  }

  async #write(edits: readonly Edit[]): Promise<void> {
    const apply = (
      map: Pick<SharedMap<string, Uint8Array>, "set" | "delete">,
      { key, entry }: Edit,
    ) =>
      entry === undefined
        ? map.delete(key)
        : map.set(
            key,
            new Uint8Array(entry.valueBytes - this.#extra.value),
            entry.hasTtl ? { ttlMs } : {},
          );
    const [only] = edits;
    if (only !== undefined && edits.length === 1)
      return void (await apply(await this.#open(only.map), only));
    await this.#client.transaction(async (tx) => {
      for (const edit of edits) {
        const definition = this.#definitions.get(edit.map);
        ok(definition);
        await apply(tx.open(definition), edit);
      }
    });
  }

  /** Gives a map that has entries a smaller limit with eviction. The data nodes then shrink it by themselves. */
  async #turnIntoCache(name: string): Promise<void> {
    await this.#define(name, { entries: 3, whenFull: "evict" });
    const { entries } = this.#model.map(name);
    for (const key of entries.keys()) if (entries.size > 3) entries.delete(key);
    await this.#cluster.sleep(200);
  }

  async #compareContents(): Promise<void> {
    for (const [name, { entries }] of this.#model.maps) {
      const keys: string[] = [];
      for await (const key of (await this.#open(name)).keys()) keys.push(key);
      deepStrictEqual(keys, [...entries.keys()].sort());
    }
    deepStrictEqual(await this.#usedBytes(), this.#model.usedBytes);
  }

  async #checkWhatGoesOn(): Promise<void> {
    const client = this.#client;
    for (const name of this.#model.maps.keys()) await (await this.#open(name)).clear();
    const queue = await client.open(
      defineQueue("jobs", { schema: z.number(), result: z.string() }),
    );
    const resultBytes = 16 * KiB;
    const jobs = 30;
    for (let job = 0; job < jobs; job++) await queue.add(job, { id: `job-${job}` });
    const plain = await this.#open("plain");
    let filled = 0;
    for (const bytes of [8 * KiB, 500, 1]) {
      while (!(await refusalOf(plain.set(`fill-${filled}`, new Uint8Array(bytes))))) filled++;
    }
    deepStrictEqual(await refusalOf(queue.add(-1)), "key-space");
    ok(await plain.expire("fill-0", 3_600_000), "a TTL can be set in a full key space");

    let ticks = 0;
    void client.schedule("tick", "* * * * * *", () => void ticks++);
    const clock = await client.open(defineQueue("clock", { schema: z.number() }));
    await clock.schedule("each-second", "* * * * * *", 1);
    await this.#cluster.sleep(2_500);
    ok(ticks > 0 && (await clock.status()).counts.waiting > 0, "schedules go on");
    await client.data.drop("clock");

    // The results together are larger than the reserve. Jobs run until it is spent, and again when there is room.
    let completed = 0;
    queue.work(() => {
      completed++;
      return "x".repeat(resultBytes);
    });
    await this.#cluster.sleep(2_000);
    ok(completed >= reserveBytes / resultBytes - 2, `jobs go on, but only ${completed} have run`);
    const usedBytes = await this.#usedBytes();
    ok(
      usedBytes <= this.#model.quotaBytes + reserveBytes + resultBytes + KiB,
      `results have grown the data to ${usedBytes}`,
    );
    await this.#checkLocks();
    for (let job = 0; job < jobs / 2; job++) await queue.remove(`job-${job}`);
    await this.#cluster.until(() => completed === jobs, 5_000);
    this.#note("filled");
  }

  async #checkLocks(): Promise<void> {
    const client = this.#client;
    let isElected = false;
    void client.elect("leader", () => {
      isElected = true;
    });
    await this.#cluster.until(() => isElected);
    // Locks with long names use up their reserve soon.
    const names = Array.from({ length: 250 }, (_, at) => String(at).padEnd(500, "."));
    const attempts = await Promise.allSettled(
      names.map((name) => client.lock(name, { leaseMs: 600_000 })),
    );
    const held = attempts.flatMap((attempt) =>
      attempt.status === "fulfilled" ? [attempt.value] : [],
    );
    ok(held.length > 100 && held.length < names.length, `${held.length} locks were granted`);
    for (const attempt of attempts)
      if (attempt.status === "rejected")
        ok(isMosaikError(attempt.reason, "QUOTA_EXCEEDED"), String(attempt.reason));
    await Promise.all(held.map((lock) => lock.release()));
    await (await client.lock("again")).release();
  }
}
