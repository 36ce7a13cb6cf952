// One client writes through the public API, and a model says for each write whether it must be stored, refused, or must
// evict. Between the rounds, data nodes crash and come back with other capacities. At the end the key space is filled,
// and everything that is promised to go on has to go on, within the reserves.
import { AssertionError, deepStrictEqual, ok } from "node:assert/strict";
import type { Dice, Machine, Simulation, Workload, WorkloadRun } from "@mosaik/simulator";
import { defineMap, defineQueue, isMosaikError, type Node, rawCodec, type SharedMap } from "mosaik";
import { z } from "zod";
import { type Edit, Model, type ModelMap } from "./model.ts";
import { plantedBugs } from "./planted-bugs.ts";
import { admitTenant, checkTenant } from "./tenant.ts";

const KiB = 1_024;
/** The reserves of a quota that is as small as those here. */
const reserveBytes = 256 * KiB;
/** A round of writes takes far less time than this. */
const ttlMs = 8_000;
const bytesSchema = z.instanceof(Uint8Array);

/** What a seed does. */
interface Plan {
  readonly dataNodes: number;
}

/** The quota, the limits of collections, and eviction. It causes its own faults, between its writes. */
export const quota: Workload<Plan> = {
  name: "quota",
  plan: (_, seed) => ({ dataNodes: seed % 3 === 0 ? 1 : 3 }),
  conditions: ({ dataNodes }) => ({
    dataNodes,
    snapshotEntries: 50,
    latencyMsMax: 3,
    stormMs: 0,
    admit: admitTenant,
  }),
  plantedBugs,
  create: (sim, _, dice) => new QuotaRun(sim, dice),
};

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

class QuotaRun implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #dice: Dice;
  readonly #machine: Machine;
  readonly #model = new Model();
  readonly #definitions = new Map<string, ReturnType<typeof defineMap<string, Uint8Array>>>();
  readonly #evicted = { expected: [] as string[], watched: [] as string[] };
  /** The bytes that the encodings add to a key and to a value. */
  #extra = { key: 0, value: 0 };

  constructor(sim: Simulation, dice: Dice) {
    this.#sim = sim;
    this.#dice = dice;
    this.#machine = sim.addMachine({ name: "quota client" });
    for (const dataNode of sim.dataNodes) dataNode.quotaBytes = this.#someQuota();
  }

  start(): Promise<void> {
    return this.#machine.start();
  }

  /** Each answer is compared with the model at once, and the first difference ends the run. */
  async act(): Promise<void> {
    try {
      await this.#writeInRounds();
      for (const [name, { entries }] of this.#model.maps) {
        await (await this.#open(name)).clear();
        entries.clear();
      }
      await checkTenant(this.#sim, this.#dice, {
        landlord: this.#client,
        extra: this.#extra,
        restartDataNode: () => this.#restartOne(),
      });
      await this.#compareContents();
      await this.#checkWhatGoesOn();
    } catch (error) {
      if (!(error instanceof AssertionError)) throw error;
      this.#sim.violation(String(error.stack));
    }
  }

  /** The data nodes have survived all that, and every node can still shut down. */
  async settle(): Promise<void> {
    for (const { name, status } of this.#sim.dataNodes)
      if (status?.state !== "running") this.#sim.violation(`${name} is ${status?.state}`);
    await Promise.all(this.#sim.machines.map((machine) => machine.stop()));
  }

  check(): string[] {
    return [];
  }

  get #client(): Node {
    return this.#machine.runningProcess.node;
  }

  #note(what: string, detail = ""): void {
    this.#sim.count(what);
    this.#sim.trace(`${what} ${detail}`);
  }

  #below(bound: number): number {
    return this.#dice.between(0, bound - 1);
  }

  async #writeInRounds(): Promise<void> {
    await this.#agreeOnQuota();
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
      await this.#sim.sleep(ttlMs + 500);
      for (const { entries } of this.#model.maps.values())
        for (const [key, { hasTtl }] of entries) if (hasTtl) entries.delete(key);
      deepStrictEqual([...replica.keys()], [...this.#model.map("cache").entries.keys()].sort());
      if (round === 0) await watching.check();
      await this.#restartOne();
      if (round === 1) await this.#turnIntoCache("limited");
      await this.#compareContents();
    }
  }

  #someQuota(): number {
    return (64 + this.#below(100)) * KiB;
  }

  async #agreeOnQuota(): Promise<void> {
    const sim = this.#sim;
    await sim.expect("the data nodes have settled", () => sim.isSettled, 30_000);
    await sim.sleep(1_000);
    this.#model.quotaBytes = Math.min(
      ...sim.dataNodes.flatMap(({ quotaBytes }) => quotaBytes ?? []),
    );
  }

  async #restartOne(): Promise<void> {
    const victim = this.#dice.pick(this.#sim.dataNodes);
    victim.quotaBytes = this.#someQuota();
    await this.#sim.inflict("kill-data-node", { victim, ms: 0 });
    await this.#agreeOnQuota();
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
      inventoryBytes: 2 * name.length + definition.codec.length,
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
    const limit = { entries: 3, bytes: Number.POSITIVE_INFINITY, whenFull: "evict" } as const;
    await (await this.#open(name)).configure({ limit });
    await this.#define(name, { entries: 3, whenFull: "evict" });
    const { entries } = this.#model.map(name);
    for (const key of entries.keys()) if (entries.size > 3) entries.delete(key);
    await this.#sim.sleep(200);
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
    await this.#sim.sleep(2_500);
    ok(ticks > 0 && (await clock.status()).counts.waiting > 0, "schedules go on");
    await client.data.drop("clock");

    // The results together are larger than the reserve. Jobs run until it is spent, and again when there is room.
    let completed = 0;
    queue.work(() => {
      completed++;
      return "x".repeat(resultBytes);
    });
    await this.#sim.sleep(2_000);
    ok(completed >= reserveBytes / resultBytes - 2, `jobs go on, but only ${completed} have run`);
    const usedBytes = await this.#usedBytes();
    ok(
      usedBytes <= this.#model.quotaBytes + reserveBytes + resultBytes + KiB,
      `results have grown the data to ${usedBytes}`,
    );
    await this.#checkLocks();
    for (let job = 0; job < jobs / 2; job++) await queue.remove(`job-${job}`);
    await this.#sim.expect("all jobs run when there is room", () => completed === jobs, 5_000);
    this.#note("filled");
  }

  async #checkLocks(): Promise<void> {
    const client = this.#client;
    const turn = new AbortController();
    void client.lead("leader", () => turn.abort(), { signal: turn.signal });
    await this.#sim.expect(
      "someone is elected in a full key space",
      () => turn.signal.aborted,
      3_000,
    );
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
