import type { Clock, Random } from "@mosaik/primitives";
import { randomInteger, sample, sleep } from "@mosaik/primitives/internal";
import {
  defineMap,
  defineQueue,
  isMosaikError,
  type Leadership,
  MosaikError,
  type Node,
  type Queue,
  type SharedMap,
} from "mosaik";
import { z } from "zod";
import type {
  Copier,
  Event,
  Operation,
  StructureCall,
  StructureOperation,
  StructureResult,
  Values,
} from "./events.ts";
import { Line, Members, Ranking, showRanked } from "./structures.ts";

/** Entries without a TTL: registers, accounts, a counter, and the last fencing token. */
export const Book = defineMap("book", { schema: z.union([z.string(), z.number()]) });
/** Entries with a TTL: cached texts, and seats. */
export const Cache = defineMap("cache", { schema: z.string() });
export const Receipts = defineQueue("receipts", { schema: z.string() });
/** The queue of `queue.schedule`. It keeps no completed job, whose id would hide that a time is added again. */
export const Ticks = defineQueue("ticks", {
  schema: z.string(),
  retain: { jobs: 0 },
  duplicateWindowMs: 3_600_000,
});
export const tickEveryMs = 1_000;
/** The queue of a schedule with the default `overlap`, whose jobs often outlast its interval. */
export const Syncs = defineQueue("syncs", {
  schema: z.string(),
  retain: { jobs: 0 },
  duplicateWindowMs: 3_600_000,
});
const syncEveryMs = 1_500;

export const accounts = ["account-a", "account-b", "account-c"] as const;
/** What an account holds before its first transfer. */
export const openingCents = 100;
export const seatsMax = 2;
/** The parts of the book that are watched, beside the whole book. */
export const watchedKey = "counter";
export const watchedPrefix = "account-";
const scheduleEveryMs = 2_000;

export const roles = [
  "registers",
  "counter",
  "transfers",
  "seats",
  "cache",
  "lock",
  "list",
  "set",
  "priority-queue",
  "queue-schedule",
  "elect",
  "schedule",
  "watch",
  "replica",
  "worker",
] as const;
export type Role = (typeof roles)[number];

/** The roles that share no data with any other. Clients play them in addition to the roles that a seed is about. */
export const sideRoles: readonly Role[] = ["list", "set", "priority-queue", "queue-schedule"];

/** The part of a node that the program uses. */
export type Client = Pick<Node, "open" | "transaction" | "lock" | "lead" | "schedule">;

/** What one life of a process needs. */
export interface Setting {
  readonly process: number;
  readonly life: number;
  readonly node: Client;
  /** The timers of the process, which stop when it is paused. */
  readonly clock: Clock;
  readonly random: Random;
  /** The checker's time. */
  now(): number;
  /** The mean pause between two operations of a role, in milliseconds. */
  readonly pauseMs: number;
  /** Whether it gives up some writes. A soak test does not, because each unknown outcome slows Porcupine down. */
  readonly abortsWrites?: boolean;
  report(event: Event): void;
}

/** Whether an error promises that nothing was written. */
function isRefusal(error: unknown): boolean {
  return isMosaikError(error) && (error.retryable || ["LEASE_LOST", "CLOSED"].includes(error.code));
}

/** What an operation knows so far. The code of the operation fills it in. */
type Draft = { -readonly [Field in keyof Operation]: Operation[Field] };

/** A call on a structure, and the function that makes it. */
type Choice = readonly [call: StructureCall, run: () => Promise<unknown>];

/** Thrown by a transaction on purpose. */
class ChangedMyMind extends Error {}

/** An application that uses the shared data through the public API, and reports everything that it sees. */
export class Program {
  readonly #setting: Setting;
  readonly #node: Client;
  readonly #stopping = new AbortController();
  readonly #resting = new AbortController();
  readonly #loops: Promise<void>[] = [];
  #openedBook: SharedMap<string, string | number> | undefined;
  #openedCache: SharedMap<string, string> | undefined;
  #openedTicks: Queue<string> | undefined;
  #openedSyncs: Queue<string> | undefined;
  readonly #worksOnTicks: boolean;
  #hasScheduled = false;
  #count = 0;

