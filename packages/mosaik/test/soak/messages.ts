import type { Effect } from "../../../store/test/jobs/workflow/simulation/shop/books.ts";
import type { Event } from "../../../store/test/simulation/events.ts";
import type { Role } from "../../../store/test/simulation/program.ts";
import type { Release } from "./release.ts";

/** The argument of a process, as JSON. */
export type Launch = {
  readonly network: string;
  readonly secret: string;
  readonly seeds: readonly string[];
  /** The file to which all processes append their entries. */
  readonly journal: string;
  /** The reading of {@link machineMs} at which the checker's time is zero. */
  readonly originMs: number;
  /** The ports that it cannot reach at its start. */
  readonly blocked: readonly number[];
  readonly release: Release;
  readonly life: number;
  readonly seed: number;
} & Part;

/** What a process runs: one data node, some clients, or a greedy client. */
export type Part =
  | {
      readonly kind: "data node";
      readonly port: number;
      readonly dir: string;
      readonly founders: number;
      readonly spaces: readonly string[];
      readonly hasPulse: boolean;
    }
  | { readonly kind: "clients"; readonly clients: readonly ClientPlan[] }
  | { readonly kind: "greedy client"; readonly flood: FloodName };

/** A client, which is a node of its own. The checks know it as the process `number`. */
interface ClientPlan {
  readonly number: number;
  readonly port: number;
  readonly roles: readonly ClientRole[];
}

/** What a client does: a role of the program of `pnpm sim data`, or a part of another workload. */
export type ClientRole = Role | "append" | BackgroundRole;
/** The parts of the other workloads that run for as long as their process. */
export type BackgroundRole =
  | "follow"
  | "consume"
  | "stream"
  | "topic"
  | "serve"
  | "call"
  | "pulse"
  | "old-shop"
  | "new-shop";

/** What a greedy client can flood the data nodes with. */
export const floodNames = ["small-writes", "bulk-writes", "large-writes", "bulk-reads"] as const;
export type FloodName = (typeof floodNames)[number];

/** What differs between the kinds of process. */
export interface Running {
  describe(): Omit<Heartbeat, "at">;
  obey(order: Order): Promise<void>;
  close(): Promise<unknown>;
}

/** What the parent tells a process. */
export type Order =
  | { readonly kind: "block"; readonly ports: readonly number[] }
  /** Clients start or stop writing. */
  | { readonly kind: "write" | "rest" }
  /** A data node calls `leave()`, unless it is waiting for an earlier call. */
  | { readonly kind: "leave" }
  /** A data node does what `mosaik data recover` does. */
  | { readonly kind: "recover" };

/** What a process says about itself, several times a second. */
export interface Heartbeat {
  readonly at: number;
  readonly isWriting: boolean;
  readonly dataNode?: {
    readonly settled: boolean;
    readonly hasLeft: boolean;
    /** Its replicas, by the name of their space. */
    readonly holds: Readonly<Record<string, Replica>>;
  };
}

/** What a data node says about a space that it holds. */
export interface Replica {
  readonly online: boolean;
  readonly state: string;
  readonly reason: string | undefined;
  readonly instance: string;
  /** The level of the store's rules. */
  readonly machineVersion: number | undefined;
  readonly alarms: readonly string[];
  /** Set if it leads the space: its term, how many voters answer, and how many there should be. */
  readonly leads?: { readonly term: number; readonly voters: number; readonly target: number };
}

/** A line of the journal: an event of a program, something to count, or a time in which the timers of a client did not run. */
export type Line =
  | Event
  | EventLogLine
  | CallLine
  | ShopLine
  | PulseLine
  | { readonly kind: "count"; readonly what: string; readonly times?: number }
  | {
      readonly kind: "stall";
      readonly process: number;
      readonly from: number;
      readonly to: number;
    };

/** An append, with all its repetitions. */
export interface Append {
  readonly kind: "append";
  readonly value: string;
  readonly calledAt: number;
  /** `failed`: every call has promised that nothing was written. */
  readonly outcome: "ok" | "failed" | "unknown";
  readonly returnedAt: number;
}

/** An append, or an event that somebody has seen at an offset. */
type EventLogLine =
  | Append
  | {
      readonly kind: "event";
      readonly seenBy: "producer" | "follower" | "worker";
      readonly process: number;
      readonly value: string;
      readonly offset: number;
    };

/** What has happened to a call. It is `refused` if its caller was promised that it has not run. */
export interface CallLine {
  readonly kind: "function";
  readonly id: string;
  readonly fate: "ran" | "refused" | "answered";
}

/** A client's write or a data node's command was acknowledged, or a data node has received an item. Data nodes go by their ports. */
type PulseLine = { readonly kind: "pulse"; readonly process: number; readonly at: number } & (
  | { readonly of: "writes" }
  | { readonly of: "commands"; readonly count: number }
  | { readonly of: "items"; readonly producer: number }
);

/** An entry in the books of an order. */
type ShopLine = { readonly order: number } & (
  | { readonly kind: "step"; readonly name: string; readonly attempt: number }
  | { readonly kind: "effect"; readonly idempotencyKey: string; readonly effect: Effect }
);

/** A monotonic clock that all processes of a machine share, in milliseconds. */
export function machineMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}
