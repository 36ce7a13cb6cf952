// The application: three releases of one workflow, written as people write it.
import { type Clock, isMosaikError, PermanentError, RetryLaterError } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import type { Process } from "@mosaik/simulator";
import { defineMap } from "@mosaik/store";
import { defineQueue, defineSignal, type JobRun, type Step } from "@mosaik/store/jobs";
import { z } from "zod";
import type { Books, Effect, Receipt } from "./books.ts";
import { markPaid } from "./invoices.ts";
import type { Flaw, Order, Plan, Release } from "./plan.ts";

/** The number of items that are reserved for each order. */
export const Reserved = defineMap("shop-reserved", { schema: z.number() });
export const Note = defineSignal("note", { schema: z.number() });
export const Checkout = defineSignal("checkout", { schema: z.number() });
export const Withdrawal = defineSignal("withdrawal", { schema: z.number() });
/** Orders are shipped under one of these locks. */
export const docks = ["shop dock 0", "shop dock 1"];

/** The old release writes a number. The new release writes an object, and reads both. */
export type Numbered = number | { readonly number: number };
export const numberOf = (value: Numbered): number =>
  typeof value === "number" ? value : value.number;

/** The definitions that differ between releases. The queue has the default retries. */
export function definitionsOf(release: Release, flaw?: Flaw) {
  const schemaWith = (breaking: Flaw): z.ZodType<Numbered, Numbered> => {
    if (release === "old") return z.number();
    if (release === "bad" && flaw === breaking)
      return z.object({ number: z.number(), vat: z.number() });
    return z.union([z.number(), z.object({ number: z.number() })]);
  };
  return {
    Orders: defineQueue<Numbered, Receipt>("shop-orders", { schema: schemaWith("value-schema") }),
    Approval: defineSignal("approval", { schema: schemaWith("signal-schema") }),
  };
}

const oldSteps = [
  "check",
  "reserve",
  "fax",
  "charge",
  "invoice",
  "note:*",
  "print:*",
  "decision",
  "quote:*",
  "ship",
  "sms",
  "mail",
  "audit",
] as const;
/** The new release has removed the fax, which stays listed for the older orders. */
const newSteps = [...oldSteps, "screen", "insure"] as const;
type StepName =
  | Exclude<(typeof newSteps)[number], `${string}*`>
  | `${"note" | "print" | "quote"}:${string}`;

/** The option `steps` of a release. All releases share one handler, so the type has the names of all. */
export function stepsOf(release: Release): readonly (typeof newSteps)[number][] {
  return release === "old" ? oldSteps : newSteps;
}

/** Lets one call run at a time, like `p-limit`. All jobs of a process share it. */
export class Limiter {
  /** The calls that hold the permit or wait for it. */
  calls = 0;
  #last: Promise<unknown> = Promise.resolve();

  run<Value>(call: () => Promise<Value>): Promise<Value> {
    this.calls++;
    const result = this.#last.then(call).finally(() => this.calls--);
    this.#last = result.catch(() => {});
    return result;
  }
}

/** What a handler needs of its process. */
export interface Host {
  readonly plan: Plan;
  readonly process: Pick<Process, "node" | "dice"> & { readonly clock: Clock };
  readonly release: Release;
  readonly limiter: Limiter;
  /** The number of handlers that are waiting for a lock. */
  lockWaits: number;
  trace(line: string): void;
}

/** One run of an order. */
export class Fulfilment {
  readonly #host: Host;
  readonly #order: Order;
  readonly #books: Books;
  readonly #run: JobRun<StepName>;

  constructor(host: Host, order: Order, books: Books, run: JobRun<StepName>) {
    this.#host = host;
    this.#order = order;
    this.#books = books;
    this.#run = run;
  }

