import { downloadSnapshot, noMachine, uploadSnapshot } from "@mosaik/groups";
import { ConfigureAction, RecoverAction, StepDownAction } from "@mosaik/groups/internal";
import { invariant } from "@mosaik/primitives/internal";
import { ed25519 } from "@mosaik/primitives/system";
import { PublishAction, StreamSampleSection } from "@mosaik/streams/internal";
import type { DiagnosticsClient } from "@mosaik/transport";
import { expect, test } from "vitest";
import { z } from "zod";
import { defineMap, defineStream, GroupKey, type NodeOptions } from "../../src/index.ts";
import { dataAccessOf } from "../../src/internal.ts";
import { insiders, Scene, type SceneNode } from "./scene.ts";

const secret = "7c1e9a40b35fd8266e04c7f1a9b28d53";
const readKey = "acf34345b4d512bec12999285075b726";
const ownUser = "a3a8f0175cb94d26078f3ad1c5e96b42";
const otherUser = "b3a8f0175cb94d26078f3ad1c5e96b42";
const authority = ed25519.identity(new Uint8Array(32).fill(2)).peer;
const Prices = defineMap("prices", { schema: z.number() });
const Open = defineStream<number>("open");
const item = { json: "1" };
const refused = { code: "NOT_ALLOWED" };

/** Starts a node of a user, with the first node as its seed. It has no protection unless the options give it one. */
async function start(scene: Scene, options: Partial<NodeOptions> = {}, user = ownUser) {
  const diagnostics = { localKey: async () => user, ...options.diagnostics };
  const node = await scene.visit([], { ...options, diagnostics });
  scene.trusted.push(node);
  return node;
}

/** Starts a node that produces a stream without rules, and a tool of a user that is connected to it. */
async function meet(scene: Scene, options: Partial<NodeOptions> = {}, user = ownUser) {
  const node = await start(scene, options);
  node.streams.produce(Open);
  const tool = await start(scene, {}, user);
  await tool.connect(node.addresses[0] ?? "");
  return { node, tool };
}

function publish(client: DiagnosticsClient): Promise<unknown> {
  return client.act(PublishAction, { stream: Open.id, item });
}

function keyspaceOf({ dataNode }: SceneNode) {
  invariant(dataNode !== undefined, "the node keeps data");
  return dataNode.group;
}

test("without any protection, the same user edits, restores and recovers a key space of three nodes", () => {
  const scene = new Scene();
  return scene.play(async () => {
    const nodes: SceneNode[] = [];
    for (let n = 0; n < 3; n++) nodes.push(await start(scene, { data: "memory", founders: 3 }));
    const tool = await start(scene);
    const prices = await tool.open(Prices);
    await prices.set("nail", 3);
    expect(await dataAccessOf(tool, {})).toEqual({ mayRead: true, mayAct: true });

    const leader = nodes.find((node) => keyspaceOf(node).status.value.role === "leader");
    invariant(leader !== undefined, "a write has succeeded");
    const { id: group } = keyspaceOf(leader);
    const client = await tool.diagnostics.inspect(leader.peer);
    const backup: Uint8Array[] = [];
    for await (const chunk of downloadSnapshot(client, group)) backup.push(chunk);
    await prices.set("nail", 4);
    await uploadSnapshot(client, group, backup);
    expect(await (await leader.open(Prices)).get("nail")).toBe(3);

    await scene.world.sleep(3_000);
    const [survivor, ...others] = nodes;
    invariant(survivor !== undefined, "there are three nodes");
    for (const { peer } of others) scene.network.kill(peer);
    await Promise.all(others.map((node) => node.close())); // Nobody hears of it.
    await scene.world.sleep(15_000);
    const recovering = await tool.diagnostics.inspect(survivor.peer);
    await recovering.act(RecoverAction, { group });
    await keyspaceOf(survivor).when.online();
  });
});

