import { deepStrictEqual } from "node:assert";
import type { Cluster } from "../../../packages/mosaik/test/soak/cluster.ts";
import type { Release } from "../../../packages/mosaik/test/soak/release.ts";
import { latestLevel } from "../../../packages/store/src/server/kinds.ts";

/** Checks that the spaces rise to the level of the working tree when the last data node has been upgraded, and no sooner. */
export class LevelCheck {
  readonly #cluster: Cluster;
  readonly #later: Release;
  readonly #firstLevels: ReadonlySet<number>;

  /** Create it while all data nodes run the earlier release. */
  constructor(cluster: Cluster, later: Release) {
    this.#cluster = cluster;
    this.#later = later;
    this.#firstLevels = this.#levels();
  }

  /** Call it when the data nodes have settled. */
  async expectLevel(): Promise<void> {
    const cluster = this.#cluster;
    if (cluster.dataNodes.every(({ release }) => release === this.#later)) {
      await cluster.expect(`all spaces have the level ${latestLevel}`, () =>
        [...this.#levels()].every((level) => level === latestLevel),
      );
    } else {
      deepStrictEqual(
        this.#levels(),
        this.#firstLevels,
        "the level of a space has risen too early",
      );
    }
  }

  #levels(): Set<number> {
    const replicas = this.#cluster.dataNodes.flatMap(({ status }) =>
      Object.values(status?.holds ?? {}),
    );
    // A replica that is being added has no level yet.
    return new Set(replicas.flatMap(({ machineVersion }) => machineVersion ?? []));
  }
}
