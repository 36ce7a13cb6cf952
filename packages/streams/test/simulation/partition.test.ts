import { describe, expect, it } from "vitest";
import { defineStream } from "../../src/index.ts";
import { inCluster, type Node } from "../cluster.ts";

const Word = defineStream<string>("word");

describe("after a partition of one node, with all nodes producing and consuming", () => {
  // This guards against a regression, and each seed ends the partition at another moment, so all of them run.
  it.each([1, 2, 3, 4, 5, 6])(
    "all subscriptions are established again, seed %i",
    { tags: "slow" },
    async (seed) => {
      await inCluster(
        async (cluster) => {
          const nodes: Node[] = [];
          for (let n = 0; n < 6; n++) nodes.push(await cluster.node());
          const consumers = nodes.map(({ streams }) => {
            streams.produce(Word);
            return streams.consume(Word);
          });
          const complete = (): boolean =>
            consumers.every(({ producers }) => producers.length === nodes.length);
          await cluster.until(complete, 3_000);
          const [cut, ...others] = nodes.map(({ peer }) => peer).reverse();
          const partition = cluster.memory.partition(cut === undefined ? [] : [cut], others);
          const isolated = consumers.at(-1);
          const gone = ({ producers }: (typeof consumers)[number]): boolean =>
            producers.every(({ peer }) => peer !== cut);
          await cluster.until(
            () => consumers.slice(0, -1).every(gone) && isolated?.producers.length === 1,
            60_000,
          );
          await cluster.sleep(seed * 1_000);
          partition[Symbol.dispose]();
          await cluster.until(complete, 15_000);
          expect(complete()).toBe(true);
        },
        { seed },
      );
    },
  );
});