test.each<[string, Partial<NodeOptions>]>([
  ["admit", { admit: () => ({ until: new Date("9999-01-01") }) }],
  ["openNetwork", { openNetwork: true }],
  ["grants", { grants: { "*": ["keep:data"] } }],
  ["authorities", { authorities: [authority] }],
  ["a ticket", { tickets: ["{}"] }],
  ["a read key", { diagnostics: { readKey } }],
  [
    "authorities, that trusts local addresses,",
    { authorities: [authority], diagnostics: { loopback: true } },
  ],
])("a node with %s lets the same user read, but not act", (_, options) => {
  const scene = new Scene();
  return scene.play(async () => {
    const { node, tool } = await meet(scene, options);
    const client = await tool.diagnostics.inspect(node.peer);
    expect(client.mayAct).toBe(false);
    await expect(publish(client)).rejects.toThrow(/needs the grant "operate:node"$/);
  });
});

test("a node with a secret does not let in the same user without it", () => {
  const scene = new Scene();
  return scene.play(async () => {
    await expect(meet(scene, { secret })).rejects.toMatchObject({ code: "WRONG_NETWORK" });
  });
});

test("the same user stops acting, on an open connection too, when the node gets its first ticket", () => {
  const scene = new Scene();
  return scene.play(async () => {
    const { node, tool } = await meet(scene);
    const client = await tool.diagnostics.inspect(node.peer);
    await publish(client);
    node.discovery.addTicket("{}");
    await expect(publish(client)).rejects.toMatchObject(refused);
  });
});

test("another user with a local address neither acts nor reads data, and learns who could", () => {
  const scene = new Scene();
  return scene.play(async () => {
    const { node, tool } = await meet(scene, { data: "memory", founders: 1 }, otherUser);
    await tool.data.list();
    expect(await dataAccessOf(tool, {})).toEqual({ mayRead: false, mayAct: false });
    const client = await tool.diagnostics.inspect(node.peer);
    await expect(publish(client)).rejects.toThrow("or the same user on the node's machine");
    const restoring = uploadSnapshot(client, keyspaceOf(node).id, await backupOf(node));
    await expect(restoring).rejects.toMatchObject(refused);
  });
});

async function backupOf(node: SceneNode): Promise<Uint8Array[]> {
  const own = await node.diagnostics.inspect(node.peer);
  const chunks: Uint8Array[] = [];
  for await (const chunk of downloadSnapshot(own, keyspaceOf(node).id)) chunks.push(chunk);
  return chunks;
}

test("through another node, the same user neither acts nor reads data", () => {
  const scene = new Scene();
  return scene.play(async () => {
    const { node, tool: forwarder } = await meet(scene);
    const tool = await start(scene);
    await tool.connect(forwarder.addresses[0] ?? "");
    const client = await tool.diagnostics.inspect(node.peer, { via: forwarder.peer });
    expect(client.mayAct).toBe(false);
    const sample = () => client.read(StreamSampleSection, { query: { stream: Open.id } });
    for (const attempt of [() => publish(client), sample])
      await expect(attempt()).rejects.toThrow("needs a direct connection");
  });
});

test("the same user still reads what a rule or a group key protects, but does not change it", () => {
  const scene = new Scene();
  return scene.play(async () => {
    const { node, tool } = await meet(scene);
    const Guarded = defineStream<number>("guarded", { allow: { consume: insiders } });
    node.streams.produce(Guarded);
    const key = GroupKey.of(new Uint8Array(32).fill(3));
    const joined = await node.groups.join(noMachine, { key, founders: 1, storage: "memory" });
    await joined.when.online();
    const { id: group } = joined;

    const client = await tool.diagnostics.inspect(node.peer);
    await client.read(StreamSampleSection, { query: { stream: Guarded.id } });
    const backup: Uint8Array[] = [];
    for await (const chunk of downloadSnapshot(client, group)) backup.push(chunk);
    const attempts = [
      () => client.act(PublishAction, { stream: Guarded.id, item }),
      () => client.act(StepDownAction, { group }),
      () => client.act(ConfigureAction, { group, settings: {} }),
      () => uploadSnapshot(client, group, backup),
    ];
    for (const attempt of attempts)
      await expect(attempt()).rejects.toThrow(
        "the key of a group or the rules of a stream protect",
      );
  });
});
