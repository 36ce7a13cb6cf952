import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { libp2pTransport, type Service, type ServiceFactory } from "./advanced.ts";
import type { Discovery } from "./index.ts";
import { createNode, defineStream } from "./index.ts";

const loopback = { network: "preset", listen: ["127.0.0.1:0"] };

test("two nodes that share a name find each other by an invite, and data flows", async () => {
  const Word = defineStream<string>("word");
  const first = await createNode({ ...loopback, secret: "c52f7f5b26618835beaae5e7a71bc90f" });
  const second = await createNode({
    ...loopback,
    seeds: [first.invite({ withSecret: true })],
    tags: ["second"],
  });
  await first.discovery.when.discovered({ tags: ["second"] });
  const words = first.streams.consume(Word);
  await second.streams.produce(Word).send("hello");
  expect(await words.receive({ timeoutMs: 60_000 })).toBe("hello");
  await second.close();
  await first.close();
});

test("the secret key decides who a node is", async () => {
  const init = { ...loopback, secretKey: new Uint8Array(32).fill(7) };
  const before = await createNode(init);
  await before.close();
  const after = await createNode(init);
  await after.close();
  expect(after.peer).toBe(before.peer);
});

/** A service that depends on a standard service. */
const census: ServiceFactory<Service & { me: string }, { discovery: Discovery }> = {
  dependencies: ["discovery"],
  create: (_, { discovery }) => ({ me: discovery.catalog.value.me.peer, close: async () => {} }),
};

test("services are added to the standard services, and may depend on them", async () => {
  await using node = await createNode({ ...loopback, services: { census } });
  expect(node.census.me).toBe(node.peer);
  expect(node.groups.joined).toEqual([]);
});

test("a node with added services keeps the data of its groups in dir", async () => {
  const dir = await mkdtemp(join(tmpdir(), "mosaik-added-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  await using node = await createNode({ ...loopback, dir, data: false, services: { census } });
  expect(node.groups.storage.durable).toBe(true);
});

test("a service cannot take the name of a standard service", async () => {
  // @ts-expect-error the type checker says so, too
  const taken = createNode({ ...loopback, services: { streams: census } });
  await expect(taken).rejects.toThrow(/^services has "streams", which every node .* has already/);
});

test.each([
  [{ connections: { idleMs: 0 } }, "idleMs in tuning.connections must be"],
  [{ transport: { channelsMax: 0 } }, "channelsMax must be"],
  [{ discovery: { purgeMs: 0 } }, "purgeMs in the tuning of discovery must be"],
  [{ streams: { closeTimeoutMs: -1 } }, "closeTimeoutMs"],
  [{ functions: { closeTimeoutMs: -1 } }, "closeTimeoutMs"],
])("the tuning %j reaches its part of the node, which checks it", async (tuning, message) => {
  await expect(createNode({ ...loopback, tuning })).rejects.toThrow(message);
});

test("options for libp2p are refused together with another transport", async () => {
  await expect(createNode({ ...loopback, transport: libp2pTransport() })).rejects.toThrow(
    '"listen" has no effect together with "transport"',
  );
});

test("an abort closes the node, and closing is idempotent", async () => {
  const stop = new AbortController();
  const node = await createNode({ ...loopback, signal: stop.signal });
  stop.abort();
  await node.close();
  await node.close();
  await expect(createNode({ ...loopback, signal: stop.signal })).rejects.toBe(stop.signal.reason);
});
