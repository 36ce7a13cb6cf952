import { setTimeout as sleep } from "node:timers/promises";
import type { MovableSet } from "@mosaik/simulator";
import { cancelMove, moveData, planMove } from "@mosaik/store/internal";
import { isMosaikError, type Node } from "mosaik";
import type { Cluster } from "./cluster.ts";

/** How long a move waits for jobs, and then for locks, in milliseconds. It is short, so that some leases are ended. */
const drainMs = 1_500;

/** An operator who moves sets between the spaces of a cluster, while the faults go on. */
export class Mover {
  readonly #cluster: Cluster;
  readonly #client: Node["data"]["client"];

  constructor(cluster: Cluster, node: Node) {
    this.#cluster = cluster;
    this.#client = node.data.client;
  }

  /** Moves a set to another space, and says where. */
  async move(set: MovableSet): Promise<string> {
    const to = await this.#chooseTarget(set);
    await this.#drive(set, to);
    return `${set.collections[0]} to ${to}`;
  }

  /** Abandons a move at one of its steps, as a command that is killed would, and later calls it off or finishes it. */
  async abandon(set: MovableSet): Promise<string> {
    const to = await this.#chooseTarget(set);
    const step = this.#cluster.pick(["copying", "switching"]);
    const killed = new AbortController();
    await this.#drive(set, to, {
      signal: killed.signal,
      onProgress: (progress) => void (progress.step === step && killed.abort()),
    });
    await sleep(3_000 * this.#cluster.random.next());
    await this.tidy();
    return `${set.collections[0]} to ${to}, while ${step}`;
  }

  /** Ends the moves that are under way. A request that a fault has held back can begin one late. */
  tidy(): Promise<void> {
    return this.#insist(() => this.#cancel());
  }

  /** Repeats a move until it is done, or until its signal aborts. */
  #drive(set: MovableSet, to: string, options: Parameters<typeof moveData>[2] = {}): Promise<void> {
    return this.#insist(async () => {
      try {
        await moveData(this.#client, { ...set, to }, { ...options, drainMs, force: true });
      } catch (error) {
        if (options.signal?.aborted) return;
        // What is left of an earlier move may be in the way.
        if (isMosaikError(error, "REJECTED")) await this.#cancel();
        throw error;
      }
    });
  }

  async #chooseTarget(set: MovableSet): Promise<string> {
    const { from } = await this.#insist(async () => {
      await this.#cancel();
      return planMove(this.#client, { ...set, to: "default" });
    });
    return this.#cluster.pick(this.#cluster.spaces.filter((space) => space !== from));
  }

  async #cancel(): Promise<void> {
    for (const space of this.#cluster.spaces) await cancelMove(this.#client, space);
  }

  /** A late request of an earlier attempt can call a move off, so even `REJECTED` is worth another attempt. */
  #insist<Result>(attempt: () => Promise<Result>): Promise<Result> {
    return this.#cluster.insist(attempt, (error) => {
      if (!isMosaikError(error)) return false;
      this.#cluster.count(`attempts to move that met ${error.code}`);
      // Whole sets are moved, so there is nothing to object to.
      return !Object.hasOwn(error.data ?? {}, "objections");
    });
  }
}
