import { describe, expect, it } from "vitest";
import { type ConsumeOptions, defineStream } from "../src/index.ts";
import { type Cluster, inCluster } from "./cluster.ts";

interface Trade {
  readonly n: number;
  readonly padding: string;
}

const Trades = defineStream<Trade>("trades");
const range = (from: number, to: number) => Array.from({ length: to - from }, (_, n) => from + n);

/**
 * A feed that adds each list to its state once it is sent, and a board that starts while the first list waits for a
 * group without workers. Every trade counts, so a repeated trade would be as wrong as a missing trade.
 */
async function lateBoard(cluster: Cluster, options: ConsumeOptions<Trade> = {}) {
  const [feed, late] = [await cluster.node(), await cluster.node()];
  const state: Trade[] = [];
  const producer = feed.streams.produce(Trades, {
    initialState: () => state,
    requiredGroups: ["archive"],
    lag: { maxItems: 100 },
  });
  const send = async (from: number, to: number): Promise<void> => {
    const list = range(from, to).map((n) => ({ n, padding: "x".repeat(100) }));
    await producer.sendMany(list, { until: "queued" });
    state.push(...list);
  };
  const sending = send(0, 120);
  await cluster.sleep(100);
  const board = { trades: [] as number[], states: 0 };
  const stateSequences: number[] = [];
  const tuning = { windowBytes: 1_024 };
  const consumer = late.streams.consume(Trades, { ...options, tuning, start: "initial-state" });
  void (async () => {
    for await (const delivery of consumer.deliveries()) {
      if (delivery.kind === "item") {
        expect(delivery.sequence).toBe(delivery.item.n);
        board.trades.push(delivery.item.n);
      } else if (delivery.kind === "initial-state") {
        board.trades = delivery.items.map(({ n }) => n);
        board.states++;
        stateSequences.push(delivery.sequence);
      }
    }
  })();
  await cluster.until(() => board.states === 1);
  const makeRoom = () => feed.streams.workBatches(Trades, "archive", () => {});
  return { late, producer, send, sending, board, stateSequences, makeRoom };
}

describe("a state that was taken in the middle of a list", () => {
  it.each<ConsumeOptions<Trade>>([
    {},
    { filter: { n: { $nin: [3, 119, 120] } } },
    { lag: "drop-oldest" },
    { lag: { latestBy: "n" } },
  ])("is sent again before the next list, to a consumer with %j", (options) =>
    inCluster(async (cluster) => {
      const { send, sending, board, makeRoom } = await lateBoard(cluster, options);
      makeRoom();
      await sending;
      await send(120, 130);
      await cluster.sleep(5_000);
      const leftOut = options.filter ? [3, 119, 120] : [];
      expect(board).toEqual({
        trades: range(0, 130).filter((n) => !leftOut.includes(n)),
        states: 2,
      });
    }),
  );

  it.each(["nothing", "another list"])(
    "has the sequence after the list if a filter leaves out the last items, and %s follows",
    (next) =>
      inCluster(async (cluster) => {
        const filter = { n: { $nin: [117, 118, 119, 120] } };
        const { send, stateSequences, makeRoom } = await lateBoard(cluster, { filter });
        if (next !== "nothing") void send(120, 130);
        makeRoom();
        await cluster.sleep(5_000);
        expect(stateSequences.slice(1)).toEqual([120]);
      }),
  );

  it("is sent again before a list that already waits behind it", () =>
    inCluster(async (cluster) => {
      const { send, board, makeRoom } = await lateBoard(cluster);
      void send(120, 130);
      makeRoom();
      await cluster.sleep(5_000);
      expect(board).toEqual({ trades: range(0, 130), states: 2 });
    }));

  it("is sent again if the producer closes right after the list", () =>
    inCluster(async (cluster) => {
      const { producer, sending, board, makeRoom } = await lateBoard(cluster);
      makeRoom();
      await sending;
      await producer.close();
      expect(board.trades).toEqual(range(0, 120));
    }));

  it("is sent again if the connection is lost before that", () =>
    inCluster(async (cluster) => {
      const { late, board, makeRoom } = await lateBoard(cluster);
      const cut = cluster.memory.partition([late.peer]);
      makeRoom();
      await cluster.sleep(10_000);
      cut[Symbol.dispose]();
      await cluster.until(() => board.states === 2, 30_000);
      expect(board.trades).toEqual(range(0, 120));
    }));
});
