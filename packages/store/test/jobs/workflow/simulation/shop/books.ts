import type { JobStatus, JobStep } from "../../../../../src/jobs/index.ts";

/** What the shop asks of the bank, the insurer and the carrier. */
export type Effect = "charge" | "refund" | "insure" | "uninsure" | "ship" | "recall";

/** What the handler of a shipped order returns. The numbers are those of signals. */
export interface Receipt {
  readonly notes: readonly number[];
  readonly approval: number;
}

/** A call of `signal()`. Its value carries its place in {@link Books.signals}. */
export interface SentSignal {
  readonly name: string;
  /** It stays `unknown` if the call fails. */
  answer: "accepted" | "refused" | "unknown";
}

/** Everything that has happened to one order. */
export class Books {
  /** The other systems ignore a request whose idempotency key they have seen. */
  readonly effects = new Map<string, Effect>();
  /** The calls of the functions of steps and compensations. */
  readonly executions: { readonly name: string; readonly attempt: number }[] = [];
  readonly signals: SentSignal[] = [];
  /** Whether an operator has tried to cancel the job. */
  isCancelled = false;
  /** The job, its timeline, the items that are reserved for it and its invoice with a copy, as they are in the end. */
  end:
    | {
        job: JobStatus<Receipt>;
        timeline: readonly JobStep[];
        reserved: number;
        invoice: { isPaid: boolean } | undefined;
        copy: unknown;
      }
    | undefined;

  execute(name: string, attempt: number): void {
    this.executions.push({ name, attempt });
  }

  apply(idempotencyKey: string, effect: Effect): void {
    this.effects.set(idempotencyKey, effect);
  }

  count(effect: Effect): number {
    return [...this.effects.values()].filter((one) => one === effect).length;
  }
}
