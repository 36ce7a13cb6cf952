import type { Node } from "mosaik";
import type { Cluster, Setup } from "./cluster.ts";
import type { ClientRole } from "./messages.ts";
import type { Witness } from "./witness.ts";
import type { Model } from "./workloads/workload.ts";

/** What a story acts on, and where it reports. */
export interface Scene {
  readonly cluster: Cluster;
  readonly witness: Witness;
  /** A client that no fault hits, for the story's own use. */
  readonly node: Node;
  /** The checker's time after which nothing new is begun. */
  readonly endsAt: number;
  /** The names of the faults or episodes to play. Each must happen at least once. */
  readonly faults: readonly string[];
  /** Counts a fault or an episode, and says it. */
  note(what: string, detail: string): void;
  /** Lets the clients rest, and checks all that has happened since the last audit. Throws if a promise was broken. */
  audit(): Promise<void>;
}

/** The processes of a soak, and what happens to them. */
export interface SoakStory extends Setup {
  readonly dataNodes: number;
  founders(seed: number): number;
  /** For each process of clients, the roles of each of its clients. */
  readonly clients: readonly (readonly (readonly ClientRole[])[])[];
  /** Creates the models of the workloads that the checks of `pnpm sim data` do not cover. */
  models(cluster: Cluster, node: Node): Model[];
  /** The names of all its faults or episodes. */
  readonly faults: readonly string[];
  /** What a run with these faults must have counted, or it has not shown what it is meant to. */
  expectedCounts(faults: readonly string[]): readonly string[];
  /** Resolves once all faults have ended, and the last audit has passed. */
  play(scene: Scene): Promise<void>;
}
