import { isMosaikError } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import type { Period, Process, Program, Simulation } from "@mosaik/simulator";
import type { RegisterInput } from "@mosaik/testing";
import type { Journal } from "../../simulation/journal.ts";
import { defineAll, type Outcome, registers, type Tenant, type Write } from "./tenant.ts";

export const roles = ["registers", "count", "line", "log", "jobs", "cache", "lock"] as const;
export type Role = (typeof roles)[number];

/** The errors after which nothing was written. */
const refusals = ["UNAVAILABLE", "NO_QUORUM", "CONFLICT", "TIMEOUT", "LEASE_LOST", "CLOSED"];

/** What the processes of a seed share. */
export interface Stage {
  readonly sim: Simulation;
  /** The holders of the locks. */
  readonly journal: Journal;
  /** The calls that are under way. */
  readonly pending: Set<Promise<unknown>>;
  /** The codes of the errors that calls have failed with, and when. */
  readonly errors: { readonly code: string; readonly at: number }[];
  /** The jobs and locks that were cut short. */
  readonly interrupted: (Period & { readonly what: string })[];
  /** The last number that was written to a register. */
  serial: number;
}

/** An application that uses one tenant. Each process has a release of its own, whose definitions name any space. */
export class Application implements Program {
  readonly #stage: Stage;
  readonly #process: Process;
  readonly #tenant: Tenant;
  readonly #definitions: ReturnType<typeof defineAll>;

  constructor(stage: Stage, process: Process, tenant: Tenant, played: readonly Role[]) {
    this.#stage = stage;
    this.#process = process;
    this.#tenant = tenant;
    const space = process.dice.pick([tenant.home, ...stage.sim.conditions.spaces]);
    this.#definitions = defineAll(tenant.name, space);
    const steps: Record<Role, () => Promise<unknown>> = {
      registers: () => this.#useRegister(),
      count: () => this.#count(),
      line: () => this.#push(),
      log: () => this.#append(),
      jobs: () => this.#addJob(),
      cache: () => this.#cache(),
      lock: () => this.#lock(),
    };
    for (const role of played) void this.#repeat(steps[role]);
    void this.#work();
  }

  ended(isCrash: boolean): void {
    this.#stage.journal.exited(this.#process.machine.number, this.#stage.sim.now, isCrash);
  }

  async #repeat(step: () => Promise<unknown>): Promise<void> {
    const { sim, pending } = this.#stage;
    const process = this.#process;
    while (!process.isClosing) {
      await this.#pause(700);
      if (!sim.isStormy || process.isClosing) continue;
      const call = Promise.race([step().catch((error) => this.#outcomeOf(error)), process.ended]);
      pending.add(call);
      await call;
      pending.delete(call);
    }
  }

  async #useRegister(): Promise<void> {
    const { sim } = this.#stage;
    const { node, dice, machine } = this.#process;
    const numbers = await node.open(this.#definitions.numbers);
    const key = dice.pick(registers);
    const history = this.#tenant.histories[key];
    const record = async (input: RegisterInput, call: () => Promise<number | undefined>) => {
      const operation = { client: machine.number, input, calledAt: sim.now };
      history.push(operation);
      try {
        const output = await call();
        if (this.#process.isAlive) Object.assign(operation, { output, returnedAt: sim.now });
        return output;
      } catch (error) {
        if (this.#outcomeOf(error) === "failed") history.splice(history.indexOf(operation), 1);
        return undefined;
      }
    };
    const expected = await record({ kind: "read" }, async () => {
      const value = await numbers.get(key);
      if (value === undefined) this.#violation(`finds no "${key}" in ${this.#tenant.name}`);
      return value;
    });
    const value = ++this.#stage.serial;
    if (expected === undefined || dice.chance(0.5))
      await record({ kind: "write", value }, () => numbers.set(key, value).then(() => undefined));
    else {
      await record({ kind: "swap", expected, value }, async () =>
        Number(await numbers.compareAndSet(key, expected, value)),
      );
    }
  }

  async #count(): Promise<void> {
    const numbers = await this.#process.node.open(this.#definitions.numbers);
    await this.#write("count", async ({ calledAt }) => {
      const token = await numbers.increment("count");
      this.#tenant.counts.push({ token, askedAt: calledAt, at: this.#stage.sim.now });
    });
  }

  /** Pushes values without waiting for the answers, for long enough that a move can begin or end meanwhile. */
  async #push(): Promise<void> {
    const line = await this.#process.node.open(this.#definitions.line);
    await this.#burst(() => this.#write("line", ({ value }) => line.push(value)));
  }

