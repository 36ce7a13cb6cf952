import { decodeHex, encodeId } from "@mosaik/primitives";
import type { StreamPolicy } from "@mosaik/streams";
import { type HistoryMessage, HistoryProtocol } from "../../../../store/src/history/wire.ts";
import { insiders, type Scene, type SceneNode } from "../scene.ts";
import {
  alwaysOnline,
  collect,
  freshNumber,
  guarded,
  listenTo,
  only,
  Unguarded,
} from "../stream-tools.ts";
import type { Row } from "../table.ts";

/** For the rows about a rule: the grant is not what stops a visitor there. */
const everyoneIsGranted = { grants: { "*": ["retain:stream:orders"] } } as const;

/** Longer than the interval at which a reader asks histories for news, in milliseconds. */
const pollingMs = 6_000;

/** Opens one link to a history, which stays open. */
async function openHistory(visitor: SceneNode, server: SceneNode) {
  const link = await visitor.raw.open(HistoryProtocol, server.peer);
  const heard = listenTo<HistoryMessage>(link);
  link.send({
    kind: "open",
    stream: encodeId(Unguarded.id),
    codec: Unguarded.codec.id,
    version: 1,
    window: 65_536,
    entry: visitor.discovery.signedEntry,
  });
  return { link, heard };
}

/** A visitor that sends the same request again and again, and succeeds if items come back. */
function fetches(scene: Scene, server: SceneNode, request: HistoryMessage) {
  return async (visitor: SceneNode) => {
    const { link, heard } = await openHistory(visitor, server);
    return () => {
      const before = heard.items;
      link.send(request);
      return scene.comesTrue(() => heard.items > before, 500);
    };
  };
}

/** Lets a visitor make up items that no other node can get except from its history. */
async function forge(visitor: SceneNode) {
  await visitor.history.retain(Unguarded, { peers: "own" });
  return visitor.streams.produce(Unguarded, { allow: only(visitor) });
}

function servesHistory(way: string, needs: Row["needs"], allow?: StreamPolicy): Row {
  return {
    way,
    protocols: ["history"],
    needs,
    needsCatalog: true,
    async setUp(scene) {
      const bank = await scene.start(allow ? everyoneIsGranted : {});
      const items = collect(bank.history.consume(allow ? guarded(allow) : Unguarded));
      return async (visitor) =>
        freshNumber(scene, await forge(visitor), (number) => items.includes(number), pollingMs);
    },
  };
}

export const rows: readonly Row[] = [
  {
    way: "reads a history",
    protocols: ["history"],
    needs: "insiders",
    async setUp(scene) {
      const Orders = guarded({ consume: insiders });
      const shop = await scene.start();
      await shop.history.retain(Orders);
      const producer = shop.streams.produce(Orders);
      await producer.send(1);
      const incarnation = decodeHex(producer.position.incarnation);
      const run = { producer: encodeId(shop.peer), incarnation };
      return fetches(scene, shop, { kind: "fetch", ...run, from: 0, to: 1 });
    },
  },
  ...(["stream", "producer"] as const).map(
    (owner): Row => ({
      way: `that the ${owner} asks for reads an initial state`,
      protocols: ["history"],
      needs: "insiders",
      async setUp(scene) {
        const shop = await scene.start();
        const producer =
          owner === "stream"
            ? shop.streams.produce(guarded({ consume: insiders }))
            : shop.streams.produce(Unguarded, { allow: insiders });
        shop.history.provideInitialState(producer, () => [1]);
        return fetches(scene, shop, { kind: "fetch-initial-state" });
      },
    }),
  ),
  {
    way: "provides an initial state",
    protocols: ["history"],
    needs: "insiders",
    needsCatalog: true,
    async setUp(scene) {
      const Orders = guarded({ produce: insiders, retain: () => true });
      const bank = await scene.start(everyoneIsGranted);
      return async (visitor) => {
        // The reader learns of this producer from a history that it trusts, and not from a subscription.
        await visitor.history.retain(Unguarded, { peers: "own" });
        const producer = visitor.streams.produce(Unguarded);
        await producer.send(0);
        visitor.history.provideInitialState(producer, () => [-1]);
        await scene.world.sleep(500);
        return async () => {
          await using reader = bank.history.consume(Orders, { start: "initial-state" });
          const items = collect(reader);
          return await scene.comesTrue(() => items.includes(-1));
        };
      };
    },
  },
  servesHistory("to retain serves a history", "insiders", { retain: insiders }),
  servesHistory("to produce serves a history", "insiders", { produce: insiders }),
  servesHistory("in a grant serves a history", ["retain:stream:orders"]),
  {
    way: "joins a durable consumer group",
    protocols: ["streams"],
    needs: "insiders",
    async setUp(scene) {
      const Orders = guarded({ consume: insiders });
      const shop = await scene.start();
      await shop.history.retain(Orders);
      const producer = shop.streams.produce(Orders, alwaysOnline);
      return ({ history, peer }) => {
        const handled: number[] = [];
        history.work(Unguarded, (item) => handled.push(item), { group: peer });
        return freshNumber(scene, producer, (number) => handled.includes(number));
      };
    },
  },
  {
    way: "gives out the items of a durable consumer group",
    protocols: ["streams"],
    needs: ["retain:stream:orders"],
    async setUp(scene) {
      const handled: number[] = [];
      const bank = await scene.start();
      bank.history.work(Unguarded, (item) => handled.push(item), { group: "shipping" });
      return async (visitor) =>
        freshNumber(scene, await forge(visitor), (number) => handled.includes(number));
    },
  },
  {
    way: "follows the positions of consumer groups",
    protocols: ["history"],
    needs: ["retain:stream:orders"],
    async setUp(scene) {
      const shop = await scene.start();
      await shop.history.retain(Unguarded);
      shop.history.work(Unguarded, () => {}, { group: "shipping" });
      const producer = shop.streams.produce(Unguarded);
      return async (visitor) => {
        const { link, heard } = await openHistory(visitor, shop);
        link.send({ kind: "follow-groups" });
        return async () => {
          heard.messages.length = 0;
          await producer.send(1);
          return scene.comesTrue(() => heard.messages.some(({ kind }) => kind === "group"));
        };
      };
    },
  },
];
