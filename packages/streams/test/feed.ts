import type { PeerInfo } from "@mosaik/discovery";
import {
  type Consumer,
  type Delivery,
  defineStream,
  type InitialState,
  type ProduceOptions,
  type Producer,
  type StreamStart,
} from "../src/index.ts";
import type { Cluster, Node } from "./cluster.ts";

export const Ticks = defineStream<number>("ticks");

/** Ranks a node by its tag `rank=N`. The tag `promoted` puts it before all nodes without it. */
export function rankOf({ tags }: Pick<PeerInfo, "tags">): number {
  const rank = Number([...tags].find((tag) => tag.startsWith("rank="))?.slice(5));
  return tags.has("promoted") ? rank : rank + 10;
}

/** A node that produces the feed. */
export interface Source {
  readonly node: Node;
  producer: Producer<number>;
}

/** A consumer of the best sources, and everything that it has read. */
export interface Reader {
  readonly node: Node;
  readonly consumer: Pick<Consumer<number>, "producers" | "refusals" | "totals" | "when">;
  readonly deliveries: (Delivery<number> | InitialState<number>)[];
}

/** Consecutive numbers that several producers send alike, ten in a second. */
export class Feed {
  readonly sources = new Set<Source>();
  /** The last number that was sent. */
  tick = 0;
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  async source(rank: number, options: ProduceOptions<number> = {}): Promise<Source> {
    const node = await this.#cluster.node(`rank=${rank}`);
    const source = { node, producer: node.streams.produce(Ticks, options) };
    this.sources.add(source);
    return source;
  }

  read(node: Node, best: number, start: StreamStart = "latest"): Reader {
    const consumer = node.streams.consume(Ticks, { best, prefer: rankOf, start });
    const deliveries: Reader["deliveries"] = [];
    void (async () => {
      for await (const delivery of consumer.deliveries()) deliveries.push(delivery);
    })();
    return { node, consumer, deliveries };
  }

  crash(source: Source): void {
    this.sources.delete(source);
    this.#cluster.kill(source.node);
  }

  async run(ms: number): Promise<void> {
    for (let passedMs = 0; passedMs < ms; passedMs += 100) {
      this.tick++;
      for (const { producer } of this.sources) producer.trySend(this.tick);
      await this.#cluster.sleep(100);
    }
  }
}
