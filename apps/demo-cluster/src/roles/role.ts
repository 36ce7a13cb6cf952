import type { GroupKey, Node } from "mosaik";
import type { Reporter } from "../reporter.ts";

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
