import { defineStream, type RecordOptions } from "@mosaik/streams";
import type { Grant } from "@mosaik/transport";
import { expect, test } from "vitest";
import { cachingEd25519 } from "../../../discovery/test/caching-ed25519.ts";
import { call } from "../../src/engine/operation.ts";
import { Registry } from "../../src/engine/registry.ts";
import { appendEvents } from "../../src/replay/event-log/operations/log-operations.ts";
import { isLogPublic } from "../../src/replay/event-log/operations/public-access.ts";
import { builtInKinds } from "../../src/server/kinds.ts";
import { type Cluster, inCluster, leaderOf, type Server } from "../cluster.ts";
import { viewer } from "../view/setup.ts";
import { numbers, withLog } from "./setup.ts";

const Secrets = defineStream<number>("secrets", { allow: { consume: () => true } });
const blocked = ["recorder.public-log"];

const keyOf = (number: number) => new Uint8Array(32).fill(number);
const peerOf = (number: number) => cachingEd25519.identity(keyOf(number)).peer;
const [recorderKey, dataNodeKeys] = [9, [1, 2, 3]];

/** The settings of a data node at which the recorder may only append, and any other peer has only these grants. */
function restricted(...ofEveryPeer: Grant[]) {
  const grants: Record<string, Grant[]> = {
    "*": ofEveryPeer,
    [peerOf(recorderKey)]: ["append:log:events"],
  };
  for (const key of dataNodeKeys) grants[peerOf(key)] = ["keep:data"];
  return { grants };
}

/** Starts a single data node, and waits until it serves. */
async function startDataNode(cluster: Cluster, settings = {}, options = {}): Promise<Server> {
  const init = { ...settings, secretKey: keyOf(1) };
  const server = await cluster.dataNode({ founders: 1, ...options }, init);
  await server.data.list();
  return server;
}

/** Starts a node that records its own producer, which has already sent the item 1. */
async function startRecorder(cluster: Cluster, options?: Partial<RecordOptions>, stream = Secrets) {
  const node = await viewer(cluster, { secretKey: keyOf(recorderKey) });
  const log = numbers().createHandle(node.data.client);
  const producer = node.streams.produce(stream, { recent: {} });
  const recorder = node.streams.record(stream, log, { unknownFields: "drop", ...options });
  await producer.send(1);
  const problems = () => node.status.value.problems.map(({ name }) => name);
  return { node, recorder, producer, problems };
}

async function storedAt(server: Server): Promise<number[]> {
  const values: number[] = [];
  const log = await server.open(numbers());
  for await (const { value } of log.read({ follow: false })) values.push(value);
  return values;
}

test.each<[string, object]>([
  ["checks no grants", {}],
  ["lets every peer read that log", restricted("read:log:events")],
  ["lets every peer manage all logs", restricted("manage:log:*")],
  ["lets every peer keep data", restricted("keep:data")],
  ["lets every peer work in all groups", restricted("work:log:events")],
  ["lets every peer work in one group", restricted("work:log:events#audit")],
  ["lets every peer work in some groups", restricted("work:log:events#audit-*")],
])("a restricted stream is not recorded if the data node %s", (_, settings) =>
  inCluster(async (cluster) => {
    const server = await startDataNode(cluster, settings);
    const { node } = await startRecorder(cluster);
    await cluster.sleep(3_000);
    expect(await storedAt(server)).toEqual([]);
    expect(node.status.value.problems).toEqual([
      expect.objectContaining({
        name: "recorder.public-log",
        severity: "error",
        message: expect.stringContaining("pass { public: true } to record()"),
      }),
    ]);
    expect(node.data.client.report().recorders).toMatchObject([
      { state: "refused", backlogBytes: expect.toSatisfy((bytes) => bytes > 0) },
    ]);
  }),
);

test.each<[string, object, Partial<RecordOptions>?, typeof Secrets?]>([
  ["only the grants of other logs are common", restricted("read:log:e", "work:log:events2#a")],
  ["every peer may only append", restricted("append:log:*")],
  ["the recorder has public: true", {}, { public: true }],
  [
    "only its producers are restricted",
    {},
    {},
    defineStream("n", { allow: { produce: () => true } }),
  ],
])("a stream is recorded if %s", (_, settings, options, stream) =>
  inCluster(async (cluster) => {
    const server = await startDataNode(cluster, settings);
    const { problems } = await startRecorder(cluster, options, stream);
    await cluster.sleep(3_000);
    expect([await storedAt(server), problems()]).toEqual([[1], []]);
  }),
);