  async handle(): Promise<Receipt> {
    const { plan, release, limiter } = this.#host;
    const run = this.#run;
    if (plan.reusesName) await (release === "old" ? this.#step("check") : run.sleep("check", 1));
    const reserve = (step: Step, items: number) =>
      step.transaction((tx) => tx.open(Reserved).increment(run.id, items));
    await run.step("reserve", (step) => reserve(step, 1), {
      compensate: (_, step) => reserve(step, -1),
    });
    if (release === "old") await this.#step("fax");
    else if (run.has("screen")) await this.#step("screen");
    await limiter.run(() => this.#charge());
    await run.step("invoice", (step) => markPaid(this.#host.process, release, this.#order, step));
    if (this.#has("handler-throws")) throw new TypeError("the bad release has a bug");
    if (release !== "old" && run.has("insure")) await this.#undoable("insure", "uninsure");

    const notes = await this.#collectNotes();
    const { Approval } = definitionsOf(release, plan.flaw);
    const decision = await run.race(
      "decision",
      { approval: Approval, withdrawal: Withdrawal },
      { timeoutMs: this.#order.decision === "timeout" ? 500 : 86_400_000 },
    );
    if (decision.winner !== "approval") throw new PermanentError(decision.winner);

    await Promise.race([this.#step("quote:air"), this.#step("quote:sea", failOnce)]);
    await this.#ship();
    await this.#notify();
    void this.#step("audit", failOnce);
    return { notes, approval: numberOf(decision.value) };
  }

  #charge(): Promise<void> {
    const { bank } = this.#order;
    return this.#undoable("charge", "refund", async (step, apply) => {
      if (bank === "declines") throw new PermanentError("the card was declined");
      if (bank === "down") failOnce(step);
      const requests = this.#books.executions.filter(({ name }) => name === "charge").length;
      if (bank === "busy" && requests === 1) throw new RetryLaterError("429", { delayMs: 700 });
      apply();
      if (bank === "slow" && step.attempt === 1)
        await sleep(this.#host.process.clock, 60_000, step.signal);
    });
  }

  async #collectNotes(): Promise<number[]> {
    const notes: number[] = [];
    for (let round = 0; ; round++) {
      const signals = { note: Note, checkout: Checkout };
      const { winner, value: note } = await this.#run.race(`note:${round}`, signals);
      if (winner !== "note") return notes;
      await this.#step(`print:${round}`);
      notes.push(note);
    }
  }

  async #ship(): Promise<void> {
    const { number, carrier } = this.#order;
    const host = this.#host;
    host.lockWaits++;
    const dock = docks[number % docks.length] ?? "";
    await using _lock = await host.process.node.lock(dock).finally(() => host.lockWaits--);
    await this.#undoable("ship", "recall", (step, apply) => {
      if (this.#has("step-throws")) throw new TypeError("the bad release has a bug");
      if (carrier === "refuses") throw new PermanentError("there is no such address");
      if (carrier === "down") failOnce(step);
      if (carrier === "outage" && step.attempt <= 5) throw new Error("503");
      apply();
    });
  }

  /** The fallback depends on a field of the step's error, which every run must get. */
  async #notify(): Promise<void> {
    try {
      await this.#step("sms", () => {
        throw Object.assign(new PermanentError("the customer has no phone"), { status: 404 });
      });
    } catch (error) {
      const cause = isMosaikError(error, "STEP_FAILED") ? error.cause : undefined;
      if (!(cause instanceof Error && "status" in cause && cause.status === 404)) throw error;
      await this.#step("mail");
    }
  }

  /** A step with an effect in another system, and the compensation that takes the effect back. */
  #undoable(
    effect: Effect & StepName,
    inverse: Effect,
    request: (step: Step, apply: () => void) => unknown = (_, apply) => apply(),
  ): Promise<void> {
    const apply = (what: Effect, step: Step): void => {
      this.#trace(`has the effect ${what}`);
      this.#books.apply(step.idempotencyKey, what);
    };
    return this.#run.step(
      effect,
      (step) => this.#execute(effect, step, () => request(step, () => apply(effect, step))),
      {
        timeoutMs: 1_000,
        compensate: (_, step) => this.#execute(inverse, step, () => apply(inverse, step)),
      },
    );
  }

  #step(name: StepName, work: (step: Step) => void = () => {}): Promise<void> {
    return this.#run.step(name, (step) => this.#execute(name, step, () => work(step)));
  }

  /** A request takes time on its way there and back. Once it is sent, no signal stops it. */
  async #execute(name: string, { attempt }: Step, work: () => unknown): Promise<void> {
    const { clock, dice } = this.#host.process;
    this.#books.execute(name, attempt);
    this.#trace(`executes ${name}, attempt ${attempt}`);
    await sleep(clock, dice.between(1, 80));
    await work();
    await sleep(clock, dice.between(1, 80));
  }

  #has(flaw: Flaw): boolean {
    return this.#host.release === "bad" && this.#host.plan.flaw === flaw;
  }

  #trace(what: string): void {
    this.#host.trace(`runs ${this.#run.id} with token ${this.#run.token}: ${what}`);
  }
}

function failOnce({ attempt }: Step): void {
  if (attempt === 1) throw new Error("503");
}
