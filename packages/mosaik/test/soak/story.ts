import type { Role } from "../../../store/src/simulation/program.ts";
import type { Cluster } from "./cluster.ts";
import type { Witness } from "./witness.ts";

/** What a story acts on, and where it reports. */
export interface Scene {
  readonly cluster: Cluster;
  readonly witness: Witness;
  /** The checker's time after which nothing new is begun. */
  readonly endsAt: number;
  /** Counts a fault or an episode, and says it. */
  note(what: string, detail: string): void;
}

/** The processes of a soak, and what happens to them. */
export interface SoakStory {
  readonly dataNodes: number;
  founders(seed: number): number;
  /** For each process of clients, the roles of each of its clients. */
  readonly clients: readonly (readonly (readonly Role[])[])[];
  /** Resolves once all faults have ended. */
  play(scene: Scene): Promise<void>;
}