test.each([1, 2, 3])("a recorder that starts before %i new data nodes appends nothing", (count) =>
  inCluster(
    async (cluster) => {
      const { problems } = await startRecorder(cluster);
      await cluster.sleep(count === 1 ? 15_000 : 0);
      expect(problems()).toEqual(count === 1 ? ["recorder.stalled"] : []);
      const servers = await cluster.dataNodes(count);
      await cluster.sleep(5_000);
      expect([await storedAt(leaderOf(servers)), problems()]).toEqual([[], blocked]);
    },
    { seed: count },
  ),
);

test("a recorder follows the grants of a data node that restarts, and loses nothing", () =>
  inCluster(async (cluster) => {
    let server = await startDataNode(cluster);
    const { producer, problems } = await startRecorder(cluster);
    const restartWith = async (settings: object) => {
      await server.close();
      server = await cluster.restart(server, settings);
      await cluster.sleep(15_000);
    };
    await cluster.sleep(3_000);
    await restartWith(restricted());
    expect([await storedAt(server), problems()]).toEqual([[1], []]);
    await restartWith({});
    await producer.send(2);
    await cluster.sleep(3_000);
    expect([await storedAt(server), problems()]).toEqual([[1], blocked]);
  }));

test(
  "one open follower stops a recorder, and a data node that is down does not",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const servers: Server[] = [];
      for (const key of dataNodeKeys)
        servers.push(await cluster.dataNode({}, { ...restricted(), secretKey: keyOf(key) }));
      await cluster.sleep(5_000);
      const leader = leaderOf(servers);
      const follower = servers.find((server) => server !== leader) as Server;
      await follower.close();
      const open = await cluster.restart(follower);
      await cluster.sleep(5_000);
      const { node, problems } = await startRecorder(cluster);
      await cluster.sleep(3_000);
      expect(leaderOf(servers.filter((server) => server !== follower))).toBe(leader);
      expect([await storedAt(leader), problems()]).toEqual([[], blocked]);

      // The follower is silent for the recorder alone, and other peers can still read the log there.
      {
        using _ = cluster.memory.stall(node.peer, open.peer);
        await cluster.sleep(20_000);
        expect([await storedAt(leader), problems()]).toEqual([[], blocked]);
      }

      await open.close();
      await cluster.sleep(20_000);
      expect([await storedAt(leader), problems()]).toEqual([[1], []]);
    }),
);

test("a recorder appends while a data node is too old to answer, and stops after its upgrade", () =>
  inCluster(async (cluster) => {
    const old = await startDataNode(cluster, {}, { registry: new Registry(builtInKinds, 1) });
    const { producer, problems } = await startRecorder(cluster);
    await cluster.sleep(3_000);
    expect([await storedAt(old), problems()]).toEqual([[1], []]);

    await old.close();
    const upgraded = await cluster.restart(old, {}, { registry: new Registry(builtInKinds, 2) });
    await cluster.sleep(20_000);
    await producer.send(2);
    await cluster.sleep(3_000);
    expect([await storedAt(upgraded), problems()]).toEqual([[1], blocked]);
  }));

test("a blocked recorder closes at once, appends nothing on its way out, and ends its problem", () =>
  inCluster(async (cluster) => {
    const server = await startDataNode(cluster);
    const { recorder, producer, problems } = await startRecorder(cluster);
    await cluster.sleep(3_000);
    await producer.sendMany(Array.from({ length: 40_000 }, () => 2));
    await cluster.within(100, recorder.close());
    await cluster.sleep(100);
    expect([await storedAt(server), problems()]).toEqual([[], []]);
  }));

test.each<[string, object, number[]]>([
  ["restricted", restricted(), [1]],
  ["open", {}, []],
])(
  "a recorder that closes before the answer of a data node that is %s waits for it",
  (_, settings, stored) =>
    inCluster(async (cluster) => {
      const server = await startDataNode(cluster, settings);
      const { recorder } = await startRecorder(cluster);
      await cluster.within(3_000, recorder.close());
      expect(await storedAt(server)).toEqual(stored);
    }),
);

test("the question is refused in a write, whose result must be the same on all data nodes", () =>
  withLog({}, async (_log, _cluster, node) => {
    const calls = [call(numbers(), appendEvents, []), call(numbers(), isLogPublic, null)];
    await expect(node.data.client.write(calls)).rejects.toThrow("cannot be a part of a write");
  }));
