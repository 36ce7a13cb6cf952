import {
  defineMachine,
  downloadSnapshot,
  GroupKey,
  uploadSnapshot,
  verifySnapshot,
} from "@mosaik/groups";
import { GroupLogSection, queryMember } from "@mosaik/groups/internal";
import { invariant } from "@mosaik/primitives/internal";
import { PublishAction, StreamSampleSection } from "@mosaik/streams/internal";
import { type DiagnosticsClient, NodeSection } from "@mosaik/transport";
import { z } from "zod";
import { defineMap, defineStream } from "../../../src/index.ts";
import { insiders, type Scene, type SceneNode } from "../scene.ts";
import type { Attempt, Row } from "../table.ts";

const key = "acf34345b4d512bec12999285075b726";
const Prices = defineMap("prices", { schema: z.number() });

/** Every visitor knows the node's read key, and also the key of its user, so only grants can keep it out. */
const diagnostics = { readKey: key, localKey: async () => key };

async function startDataNode(scene: Scene) {
  const node = await scene.start({ data: "memory", founders: 1, diagnostics });
  const prices = await node.open(Prices);
  await prices.set("nail", 3);
  invariant(node.dataNode !== undefined, "the node keeps data");
  return { node, prices, group: node.dataNode.group.id };
}

/** A visitor that connects once, and keeps that connection for all its attempts. */
function inspecting(node: SceneNode, open: (client: DiagnosticsClient) => Attempt) {
  return (visitor: SceneNode): Attempt => {
    let opening: Promise<Attempt> | undefined;
    return async () => {
      opening ??= visitor.diagnostics.inspect(node.peer, { readKey: key }).then(open);
      return (await opening)();
    };
  };
}

/** Attempts that succeed if any of the requests is answered. */
function asking(node: SceneNode, ask: (client: DiagnosticsClient) => Promise<unknown>[]) {
  return inspecting(node, (client) => async () => {
    const answers = await Promise.allSettled(ask(client));
    return answers.some(({ status }) => status === "fulfilled");
  });
}

const protocols = ["diagnostics"];

export const rows: readonly Row[] = [
  {
    way: "reads the state of a node",
    protocols,
    needs: "admission",
    async setUp(scene) {
      return asking(await scene.start({ diagnostics }), (client) => [client.read(NodeSection)]);
    },
  },
  {
    way: "runs an action",
    protocols,
    needs: ["operate:node"],
    async setUp(scene) {
      const node = await scene.start({ diagnostics });
      const Prices = defineStream<number>("prices");
      node.streams.produce(Prices);
      const input = { stream: Prices.id, item: { json: "1" } };
      return asking(node, (client) => [client.act(PublishAction, input)]);
    },
  },
  {
    way: "reads the log of a group, or samples a stream",
    protocols,
    needs: ["operate:node"],
    async setUp(scene) {
      const { node, group } = await startDataNode(scene);
      const Invoices = defineStream<number>("invoices", { allow: { consume: insiders } });
      node.streams.produce(Invoices);
      return asking(node, (client) => [
        client.read(GroupLogSection, { query: { group, from: 1 } }),
        client.read(StreamSampleSection, { query: { stream: Invoices.id } }),
      ]);
    },
  },
  {
    way: "runs a query of a group",
    protocols,
    needs: ["operate:node"],
    async setUp(scene) {
      const node = await scene.start({ diagnostics });
      const Safe = defineMachine("safe", {
        initial: () => ({ code: 7 }),
        apply: {},
        query: { code: (state) => state.code },
      });
      const key = GroupKey.of(new Uint8Array(32).fill(3));
      const group = await node.groups.join(Safe, { key, founders: 1, storage: "memory" });
      await group.when.online();
      return asking(node, (client) => [queryMember(client, { group: group.id, name: "code" })]);
    },
  },
  {
    way: "takes a backup",
    protocols,
    needs: ["operate:node"],
    async setUp(scene) {
      const { node, group } = await startDataNode(scene);
      return inspecting(node, (client) => async () => {
        const { position } = await verifySnapshot(downloadSnapshot(client, group));
        return position > 0;
      });
    },
  },
  {
    way: "restores a backup",
    protocols,
    needs: ["operate:node"],
    async setUp(scene) {
      const { node, prices, group } = await startDataNode(scene);
      const office = await scene.start();
      await office.connect(node.addresses[0] ?? "");
      await using operator = await office.diagnostics.inspect(node.peer);
      const backup: Uint8Array[] = [];
      for await (const chunk of downloadSnapshot(operator, group)) backup.push(chunk);
      return inspecting(node, (client) => async () => {
        await prices.set("nail", 4);
        await Promise.allSettled([uploadSnapshot(client, group, backup)]);
        return (await prices.get("nail")) === 3;
      });
    },
  },
];
