import type { Cluster } from "../../../packages/mosaik/test/soak/cluster.ts";
import type { Line } from "../../../packages/mosaik/test/soak/messages.ts";
import type { Model } from "../../../packages/mosaik/test/soak/workloads/workload.ts";

/** The longest pauses of what should never pause for long, in milliseconds. */
export interface Pauses {
  /** Between two acknowledged writes of any process to one collection or state machine. */
  readonly writesMs: number;
  /** Between two items of one producer at one consumer. */
  readonly itemsMs: number;
}

/** Measures the pauses in the pulses of clients and data nodes, and checks that their state machine loses no command. */
export class PauseMeter implements Model {
  readonly #cluster: Cluster;
  /** The time of the latest write, of the latest command, and of the latest item from each producer to each consumer. */
  readonly #latest = new Map<string, number>();
  /** The time of the latest write or command of each process. */
  readonly #writtenAt = new Map<number, number>();
  readonly #counts = new Set<number>();
  #longestMs = { writes: 0, commands: 0, items: 0 };

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  take(line: Line): void {
    if (line.kind !== "pulse") return;
    const { of, process, at } = line;
    if (of === "commands") {
      if (this.#counts.has(line.count))
        this.#cluster.journal.violations.push(`the state machine has counted ${line.count} twice`);
      this.#counts.add(line.count);
    }
    if (of !== "items") this.#writtenAt.set(process, at);
    const series = of === "items" ? `${line.producer} to ${process}` : of;
    const before = this.#latest.get(series) ?? at;
    // The lines of several processes may come in another order than their events.
    this.#latest.set(series, Math.max(before, at));
    this.#longestMs[of] = Math.max(this.#longestMs[of], Math.round(at - before));
  }

  async audit(): Promise<string[]> {
    await this.#expectFlow();
    return [];
  }

  /** Waits until each running process with a pulse has had a new write acknowledged. */
  expectWrites(): Promise<void> {
    const since = this.#cluster.now;
    const clients = this.#cluster.playing("pulse");
    const writers = this.#cluster.hosts
      .filter(({ pid }) => pid !== undefined)
      .flatMap(({ part, clientNumbers }) =>
        part.kind === "data node"
          ? part.port
          : clientNumbers.filter((one) => clients.includes(one)),
      );
    return this.#cluster.expect("all processes write again", () =>
      writers.every((writer) => (this.#writtenAt.get(writer) ?? 0) > since),
    );
  }

  /** Returns the longest pauses that began during an action. */
  async during(action: () => Promise<void>): Promise<Pauses> {
    await this.#expectFlow();
    this.#longestMs = { writes: 0, commands: 0, items: 0 };
    await action();
    await this.#expectFlow(); // a pause shows only when it ends
    const { writes, commands, items: itemsMs } = this.#longestMs;
    const writesMs = Math.max(writes, commands);
    return { writesMs, itemsMs };
  }

  #expectFlow(): Promise<void> {
    const since = this.#cluster.now;
    const { length } = this.#cluster.dataNodes;
    const series = 2 + length * (length - 1);
    return this.#cluster.expect(
      "the writes and all streams go on",
      () => [...this.#latest.values()].filter((at) => at > since).length === series,
    );
  }
}