  async #append(): Promise<void> {
    const log = await this.#process.node.open(this.#definitions.log);
    await this.#burst(() =>
      this.#write("log", async (write) => {
        write.offset = (await log.append(write.value)).offset;
      }),
    );
  }

  async #burst(write: () => Promise<void>): Promise<void> {
    const { dice } = this.#process;
    const gapMsMax = dice.pick([3, 30, 150]);
    const writes: Promise<void>[] = [];
    for (let left = dice.between(1, 12); left > 0; left--) {
      writes.push(write());
      if (dice.chance(0.8)) await this.#pause(gapMsMax);
    }
    await Promise.all(writes);
  }

  async #addJob(): Promise<void> {
    const { node, dice } = this.#process;
    const jobs = await node.open(this.#definitions.jobs);
    const delayMs = dice.chance(0.5) ? 0 : dice.between(1, 3_000);
    await this.#write("jobs", ({ value }) => jobs.add(value, { id: value, delayMs }), delayMs);
  }

  async #cache(): Promise<void> {
    const { node, dice } = this.#process;
    const cache = await node.open(this.#definitions.cache);
    const ttlMs = dice.between(100, 3_000);
    await this.#write("cache", ({ value }) => cache.set(value, value, { ttlMs }), ttlMs);
  }

  /** Holds the lock for a while, and writes under it without looking at its signal. */
  async #lock(): Promise<void> {
    const { sim, journal } = this.#stage;
    const { node, dice, machine } = this.#process;
    const { lock: name, home, lockTokens } = this.#tenant;
    const askedAt = sim.now;
    // The space is a part of the name of a lock, so every release names the same.
    const options = { space: home, waitMs: 3_000, leaseMs: 1_500 };
    const lock = await node.lock(name, options).catch((error: unknown) => {
      if (!isMosaikError(error, "TIMEOUT")) throw error;
    });
    if (lock === undefined || !this.#process.isAlive) return;
    const { token, signal } = lock;
    const holder = { process: machine.number, id: this.#tag() };
    const end = (): void => journal.take({ kind: "ended", ...holder, at: sim.now, isLost: false });
    sim.trace(`${machine.name} holds ${name} with ${token}`);
    lockTokens.push({ token, askedAt, at: sim.now });
    if (!signal.aborted)
      journal.take({ kind: "held", ...holder, name, token, askedAt, at: sim.now });
    signal.addEventListener("abort", end);
    await this.#pause(dice.pick([100, 500, 3_000]));
    try {
      await node.transaction((tx) => tx.open(this.#definitions.numbers).set("fence", token), {
        lock,
      });
    } catch (error) {
      // A forced move does not wait for a holder for ever.
      if (!isMosaikError(error, "LEASE_LOST")) throw error;
      this.#stage.interrupted.push({ what: `the lock ${name}`, from: askedAt, to: sim.now });
    } finally {
      end();
      await lock.release();
    }
  }

  async #work(): Promise<void> {
    const { sim } = this.#stage;
    const process = this.#process;
    while (!process.isClosing) {
      const jobs = await process.node
        .open(this.#definitions.jobs)
        .catch((error) => void this.#outcomeOf(error));
      if (jobs === undefined) await this.#pause(500);
      else if (!process.isClosing && process.isAlive) {
        jobs.work(
          async (_, { id, token, signal }) => {
            const run = { id, token, at: sim.now, isAborted: false };
            sim.trace(`${process.machine.name} runs ${id} with ${token}`);
            this.#tenant.runs.push(run);
            await this.#pause(process.dice.pick([10, 10, 800]));
            run.isAborted = signal.aborted;
            if (signal.aborted)
              this.#stage.interrupted.push({ what: `the job ${id}`, from: run.at, to: sim.now });
          },
          { concurrency: 4, leaseMs: 1_500 },
        );
        return;
      }
    }
  }

  async #write(
    kind: keyof Tenant["writes"],
    call: (write: Write) => Promise<unknown>,
    afterMs = 0,
  ): Promise<void> {
    const { sim } = this.#stage;
    const write: Write = {
      value: this.#tag(),
      writer: this.#name,
      calledAt: sim.now,
      returnedAt: Number.POSITIVE_INFINITY,
      outcome: "unknown",
      afterMs,
    };
    this.#tenant.writes[kind].push(write);
    write.outcome = await call(write).then(
      () => "ok" as const,
      (error) => this.#outcomeOf(error),
    );
    write.returnedAt = sim.now;
    sim.trace(`${this.#tenant.name}-${kind}: ${JSON.stringify(write)}`);
  }

  #outcomeOf(error: unknown): Outcome {
    // The promises of a dead process still settle.
    if (!this.#process.isAlive) return "unknown";
    if (!isMosaikError(error) || ![...refusals, "UNKNOWN_OUTCOME"].includes(error.code)) {
      this.#violation(`gets ${error instanceof Error ? error.stack : error}`);
      return "unknown";
    }
    this.#stage.sim.trace(`${this.#process.machine.name} gets ${error}`);
    this.#stage.errors.push({ code: error.code, at: this.#stage.sim.now });
    return error.code === "UNKNOWN_OUTCOME" ? "unknown" : "failed";
  }

  #violation(text: string): void {
    const { sim } = this.#stage;
    if (sim.areSetsIntact) sim.violation(`${this.#process.machine.name} ${text}`);
  }

  get #name(): string {
    return `${this.#process.machine.number}.${this.#process.life}`;
  }

  #tag(): string {
    return `${this.#name}.${++this.#stage.serial}`;
  }

  #pause(msMax: number): Promise<void> {
    return sleep(this.#process.clock, this.#process.dice.between(0, msMax));
  }
}
