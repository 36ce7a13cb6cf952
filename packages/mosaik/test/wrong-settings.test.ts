import { createLogger } from "@mosaik/primitives";
import { expect, test } from "vitest";
import { z } from "zod";
import { defineFunction, defineMap, type NodeOptions } from "../src/index.ts";
import { Scene } from "./rights/scene.ts";

const Prices = defineMap("prices", { schema: z.number() });
const Double = defineFunction("double", { input: z.number(), output: z.number() });
const secret = "7c1e9a40b35fd8266e04c7f1a9b28d53";
const otherSecret = "acf34345b4d512bec12999285075b726";
const everything = [{ class: "join", grants: ["*"] }] as const;

/** A scene with a data node that asks for a secret and a ticket. */
async function withDataNode() {
  const scene = new Scene();
  const server = await scene.world.settle(scene.start({ secret, data: "memory", founders: 1 }));
  server.functions.serve(Double, (number) => number * 2);
  return { scene, server };
}

test.each<[string, Partial<NodeOptions>, string, RegExp]>([
  ["another secret", { secret: otherSecret }, "WRONG_NETWORK", /secret/],
  ["another network", { network: "other" }, "WRONG_NETWORK", /network name/],
  ["no ticket", { tickets: [] }, "NOT_ALLOWED", /does not admit this node/],
  ["another admit", { admit: () => false }, "NOT_ALLOWED", /this node does not admit the peer/],
])("with %s, requests, calls and a join fail within a second", async (_, wrong, code, cause) => {
  const { scene } = await withDataNode();
  const options = { secret, ...wrong };
  const node = await scene.world.settle(scene.visit(everything, options));
  const attempts: (() => Promise<unknown>)[] = [
    () => node.functions.call(Double, 1),
    () => node.open(Prices),
    () => scene.visit(everything, { ...options, joinTimeoutMs: 10_000 }),
  ];
  for (const attempt of attempts) {
    const failing = scene.world.settle(attempt(), { withinMs: 1_000 });
    await expect(failing).rejects.toMatchObject({ code, message: expect.stringMatching(cause) });
  }
});

test("a ticket that is added after a refusal counts for the next request", async () => {
  const { scene } = await withDataNode();
  const node = await scene.world.settle(scene.visit([], { secret }));
  await scene.world.run(20_000);
  node.discovery.addTicket(scene.ticket(node.peer, everything[0]));
  expect(await scene.world.settle(node.functions.call(Double, 2))).toBe(4);
});

test("a foreign seed beside a good seed fails nothing", async () => {
  const { scene, server } = await withDataNode();
  const foreign = await scene.world.settle(scene.visit([], { secret: otherSecret, seeds: [] }));
  const seeds = [...foreign.addresses, ...server.addresses];
  const joining = scene.visit(everything, { secret, seeds, joinTimeoutMs: 10_000 });
  const node = await scene.world.settle(joining);
  await scene.world.settle(node.open(Prices));
  expect(await scene.world.settle(node.functions.call(Double, 2))).toBe(4);
});

test("a node that its only seed refuses keeps running, and serves peers that find it", async () => {
  const { scene } = await withDataNode();
  const options = { secret: otherSecret, data: "memory", founders: 2 } as const;
  const first = await scene.world.settle(scene.visit([], options));
  await scene.world.run(20_000);
  await scene.world.settle(scene.visit([], { ...options, seeds: first.addresses }));
  await scene.world.run(10_000);
  await scene.world.settle(first.open(Prices));
});

test.each<[string, Partial<NodeOptions>]>([
  ["client", {}],
  ["data node", { data: "memory" }],
])("a %s names a seed that is down, and does not advise a new key space", async (_, role) => {
  const scene = new Scene();
  const node = await scene.world.settle(scene.visit([], { ...role, seeds: ["/memory/99"] }));
  const attempts: (() => Promise<unknown>)[] = [
    () => node.open(Prices),
    () => node.functions.call(Double, 1),
  ];
  for (const attempt of attempts) {
    const message = await scene.world.settle(attempt().then(() => "", String));
    expect(message).toContain("cannot join through its seeds (/memory/99: ");
    expect(message).not.toMatch(/founders|`dir`/);
  }
});

test("errors and logs call a peer by its name, and logs keep its id", async () => {
  const scene = new Scene();
  const facts: unknown[] = [];
  const log = createLogger((_level, _name, _message, line) => void facts.push(line));
  const server = await scene.world.settle(scene.visit([], { tags: ["name=billing"] }));
  server.functions.serve(Double, () => Promise.reject(new Error("no")));
  const node = await scene.world.settle(scene.visit([], { seeds: server.addresses, log }));
  const failing = scene.world.settle(node.functions.call(Double, 1));
  await expect(failing).rejects.toThrow("see the log of node billing");
  expect(facts).toContainEqual(expect.objectContaining({ peer: server.peer, peerName: "billing" }));
  // Any peer can take this name, so a message must not blame a peer by its name alone.
  const blamed = node.raw.names.inText(`waiting for ${server.peer}`);
  expect(blamed).toBe(`waiting for billing (${server.peer.slice(0, 8)})`);
});
