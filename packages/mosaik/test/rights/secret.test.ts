import { downloadSnapshot, noMachine, uploadSnapshot, verifySnapshot } from "@mosaik/groups";
import { GroupLogSection, queryMember, RecoverAction } from "@mosaik/groups/internal";
import { invariant } from "@mosaik/primitives/internal";
import { ed25519 } from "@mosaik/primitives/system";
import { PublishAction, StreamSampleSection } from "@mosaik/streams/internal";
import { NodeSection } from "@mosaik/transport";
import { expect, test } from "vitest";
import { z } from "zod";
import { defineMap, defineStream, GroupKey, type NodeOptions } from "../../src/index.ts";
import { dataAccessOf } from "../../src/internal.ts";
import { insiders, Scene } from "./scene.ts";

const secret = "7c1e9a40b35fd8266e04c7f1a9b28d53";
const readKey = "acf34345b4d512bec12999285075b726";
const authority = ed25519.identity(new Uint8Array(32).fill(2)).peer;
const Prices = defineMap("prices", { schema: z.number() });

/** Starts a data node, and a visitor that has only its secret and counts as another machine. */
async function meet(scene: Scene, options: Partial<NodeOptions>) {
  const diagnostics = { loopback: false, localKey: async () => undefined, ...options.diagnostics };
  const node = await scene.visit([], { data: "memory", founders: 1, ...options, diagnostics });
  const visitor = await scene.visit([], options.secret === undefined ? {} : { secret });
  await visitor.connect(node.addresses[0] ?? "");
  return {
    node,
    visitor,
    inspect: () => visitor.diagnostics.inspect(node.peer, { readKey: secret }),
  };
}

test("a secret that is the only key allows reading, editing, a backup and a restore", async () => {
  const scene = new Scene();
  const story = async (): Promise<void> => {
    const { node, visitor, inspect } = await meet(scene, { secret });
    const prices = await node.open(Prices);
    await prices.set("nail", 3);
    invariant(node.dataNode !== undefined, "the node keeps data");
    const { id: group } = node.dataNode.group;
    const client = await inspect();
    expect(client.mayAct).toBe(true);
    await visitor.data.list(); // it has found the data node by then
    expect(await dataAccessOf(visitor, {})).toEqual({ mayRead: true, mayAct: true });

    const backup: Uint8Array[] = [];
    for await (const chunk of downloadSnapshot(client, group)) backup.push(chunk);
    await verifySnapshot(backup);
    await prices.set("nail", 4);
    await uploadSnapshot(client, group, backup);
    expect(await prices.get("nail")).toBe(3);
  };
  await scene.world.settle(story());
});

test.each<[string, Partial<NodeOptions>]>([
  ["no secret", {}],
  ["authorities", { secret, authorities: [authority] }],
  [
    "admit",
    { secret, admit: () => ({ until: new Date("9999-01-01") }), data: false, founders: undefined },
  ],
  ["grants", { secret, grants: { "*": ["keep:data"] } }],
  ["a ticket", { secret, tickets: ["{}"] }],
  ["a read key", { secret, diagnostics: { readKey } }],
])("a node with %s does not take its peers for operators", async (_, options) => {
  const scene = new Scene();
  const { inspect } = await scene.world.settle(meet(scene, options));
  await expect(scene.world.settle(inspect())).rejects.toMatchObject({ code: "NOT_ALLOWED" });
});

test.each<[string, { key?: string; loopback?: true }, object]>([
  ["the read key reads, but does not act", { key: readKey }, { mayRead: true, mayAct: false }],
  ["no key on the same machine only lists", { loopback: true }, { mayRead: false, mayAct: false }],
  ["no key on another machine does nothing", {}, { code: "NOT_ALLOWED" }],
])("without grants, a tool with %s", async (_, { key, loopback = false }, expected) => {
  const scene = new Scene();
  const story = async (): Promise<unknown> => {
    const { visitor } = await meet(scene, { secret, diagnostics: { readKey, loopback } });
    await visitor.data.list();
    return dataAccessOf(visitor, { readKey: key }).catch((error: unknown) => error);
  };
  expect(await scene.world.settle(story())).toMatchObject(expected);
});

test("the secret stops working when the node gets its first ticket", async () => {
  const scene = new Scene();
  const { node, inspect } = await scene.world.settle(meet(scene, { secret }));
  const client = await scene.world.settle(inspect());
  await scene.world.settle(client.read(NodeSection));
  node.discovery.addTicket("{}");
  await scene.world.run(1_000);
  expect(client.closed).toBe(true);
});

test("the secret does not open what a rule or a group key protects", async () => {
  const scene = new Scene();
  const story = async (): Promise<void> => {
    const { node, inspect } = await meet(scene, { secret });
    const Open = defineStream<number>("open");
    const Defined = defineStream<number>("defined", { allow: { consume: insiders } });
    const Produced = defineStream<number>("produced");
    const Consumed = defineStream<number>("consumed");
    node.streams.produce(Open);
    node.streams.produce(Defined);
    node.streams.produce(Produced, { allow: insiders });
    node.streams.consume(Consumed);
    const key = GroupKey.of(new Uint8Array(32).fill(3));
    // The grant of the data nodes does not make the key of a group public.
    const joining = { key, founders: 1, storage: "memory", grant: "keep:data" } as const;
    const { id: group } = await node.groups.join(noMachine, joining);

    const client = await inspect();
    const item = { json: "1" };
    await client.read(StreamSampleSection, { query: { stream: Open.id } });
    await client.act(PublishAction, { stream: Open.id, item });
    const attempts = [
      ...[Defined, Produced, Consumed].flatMap(({ id: stream }) => [
        () => client.read(StreamSampleSection, { query: { stream } }),
        () => client.act(PublishAction, { stream, item }),
      ]),
      () => client.read(GroupLogSection, { query: { group, from: 1 } }),
      () => verifySnapshot(downloadSnapshot(client, group)),
      () => queryMember(client, { group, name: "any" }),
      () => client.act(RecoverAction, { group }),
    ];
    for (const attempt of attempts) {
      await expect(attempt()).rejects.toMatchObject({ code: "NOT_ALLOWED" });
    }
  };
  await scene.world.settle(story());
});
