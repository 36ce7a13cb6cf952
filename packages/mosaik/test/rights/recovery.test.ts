/** @module-tag slow */

import { ConfigureAction, RecoverAction, StepDownAction } from "@mosaik/groups/internal";
import { invariant } from "@mosaik/primitives/internal";
import { expect, test } from "vitest";
import { memoryStorage } from "../../src/advanced.ts";
import { defineMachine, GroupKey, type NodeOptions } from "../../src/index.ts";
import { Scene, type SceneNode } from "./scene.ts";

const secret = "7c1e9a40b35fd8266e04c7f1a9b28d53";
const readKey = "acf34345b4d512bec12999285075b726";
const ownUser = "a3a8f0175cb94d26078f3ad1c5e96b42";
const otherUser = "b3a8f0175cb94d26078f3ad1c5e96b42";
const key = GroupKey.of(new Uint8Array(32).fill(3));
const Counter = defineMachine("counter", {
  initial: () => ({ total: 0 }),
  apply: { add: (state, amount: number) => (state.total += amount) },
});
const refused = { code: "NOT_ALLOWED" };

/** Starts a node of a user, with the first trusted node as its seed. */
async function start(scene: Scene, options: Partial<NodeOptions> = {}, user = ownUser) {
  const diagnostics = { localKey: async () => user, ...options.diagnostics };
  const node = await scene.visit([], { secret, ...options, diagnostics });
  scene.trusted.push(node);
  return node;
}

async function startMember(scene: Scene, options: Partial<NodeOptions> = {}) {
  const node = await start(scene, options);
  return { node, group: await node.groups.join(Counter, { key, storage: "memory", founders: 3 }) };
}

/** Starts a group in memory with a total of 5, and kills two of its three members. */
async function loseMajority(scene: Scene, optionsOf = (_at: number): Partial<NodeOptions> => ({})) {
  const survivor = await startMember(scene, optionsOf(0));
  const others = [await startMember(scene, optionsOf(1)), await startMember(scene, optionsOf(2))];
  await survivor.group.when.settled();
  await survivor.group.execute("add", 5);
  await scene.world.sleep(1_000);
  for (const { node } of others) scene.network.kill(node.peer);
  await Promise.all(others.map(({ node }) => node.close())); // nobody hears of it
  await scene.world.sleep(15_000);
  return survivor;
}

async function inspectAs(
  scene: Scene,
  user: string,
  { peer, addresses }: SceneNode,
  options: Parameters<SceneNode["diagnostics"]["inspect"]>[1] = {},
) {
  const tool = await start(scene, {}, user);
  await tool.connect(addresses[0] ?? "");
  return tool.diagnostics.inspect(peer, options);
}

function warningOf({ status }: SceneNode): string | undefined {
  return status.value.problems.find(({ name }) => name === "group.offline")?.message;
}

test("the survivor's user recovers a group in memory, as the warnings advise", () => {
  const scene = new Scene();
  return scene.play(async () => {
    const { node, group } = await loseMajority(scene);
    await scene.world.sleep(60_000);
    expect(warningOf(node)).toMatch(/start the others$/);
    const newcomers = [await startMember(scene), await startMember(scene)];
    await scene.world.sleep(15_000);
    const advice =
      /only if the missing voters have stopped, run mosaik groups recover \S+, .*`secretKey`/;
    expect(warningOf(node)).toContain("new nodes have appeared");
    for (const member of [{ node }, ...newcomers]) expect(warningOf(member.node)).toMatch(advice);

    const client = await inspectAs(scene, ownUser, node);
    await client.act(RecoverAction, { group: group.id });
    for (const newcomer of newcomers) await newcomer.group.when.online();
    expect(await group.execute("add", 1)).toBe(6);
    expect(warningOf(node)).toBeUndefined();
  });
});

test("a group in memory whose members return with their keys needs no recovery", () => {
  const scene = new Scene();
  const optionsOf = (at: number) => ({ secretKey: new Uint8Array(32).fill(10 + at) });
  return scene.play(async () => {
    const { group } = await loseMajority(scene, optionsOf);
    for (const at of [1, 2]) await startMember(scene, optionsOf(at));
    await group.when.online();
    expect(await group.execute("add", 1)).toBe(6);
  });
});

test.each<
  [string, Partial<NodeOptions>, (scene: Scene, node: SceneNode) => ReturnType<typeof inspectAs>]
>([
  ["another user", {}, (scene, node) => inspectAs(scene, otherUser, node)],
  [
    "a client with the read key",
    { diagnostics: { readKey } },
    (scene, node) => inspectAs(scene, otherUser, node, { readKey }),
  ],
  [
    "the same user through another node",
    {},
    async (scene, node) => {
      const forwarder = await start(scene);
      await forwarder.connect(node.addresses[0] ?? "");
      const tool = await start(scene);
      await tool.connect(forwarder.addresses[0] ?? "");
      const options = { via: forwarder.peer };
      return tool.diagnostics.inspect(node.peer, options);
    },
  ],
  [
    "the same user, if the node checks grants,",
    { grants: { "*": ["keep:data"] } },
    (scene, node) => inspectAs(scene, ownUser, node),
  ],
])("%s cannot recover a group in memory", (_, options, inspect) => {
  const scene = new Scene();
  return scene.play(async () => {
    const { node, group } = await loseMajority(scene, () => options);
    const client = await inspect(scene, node);
    await expect(client.act(RecoverAction, { group: group.id })).rejects.toMatchObject(refused);
  });
});

test("the same user can do nothing else to a group in memory, and cannot recover it while it has a leader", () => {
  const scene = new Scene();
  return scene.play(async () => {
    const node = await start(scene);
    const group = await node.groups.join(Counter, { key, storage: "memory", founders: 1 });
    await group.when.online();
    const client = await inspectAs(scene, ownUser, node);
    await expect(client.act(RecoverAction, { group: group.id })).rejects.toThrow("has a leader");
    const attempts = [
      () => client.act(StepDownAction, { group: group.id }),
      () => client.act(ConfigureAction, { group: group.id, settings: {} }),
      () => client.act(RecoverAction, { group: "unknown" }),
    ];
    for (const attempt of attempts) await expect(attempt()).rejects.toMatchObject(refused);
  });
});

test("the same user cannot recover a key space in memory", () => {
  const scene = new Scene();
  return scene.play(async () => {
    // With a read key, the secret makes nobody an operator.
    const node = await start(scene, { data: "memory", founders: 1, diagnostics: { readKey } });
    invariant(node.dataNode !== undefined, "the node keeps data");
    const { group } = node.dataNode;
    await group.when.online();
    const client = await inspectAs(scene, ownUser, node);
    await expect(client.act(RecoverAction, { group: group.id })).rejects.toMatchObject(refused);
  });
});

test("the same user cannot recover a group on disk, not even at its spare in memory", () => {
  const scene = new Scene();
  return scene.play(async () => {
    for (const storage of [{ ...memoryStorage(), durable: true }, memoryStorage()]) {
      const node = await start(scene);
      const group = await node.groups.join(Counter, { key, storage, founders: 1 });
      await group.when.online();
      const client = await inspectAs(scene, ownUser, node);
      await expect(client.act(RecoverAction, { group: group.id })).rejects.toMatchObject(refused);
    }
  });
});
