/** The content of some keys, by `collection/key`. A key that has no value is `null`. */
export type Values = Readonly<Record<string, string | number | null>>;

/** The application's data after one write of the log. */
export interface Step {
  readonly version: number;
  /** When a data node first applied it. */
  readonly at: number;
  /** `epoch`: the key space was started, restored or recovered, and `changes` is its whole content. */
  readonly cause: "write" | "expiry" | "epoch";
  readonly changes: Values;
  readonly state: Values;
}

/** One call of a program, or one attempt of a transaction, with what it saw and did. */
export interface Operation {
  readonly name: string;
  readonly calledAt: number;
  readonly returnedAt: number;
  /** `failed`: it promised that nothing was written. `unknown`: it made no promise, or its process died. */
  readonly outcome: "ok" | "failed" | "unknown";
  readonly error?: string;
  /** Values that it read, which must all have been there at one moment. */
  readonly reads: Values;
  /** Prefixes of which it has read every key, so that no key beside `reads` existed. */
  readonly ranges?: readonly string[];
  /** Values that a failed comparison has ruled out. */
  readonly excluded?: Values;
  /** What it wrote or tried to write. One of the values is a text that no other operation writes. */
  readonly writes: Values;
  /** The ids of the writes that its process had begun before it, and not awaited. It must come after those that succeed. */
  readonly follows?: readonly string[];
  /** The TTL of what it wrote. */
  readonly ttlMs?: number;
  /** The id of a job that it added or tried to add. */
  readonly job?: string;
}

/** A call on the list, the set or the priority queue. `values` iterates over any of them. */
export type StructureCall =
  | { readonly method: "values" | "shift" | "pop" | "popMin" | "popMax" }
  | { readonly method: "push" | "unshift" | "add" | "delete" | "has"; readonly value: string }
  | { readonly method: "insert"; readonly index: number; readonly value: string }
  | {
      readonly method: "set";
      readonly priority: number;
      readonly key: string;
      readonly value: string;
    };

/** What such a call has returned. `null` stands for `undefined`, and `"REJECTED"` for an index outside the list. */
export type StructureResult = string | boolean | readonly string[] | null;

/** A {@link StructureCall} with its outcome. It has a result if the outcome is `ok`. */
export interface StructureOperation
  extends Pick<Operation, "calledAt" | "returnedAt" | "outcome" | "error"> {
  readonly structure: string;
  readonly call: StructureCall;
  readonly result?: StructureResult;
}

/** What keeps a copy of the book, or of a part of it. */
export type Copier = "watch" | "key watch" | "prefix watch" | "replica";

/** Something that a program has seen. Times are those of the one clock that the checker trusts, in milliseconds. */
export type Event = {
  readonly process: number;
} /** A write begins. If its process dies, this is all that is known of it. */ & (
  | { readonly kind: "call"; readonly id: string; readonly operation: Operation }
  | { readonly kind: "return"; readonly id: string; readonly operation: Operation }
  /** A call on a structure begins, and is reported again when it has ended. */
  | { readonly kind: "structure"; readonly id: string; readonly operation: StructureOperation }
  /** A call of `queue.schedule` has resolved. */
  | { readonly kind: "scheduled"; readonly at: number }
  /** A lock, a leadership or a scheduled run begins. It was asked for at `askedAt`. */
  | {
      readonly kind: "held";
      readonly id: string;
      readonly name: string;
      readonly token: number;
      readonly askedAt: number;
      readonly at: number;
      /** The time of the schedule that it runs for. */
      readonly scheduledFor?: number;
      readonly idempotencyKey?: string;
    }
  /** Its signal has aborted, or its holder has stopped relying on it. */
  | { readonly kind: "ended"; readonly id: string; readonly at: number; readonly isLost: boolean }
  /** The content of a watcher's copy or of a replica. */
  | {
      readonly kind: "copy";
      readonly of: Copier;
      readonly version: number;
      readonly values: Values;
    }
  | { readonly kind: "job-ran"; readonly job: string; readonly at: number }
  /** Something that must never happen, such as an error that the API does not document. */
  | { readonly kind: "violation"; readonly message: string }
);
