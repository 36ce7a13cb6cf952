import type { Protocol } from "@mosaik/transport";
import { OffersProtocol } from "../../../../discovery/src/offer-queries.ts";
import { GossipProtocol, SyncProtocol, WatchProtocol } from "../../../../discovery/src/wire.ts";
import { isAnswered, openRaw } from "../links.ts";
import type { SceneNode } from "../scene.ts";
import type { Row } from "../table.ts";

/** A row in which the visitor asks one question on a new link. */
function asking<Message>(
  way: string,
  name: string,
  protocol: Protocol<Message>,
  question: (visitor: SceneNode) => Message,
): Row {
  return {
    way,
    protocols: [name],
    needs: "admission",
    async setUp(scene) {
      const host = await scene.start();
      return (visitor) => () =>
        isAnswered(scene, openRaw(visitor, protocol, host), question(visitor));
    },
  };
}

export const rows: readonly Row[] = [
  asking("compares its catalog with ours", "discovery/sync", SyncProtocol, ({ discovery }) => ({
    kind: "hello" as const,
    entry: discovery.signedEntry,
    summary: new Uint8Array(),
  })),
  asking("asks what a node offers", "discovery/offers", OffersProtocol, () => ({
    kind: "ask" as const,
    offers: "stream.producer",
    ids: new Uint8Array(32),
  })),
  {
    way: "gets gossip",
    protocols: ["discovery/gossip"],
    needs: "admission",
    async setUp(scene) {
      const host = await scene.start();
      return (visitor) => async () => {
        // A visitor whose own discovery is running is a neighbour already, and gets no second link.
        const tag = `news-${scene.clock.now()}`;
        host.discovery.addTags(tag);
        const { peers } = await scene.world
          .sleep(2_000)
          .then(() => visitor.discovery.catalog.value);
        if (peers.get(host.peer)?.tags.has(tag)) return true;
        const request = { kind: "neighbour", priority: "high" } as const;
        return isAnswered(scene, openRaw(visitor, GossipProtocol, host), request);
      };
    },
  },
  {
    way: "keeps watching the catalog",
    protocols: ["discovery/watch"],
    needs: "admission",
    async setUp(scene) {
      const host = await scene.start();
      return (visitor) => {
        const watching = openRaw(visitor, WatchProtocol, host);
        watching.catch(() => {}); // each attempt gets the error
        return async () => {
          const { link, received } = await watching;
          const before = received.length;
          link.send({ kind: "watch", selectors: [`tag ${before}`] });
          return scene.comesTrue(() => received.length > before);
        };
      };
    },
  },
];
