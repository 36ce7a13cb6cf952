import { monitorEventLoopDelay } from "node:perf_hooks";
import type { Cluster } from "../../../packages/mosaik/test/soak/cluster.ts";
import type { Line } from "../../../packages/mosaik/test/soak/messages.ts";
import type { Model } from "../../../packages/mosaik/test/soak/workloads/workload.ts";

/** How often the test measures whether the machine is stalling its processes, in milliseconds. */
const tickMs = 10;

/** The longest pauses of what should never pause for long, in milliseconds. */
export interface Pauses {
  /** Between two acknowledged writes of any client to one collection. */
  readonly writesMs: number;
  /** Between two items of one producer at one consumer. */
  readonly itemsMs: number;
  /** The longest stall of this mostly idle process. The others may have been stalled for as long. */
  readonly stallMs: number;
}

/** Measures the pauses that the clients with the role `pulse` see. */
export class PauseMeter implements Model {
  readonly #cluster: Cluster;
  /** The time of the latest write, and of the latest item from each producer to each consumer. */
  readonly #latest = new Map<string, number>();
  /** The time of the latest write of each client. */
  readonly #writtenAt = new Map<number, number>();
  #longestMs = { writes: 0, items: 0 };

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  take(line: Line): void {
    if (line.kind !== "pulse") return;
    const { of, process, at } = line;
    if (of === "writes") this.#writtenAt.set(process, at);
    const series = of === "writes" ? of : `${line.producer} to ${process}`;
    const before = this.#latest.get(series) ?? at;
    // The lines of several processes may come in another order than their events.
    this.#latest.set(series, Math.max(before, at));
    this.#longestMs[of] = Math.max(this.#longestMs[of], Math.round(at - before));
  }

  async audit(): Promise<string[]> {
    await this.#expectFlow();
    return [];
  }

  /** Waits until each of the clients has had a new write acknowledged. */
  expectWrites(): Promise<void> {
    const since = this.#cluster.now;
    return this.#cluster.expect("all clients write again", () =>
      this.#cluster.playing("pulse").every((client) => (this.#writtenAt.get(client) ?? 0) > since),
    );
  }

  /** Returns the longest pauses that began during an action. */
  async during(action: () => Promise<void>): Promise<Pauses> {
    await this.#expectFlow();
    this.#longestMs = { writes: 0, items: 0 };
    const delays = monitorEventLoopDelay({ resolution: tickMs });
    delays.enable();
    try {
      await action();
      await this.#expectFlow(); // a pause shows only when it ends
    } finally {
      delays.disable();
    }
    const { writes: writesMs, items: itemsMs } = this.#longestMs;
    return { writesMs, itemsMs, stallMs: Math.round(delays.max / 1e6 - tickMs) };
  }

  #expectFlow(): Promise<void> {
    const since = this.#cluster.now;
    const clients = this.#cluster.playing("pulse").length;
    const series = 1 + clients * (clients - 1);
    return this.#cluster.expect(
      "the writes and all streams go on",
      () => [...this.#latest.values()].filter((at) => at > since).length === series,
    );
  }
}