  constructor(setting: Setting, played: readonly Role[]) {
    this.#setting = setting;
    this.#node = setting.node;
    this.#worksOnTicks = played.includes("queue-schedule");
    const steps: Record<Role, () => Promise<unknown>> = {
      registers: () => this.#registers(),
      counter: () => this.#counter(),
      transfers: () => this.#transfer(),
      seats: () => this.#seats(),
      cache: () => this.#cache(),
      lock: () => this.#lock(),
      list: () => this.#list(),
      set: () => this.#set(),
      "priority-queue": () => this.#priorityQueue(),
      "queue-schedule": () => this.#scheduleJobs(),
      elect: () => this.#elect(),
      schedule: () => this.#schedule(),
      watch: () => this.#watch(),
      replica: () => this.#replica(),
      worker: () => this.#work(),
    };
    for (const role of played) {
      const isBackground = roles.indexOf(role) >= roles.indexOf("elect");
      const loop = this.#repeat(
        steps[role],
        isBackground ? this.#stopping.signal : this.#resting.signal,
      );
      if (!isBackground) this.#loops.push(loop);
    }
  }

  /** Stops writing, and resolves when the last operations have ended. Watchers, workers and leaders go on. */
  async rest(): Promise<void> {
    this.#resting.abort();
    await Promise.all(this.#loops);
    // A process that has only just started has had no turn in which to start this worker.
    if (this.#worksOnTicks) await Promise.all([this.#openTicks(), this.#openSyncs()]);
  }

  /** Starts nothing new. What is under way is ended by closing the node, as in a careless application. */
  stop(): void {
    this.#resting.abort();
    this.#stopping.abort();
  }

  /** Reads a key of the book once, beside its roles. */
  async read(key: string): Promise<void> {
    if (this.#resting.signal.aborted) return;
    await this.#record("get", {}, async (draft) => {
      const book = await this.#openBook();
      draft.reads = { [`book/${key}`]: (await book.get(key)) ?? null };
    });
  }

  async #repeat(step: () => Promise<unknown>, until: AbortSignal): Promise<void> {
    while (!until.aborted) {
      await this.#pause(2 * this.#setting.pauseMs);
      if (until.aborted) return;
      await step().catch((error: unknown) => {
        if (!isRefusal(error)) this.#unexpected(error);
      });
    }
  }

  async #openBook(): Promise<SharedMap<string, string | number>> {
    this.#openedBook ??= await this.#node.open(Book);
    return this.#openedBook;
  }

  async #registers(): Promise<void> {
    const book = await this.#openBook();
    const key = `register-${this.#upTo(1)}`;
    const name = `book/${key}`;
    let seen: string | number | undefined;
    await this.#record("get", {}, async (draft) => {
      seen = await book.get(key);
      draft.reads = { [name]: seen ?? null };
    });
    const value = this.#tag();
    if (this.#chance(0.05)) return this.#setAfterBatch(book, key, value);
    if (this.#chance(0.5)) {
      // Writes that are not awaited one by one share frames, and are in flight together.
      const values = [value, ...(this.#chance(0.3) ? [this.#tag(), this.#tag()] : [])];
      // The value of a write is also its id.
      const writes = values.map((one) =>
        this.#record("set", { [name]: one }, () => book.set(key, one), one),
      );
      await Promise.all([...writes, this.#chance(0.5) && this.#readOwnWrites(book, key, values)]);
      return;
    }
    if (this.#setting.abortsWrites && this.#chance(0.15)) return this.#setInHaste(book, key, value);
    await this.#record("compareAndSet", { [name]: value }, async (draft) => {
      const expected = { [name]: seen ?? null };
      if (await book.compareAndSet(key, seen, value)) draft.reads = expected;
      else Object.assign(draft, { excluded: expected, outcome: "failed" });
    });
  }

  /** Sets a register without awaiting a batch of two parts, each of which sets it too. */
  async #setAfterBatch(
    book: SharedMap<string, string | number>,
    key: string,
    value: string,
  ): Promise<void> {
    const [name, first, last] = [`book/${key}`, this.#tag(), this.#tag()];
    const entries = Array.from({ length: 1_000 }, () => [key, first] as const);
    const batch = book.setMany([...entries, [key, last]]);
    const firstPart = batch.catch((error: unknown) => {
      if (!isMosaikError(error) || error.data["written"] !== entries.length) throw error;
    });
    await Promise.all([
      this.#record("set", { [name]: first }, () => firstPart, first),
      this.#record("set", { [name]: last }, () => batch, last),
      this.#record("set", { [name]: value }, (draft) => {
        draft.follows = [first, last];
        return book.set(key, value);
      }),
    ]);
  }

  /** Reads a register whose writes are still under way. */
  #readOwnWrites(
    book: SharedMap<string, string | number>,
    key: string,
    follows: readonly string[],
  ): Promise<void> {
    const ways = [
      () => book.get(key),
      async () => (await book.getMany(["counter", key]))[1],
      async () => (await collect(book.values({ prefix: key })))[0],
      () =>
        this.#node.transaction(async (tx) => {
          // The first read chooses the version, before the transaction knows that it will read the register.
          await tx.open(Book).get("counter");
          return tx.open(Book).get(key);
        }),
    ];
    const read = ways[this.#upTo(ways.length - 1)];
    return this.#record("get", {}, async (draft) => {
      draft.follows = follows;
      draft.reads = { [`book/${key}`]: (await read?.()) ?? null };
    });
  }

  /** Gives up a write that may be under way, and believes the error if it says that the write can be repeated. */
  async #setInHaste(
    book: SharedMap<string, string | number>,
    key: string,
    value: string,
  ): Promise<void> {
    const [id, haste] = [this.#tag(), new AbortController()];
    const draft = this.#draft("set", this.#setting.now(), { [`book/${key}`]: value });
    const reason = new MosaikError("TIMEOUT", "the program has run out of time");
    this.#setting.clock.after(1 + this.#upTo(10), () => haste.abort(reason));
    this.#begin(id, draft);
    try {
      await book.set(key, value, { signal: haste.signal });
      this.#finish(id, draft, "ok");
    } catch (error) {
      if (error === reason) this.#finish(id, draft, reason.retryable ? "failed" : "unknown");
      else this.#finish(id, draft, this.#outcomeOf(error), error);
    }
  }

  async #counter(): Promise<void> {
    const book = await this.#openBook();
    await this.#record("increment", {}, async (draft) => {
      const count = this.#chance(0.8)
        ? await book.increment("counter", 1)
        : Number(await book.update("counter", (value) => Number(value) + 1, { initial: 0 }));
      draft.reads = { "book/counter": count === 1 ? null : count - 1 };
      draft.writes = { "book/counter": count };
    });
  }

  /** Moves money and adds a receipt, or only looks at all accounts, with pauses between the reads. */
  #transfer(): Promise<void> {
    const first = this.#upTo(2);
    const [from = "", to = "", other = ""] = [0, 1, 2].map((step) => accounts[(first + step) % 3]);
    return this.#transaction("transfer", async (tx, draft) => {
      const book = tx.open(Book);
      const read = async (account: string): Promise<number> => {
        const value = await book.get(account);
        draft.reads = { ...draft.reads, [`book/${account}`]: value ?? null };
        if (this.#chance(0.3)) await this.#pause(200);
        return centsOf(value ?? null);
      };
      const [ofFrom, ofTo] = this.#chance(0.5)
        ? await Promise.all([read(from), read(to)])
        : [await read(from), await read(to)];
      if (this.#chance(0.25)) return void (await read(other));
      const [tag, cents] = [this.#tag(), 1 + this.#upTo(20)];
      const [paid, received] = [`${ofFrom - cents} ${tag}`, `${ofTo + cents} ${tag}`];
      draft.writes = { [`book/${from}`]: paid, [`book/${to}`]: received };
      draft.job = tag;
      await book.set(from, paid);
      await book.set(to, received);
      await tx.open(Receipts).add(tag, { id: tag });
      if (this.#chance(0.15)) throw new ChangedMyMind();
    });
  }

  /** Books a seat if one is free. Only a conflict over the whole range keeps two from taking the last one. */
  #seats(): Promise<void> {
    return this.#transaction("seats", async (tx, draft) => {
      const cache = tx.open(Cache);
      const taken: Record<string, string> = {};
      for await (const [key, value] of cache.entries({ prefix: "seat-" }))
        taken[`cache/${key}`] = value;
      Object.assign(draft, { reads: taken, ranges: ["cache/seat-"] });
      await this.#pause(300);
      if (Object.keys(taken).length >= seatsMax) return;
      const tag = this.#tag();
      const ttlMs = 300 + this.#upTo(1_500);
      Object.assign(draft, { writes: { [`cache/seat-${tag}`]: tag }, ttlMs });
      await cache.set(`seat-${tag}`, tag, { ttlMs });
    });
  }

  async #cache(): Promise<void> {
    this.#openedCache ??= await this.#node.open(Cache);
    const cache = this.#openedCache;
    const key = `text-${this.#setting.process % 2}`;
    const name = `cache/${key}`;
    const [value, ttlMs] = [this.#tag(), this.#chance(0.3) ? 8_000 : 200 + this.#upTo(2_000)];
    await this.#record("set with a TTL", { [name]: value }, (draft) => {
      draft.ttlMs = ttlMs;
      return cache.set(key, value, { ttlMs });
    });
    for (let reads = 0; reads < 3 && !this.#resting.signal.aborted; reads++) {
      await this.#pause(1_500);
      await this.#record("get", {}, async (draft) => {
        draft.reads = { [name]: (await cache.get(key)) ?? null };
      });
    }
  }

  /** Holds a lock for a while, and writes under it without looking at its signal. */
  async #lock(): Promise<void> {
    const askedAt = this.#setting.now();
    const lock = await this.#node.lock("door", { waitMs: 3_000 });
    const end = this.#hold("lock", lock, askedAt);
    await this.#pause(this.#chance(0.3) ? 7_000 : 500);
    await this.#transaction(
      "fenced write",
      async (tx, draft) => {
        const value = `${lock.token} ${this.#tag()}`;
        draft.writes = { "book/fence": value };
        await tx.open(Book).set("fence", value);
      },
      { lock },
    );
    end();
    await lock.release();
  }

  async #list(): Promise<void> {
    const list = await this.#node.open(Line);
    await this.#callStructure(Line, () => {
      const [value, index] = [this.#tag(), 1 + this.#upTo(1)];
      const insert = () =>
        list.insert(index, value).catch((error: unknown) => {
          if (!isMosaikError(error, "REJECTED")) throw error;
          return error.code;
        });
      return [
        [{ method: "push", value }, () => list.push(value)],
        [{ method: "unshift", value }, () => list.unshift(value)],
        [{ method: "insert", index, value }, insert],
        [{ method: "shift" }, () => list.shift()],
        [{ method: "pop" }, () => list.pop()],
        [{ method: "values" }, () => collect(list)],
      ];
    });
  }

  async #set(): Promise<void> {
    const set = await this.#node.open(Members);
    await this.#callStructure(Members, () => {
      const value = `member-${this.#upTo(2)}`;
      return [
        [{ method: "add", value }, () => set.add(value)],
        [{ method: "delete", value }, () => set.delete(value)],
        [{ method: "has", value }, () => set.has(value)],
        [{ method: "values" }, () => collect(set)],
      ];
    });
  }

  async #priorityQueue(): Promise<void> {
    const queue = await this.#node.open(Ranking);
    await this.#callStructure(Ranking, () => {
      const [priority, key, value] = [this.#upTo(3), `key-${this.#upTo(4)}`, this.#tag()];
      const set: Choice = [
        { method: "set", priority, key, value },
        () => queue.set(key, value, { priority }),
      ];
      // There are more sets than pops, so that the queue often reaches its capacity.
      return [
        set,
        set,
        set,
        [{ method: "popMin" }, () => queue.popMin().then((entry) => entry && showRanked(entry))],
        [{ method: "popMax" }, () => queue.popMax().then((entry) => entry && showRanked(entry))],
        [{ method: "values" }, () => collect(queue).then((entries) => entries.map(showRanked))],
      ];
    });
  }

  /** Makes up to three calls at once. Each is drawn from a fresh list of choices. */
  async #callStructure({ name }: { name: string }, choices: () => Choice[]): Promise<void> {
    const { process, random, report, now } = this.#setting;
    const chosen = Array.from({ length: 1 + this.#upTo(2) }, () => sample(random, choices(), 1));
    const calls = chosen.flat().map(async ([call, run]) => {
      const id = this.#tag();
      const begun = { structure: name, call, calledAt: now() };
      const note = (end: Omit<StructureOperation, keyof typeof begun>): void =>
        report({ kind: "structure", process, id, operation: { ...begun, ...end } });
      note({ outcome: "unknown", returnedAt: Number.MAX_VALUE });
      try {
        const result = ((await run()) ?? null) as StructureResult;
        note({ outcome: "ok", result, returnedAt: now() });
      } catch (error) {
        const outcome = this.#outcomeOf(error);
        // A write with an unknown outcome may still take effect after its call has failed.
        const returnedAt = outcome === "unknown" ? Number.MAX_VALUE : now();
        note({ outcome, returnedAt, ...(isMosaikError(error) && { error: error.code }) });
      }
    });
    await Promise.all(calls);
  }

  /** Opens the queue of the schedule, and starts a worker on it the first time. */
  async #openTicks(): Promise<Queue<string>> {
    const { process, report, now } = this.#setting;
    if (this.#openedTicks === undefined) {
      this.#openedTicks = await this.#node.open(Ticks);
      this.#openedTicks.work(
        (_, { id }) => report({ kind: "job-ran", process, job: id, at: now() }),
        { concurrency: 4 },
      );
    }
    return this.#openedTicks;
  }

  async #openSyncs(): Promise<Queue<string>> {
    if (this.#openedSyncs === undefined) {
      this.#openedSyncs = await this.#node.open(Syncs);
      this.#openedSyncs.work(async (_, { id, scheduledAt }) => {
        if (id !== `sync@${scheduledAt?.toISOString()}` || Number(scheduledAt) % syncEveryMs !== 0)
          this.#unexpected(`the job ${id} was given the time ${Number(scheduledAt)}`);
        await sleep(this.#setting.clock, this.#upTo(2 * syncEveryMs));
      });
    }
    return this.#openedSyncs;
  }

  /** Works on the jobs of a schedule, which it stores at its start and now and then again, as a new process would. */
  async #scheduleJobs(): Promise<void> {
    const { process, report, now } = this.#setting;
    const ticks = await this.#openTicks();
    const syncs = await this.#openSyncs();
    if (this.#hasScheduled && !this.#chance(0.1)) return;
    try {
      await syncs.schedule("sync", { everyMs: syncEveryMs }, "sync");
      await ticks.schedule("tick", `*/${tickEveryMs / 1_000} * * * * *`, "tick", {
        overlap: "allow",
      });
    } catch (error) {
      if (isMosaikError(error, "UNKNOWN_OUTCOME")) return;
      throw error;
    }
    this.#hasScheduled = true;
    report({ kind: "scheduled", process, at: now() });
  }

  async #elect(): Promise<void> {
    const askedAt = this.#setting.now();
    const turn = new AbortController();
    const lead = async (leadership: Leadership): Promise<void> => {
      const end = this.#hold("election", leadership, askedAt);
      // Some leaders end by themselves, and some of those by throwing.
      const forMs = this.#chance(0.3) ? this.#upTo(3_000) : Number.POSITIVE_INFINITY;
      await sleep(this.#setting.clock, forMs, leadership.signal).catch(() => {});
      end();
      if (this.#chance(0.3)) throw new ChangedMyMind();
      if (!leadership.signal.aborted) turn.abort();
    };
    await this.#node.lead("importer", lead, { signal: turn.signal }).catch((error: unknown) => {
      if (error !== turn.signal.reason) throw error;
    });
  }

  #schedule(): Promise<void> {
    const askedAt = this.#setting.now();
    return this.#node.schedule("report", `*/${scheduleEveryMs / 1_000} * * * * *`, async (run) => {
      const end = this.#hold("schedule", run, askedAt, {
        scheduledFor: run.scheduledAt.getTime(),
        idempotencyKey: run.idempotencyKey,
      });
      await this.#pause(600);
      end();
    });
  }

  async #watch(): Promise<void> {
    const book = await this.#openBook();
    using whole = book.watch({ after: 0 });
    using ofKey = book.watch({ after: 0, key: watchedKey });
    using ofPrefix = book.watch({ after: 0, prefix: watchedPrefix });
    await Promise.all([
      this.#follow("watch", whole),
      this.#follow("key watch", ofKey),
      this.#follow("prefix watch", ofPrefix),
    ]);
  }

  async #follow(
    copier: Copier,
    events: ReturnType<SharedMap<string, string | number>["watch"]>,
  ): Promise<void> {
    let copy = new Map<string, string | number>();
    for await (const event of events) {
      if (event.kind === "resync") copy = new Map(event.view.entries());
      else {
        for (const change of event.changes) {
          if (change.kind === "set") copy.set(change.key, change.value);
          else this.#unexpected(`a watcher got "${change.kind}", although nothing is ever removed`);
        }
      }
      this.#reportCopy(copier, event.version, copy);
      if (this.#chance(0.05)) await this.#pause(1_000);
    }
  }

  async #replica(): Promise<void> {
    await using replica = await (await this.#openBook()).replica();
    this.#reportCopy("replica", replica.version, replica.entries());
    for await (const _ of replica.changes())
      this.#reportCopy("replica", replica.version, replica.entries());
  }

  async #work(): Promise<void> {
    const { process, report, now, clock } = this.#setting;
    const receipts = await this.#node.open(Receipts);
    receipts.work((job) => report({ kind: "job-ran", process, job, at: now() }), {
      concurrency: 4,
    });
    await sleep(clock, Number.POSITIVE_INFINITY, this.#stopping.signal).catch(() => {});
  }

  #reportCopy(
    of: Copier,
    version: number,
    entries: Iterable<readonly [string, string | number]>,
  ): void {
    const values = Object.fromEntries([...entries].map(([key, value]) => [`book/${key}`, value]));
    this.#setting.report({ kind: "copy", process: this.#setting.process, of, version, values });
  }

  /** Reports that something exclusive is held until its signal aborts, or until the returned function is called. */
  #hold(
    name: string,
    { token, signal }: { readonly token: number; readonly signal: AbortSignal },
    askedAt: number,
    extra?: { readonly scheduledFor: number; readonly idempotencyKey: string },
  ): () => void {
    const { process, report, now } = this.#setting;
    if (signal.aborted) return () => {};
    const id = this.#tag();
    report({ kind: "held", process, id, name, token, askedAt, at: now(), ...extra });
    const end = (): void =>
      report({
        kind: "ended",
        process,
        id,
        at: now(),
        isLost: isMosaikError(signal.reason, "LEASE_LOST"),
      });
    signal.addEventListener("abort", end);
    return end;
  }

  /** Runs a transaction. Each attempt counts as an operation, and all but the last have promised to write nothing. */
  async #transaction(
    name: string,
    body: (tx: Parameters<Parameters<Client["transaction"]>[0]>[0], draft: Draft) => Promise<void>,
    options: Parameters<Client["transaction"]>[1] = {},
  ): Promise<void> {
    const calledAt = this.#setting.now();
    let attempt: { id: string; draft: Draft } | undefined;
    const finish = (outcome: Operation["outcome"], error?: unknown): void => {
      if (attempt !== undefined) this.#finish(attempt.id, attempt.draft, outcome, error);
    };
    try {
      await this.#node.transaction(async (tx) => {
        finish("failed");
        const current = { id: this.#tag(), draft: this.#draft(name, calledAt, {}) };
        attempt = current;
        await body(tx, current.draft);
        this.#begin(current.id, current.draft);
      }, options);
      finish("ok");
    } catch (error) {
      finish(this.#outcomeOf(error), error);
    }
  }

  async #record(
    name: string,
    writes: Values,
    run: (draft: Draft) => Promise<unknown>,
    id: string = this.#tag(),
  ): Promise<void> {
    const draft = this.#draft(name, this.#setting.now(), writes);
    const running = run(draft);
    this.#begin(id, draft);
    try {
      await running;
      this.#finish(id, draft, draft.outcome === "failed" ? "failed" : "ok");
    } catch (error) {
      this.#finish(id, draft, this.#outcomeOf(error), error);
    }
  }

  #draft(name: string, calledAt: number, writes: Values): Draft {
    return { name, calledAt, returnedAt: Number.MAX_VALUE, outcome: "unknown", reads: {}, writes };
  }

  #begin(id: string, draft: Draft): void {
    this.#setting.report({
      kind: "call",
      process: this.#setting.process,
      id,
      operation: { ...draft },
    });
  }

  #finish(id: string, draft: Draft, outcome: Operation["outcome"], error?: unknown): void {
    const { process, report, now } = this.#setting;
    const code = isMosaikError(error) ? { error: error.code } : {};
    report({
      kind: "return",
      process,
      id,
      operation: { ...draft, ...code, outcome, returnedAt: now() },
    });
  }

  #outcomeOf(error: unknown): Operation["outcome"] {
    if (error instanceof ChangedMyMind || isRefusal(error)) return "failed";
    if (!isMosaikError(error, "UNKNOWN_OUTCOME")) this.#unexpected(error);
    return "unknown";
  }

  #unexpected(error: unknown): void {
    const message = `unexpected: ${error instanceof Error ? error.stack : error}`;
    this.#setting.report({ kind: "violation", process: this.#setting.process, message });
  }

  /** A text that is used once in the whole run. */
  #tag(): string {
    return `${this.#setting.process}.${this.#setting.life}.${++this.#count}`;
  }

  #pause(msMax: number): Promise<void> {
    return sleep(this.#setting.clock, this.#upTo(msMax));
  }

  #upTo(max: number): number {
    return randomInteger(this.#setting.random, 0, max);
  }

  #chance(probability: number): boolean {
    return this.#setting.random.next() < probability;
  }
}

async function collect<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const all: Item[] = [];
  for await (const item of items) all.push(item);
  return all;
}

/** The number at the start of the value of an account. */
export function centsOf(value: Values[string]): number {
  return value === null ? openingCents : Number.parseInt(String(value), 10);
}
