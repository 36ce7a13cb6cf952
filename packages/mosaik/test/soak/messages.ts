import type { Event } from "../../../store/src/simulation/events.ts";
import type { Role } from "../../../store/src/simulation/program.ts";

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
  /** The name of a bug of `mutants.ts` to plant. */
  readonly planted: string | undefined;
  readonly life: number;
  readonly seed: number;
} & Part;

/** What a process runs: one data node, or some clients. */
export type Part =
  | {
      readonly kind: "data node";
      readonly port: number;
      readonly dir: string;
      readonly founders: number;
    }
  | { readonly kind: "clients"; readonly clients: readonly ClientPlan[] };

/** A client, which is a node of its own. The checks know it as the process `number`. */
interface ClientPlan {
  readonly number: number;
  readonly port: number;
  readonly roles: readonly Role[];
}

/** What the parent tells a process. */
export type Order =
  | { readonly kind: "block"; readonly ports: readonly number[] }
  /** Clients start or stop writing. */
  | { readonly kind: "write" | "rest" }
  /** A data node does what `mosaik data recover` does. */
  | { readonly kind: "recover" };

/** What a process says about itself, several times a second. */
export interface Heartbeat {
  readonly at: number;
  readonly isWriting: boolean;
  readonly dataNode?: {
    readonly settled: boolean;
    readonly online: boolean;
    readonly state: string;
    readonly reason: string | undefined;
    readonly role: string;
    readonly term: number;
    readonly instance: string;
    readonly alarms: readonly string[];
  };
}

/** A line of the journal: an event of a program, or a time in which the timers of a client did not run. */
export type Line =
  | Event
  | {
      readonly kind: "stall";
      readonly process: number;
      readonly from: number;
      readonly to: number;
    };

/** A monotonic clock that all processes of a machine share, in milliseconds. */
export function machineMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}
