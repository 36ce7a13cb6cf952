import type { GroupKey, Node } from "mosaik";
import type { Role } from "../contract.ts";
import type { Reporter } from "../reporter.ts";
import { aggregator } from "./aggregator.ts";
import { recorder } from "./recorder.ts";
import { seed } from "./seed.ts";
import { sensor } from "./sensor.ts";
import { slowReader } from "./slow-reader.ts";

/** The environment of a role. */
export interface RoleContext {
  readonly node: Node;
  readonly reporter: Reporter;
  /** The name of the node, unique among the nodes of its role. */
  readonly name: string;
  /** The key of the aggregators' group. */
  readonly key: GroupKey;
}

/** Does what a role is there for, until the node closes. */
export interface Work {
  /** Ends what runs beside the node: timers, watches. */
  close(): void;
}

/** The roles that have a process of their own, and what each does. */
export const work: Readonly<Record<Exclude<Role, "dashboard">, (context: RoleContext) => Work>> = {
  seed,
  sensor,
  aggregator,
  recorder,
  "slow-reader": slowReader,
};
