import { tmpdir } from "node:os";
import { join } from "node:path";
import { downloadSnapshot, uploadSnapshot } from "@mosaik/groups";
import { EventStream } from "@mosaik/primitives/internal";
import { MemoryDisk } from "@mosaik/primitives/storage/memory";
import { openDirectory } from "@mosaik/primitives/storage/node";
import { systemClock as clock, systemRandom as random } from "@mosaik/primitives/system";
import { ConnectionsSection } from "@mosaik/transport";
import { LogNamespacesAction } from "@mosaik/transport/internal";
import { webrtc } from "@mosaik/transport/webrtc";
import { afterAll, expect, test } from "vitest";
import {
  browserIdentity,
  composeNode,
  createMemoryNetwork,
  dataNode,
  diagnostics,
  discovery,
  fileStorage,
  formatInvite,
  groups,
  libp2pTransport,
  memoryStorage,
  type Service,
  type ServiceContext,
  type ServiceFactory,
} from "../src/advanced.ts";
import { createGroupKey, createNode, defineMachine } from "../src/index.ts";

/** Hands out the context that services get. */
const probe: ServiceFactory<Service & { context: ServiceContext }> = {
  dependencies: [],
  create: (context) => ({ context, close: async () => {} }),
};

const network = "options";
const memory = createMemoryNetwork({ clock, random });
const transport = memory.transport();
const node = await createNode({ network, transport, services: { probe } });
const Idle = defineMachine("idle", {
  initial: () => ({}),
  apply: { wait: () => {} },
  query: { nothing: () => {} },
});
const joining = { key: createGroupKey(), storage: "memory" as const };
const group = await node.groups.join(Idle, joining);
const client = await node.diagnostics.inspect(node.peer);
const { context } = node.probe;
afterAll(() => node.close());

/** Options with a name that no function has, as a program without a type checker may pass them. */
const bad = { colour: "red" } as never;
const and = (valid: object) => ({ ...valid, colour: "red" }) as never;
const none = undefined as never;
const composed = { network, transport, services: {} };
const folder = join(tmpdir(), "mosaik-never-created");
const first = (items: AsyncIterable<unknown>) => items[Symbol.asyncIterator]().next();

test.each<[owner: string, call: () => Promise<unknown>]>([
  ["createNode()", () => createNode(and({ network }))],
  ["relay", () => createNode({ network, relay: bad })],
  ["diagnostics", () => createNode({ network, diagnostics: bad })],
  ["tuning", () => createNode({ network, tuning: bad })],
  ["tuning.connections", () => createNode({ network, tuning: { connections: bad } })],
  ["tuning.data", () => createNode({ network, tuning: { data: bad } })],
  ["tuning.system", () => createNode({ network, tuning: { system: bad } })],
  ["the tuning of discovery", () => createNode({ network, tuning: { discovery: bad } })],
  ["the tuning of the transport", () => createNode({ network, tuning: { transport: bad } })],
  ["composeNode()", () => composeNode(and(composed))],
  ["tuning", () => composeNode({ ...composed, tuning: bad })],
  ["connect()", () => node.connect("/memory/9", bad)],
  ["open()", () => context.open(none, node.peer, bad)],
  ["connect()", () => context.connect("/memory/9", bad)],
  ["browserIdentity()", () => browserIdentity(bad)],
  ["inspect()", () => node.diagnostics.inspect(node.peer, bad)],
  ["read()", () => client.read(ConnectionsSection, bad)],
  ["act()", () => client.act(LogNamespacesAction, none, bad)],
  ["find()", () => node.discovery.find(node.peer, bad)],
  ["sync()", () => node.discovery.sync(node.peer, bad)],
  ["join()", () => node.groups.join(Idle, and(joining))],
  ["timings", () => node.groups.join(Idle, { ...joining, timings: bad })],
  ["the tuning of a group", () => node.groups.join(Idle, { ...joining, tuning: bad })],
  ["execute()", () => group.execute("wait", none, bad)],
  ["executeMany()", () => group.executeMany([["wait"]], bad)],
  ["feed()", () => group.feed("wait", none, bad)],
  ["feedMany()", () => group.feedMany([["wait"]], bad)],
  ["query()", () => group.query("nothing", none, bad)],
  ["a group", () => group.configure(bad)],
  ["configure()", () => group.configure({}, bad)],
  ["lead()", () => node.lead("job", () => {}, bad)],
  ["lock()", () => node.lock("job", bad)],
  ["transaction()", () => node.transaction(() => {}, bad)],
  ["list()", () => node.data.list(bad)],
  ["drop()", () => node.data.drop("job", bad)],
  ["schedule()", () => node.schedule("job", "* * * * *", () => {}, bad)],
  ["downloadSnapshot()", () => first(downloadSnapshot(client, group.id, bad))],
  ["uploadSnapshot()", () => uploadSnapshot(client, group.id, [], bad)],
  ["openDirectory()", () => openDirectory(folder, bad)],
])("an unknown option of %s rejects the promise", async (owner, call) => {
  await expect(call()).rejects.toThrow(`${owner} has no option "colour"`);
});

test.each<[owner: string, call: () => unknown]>([
  ["invite()", () => node.invite(bad)],
  ["formatInvite()", () => formatInvite(and({ network, seeds: ["/memory/1"] }))],
  ["libp2pTransport()", () => libp2pTransport(bad)],
  ["webrtc()", () => webrtc(bad)],
  ["an ICE server", () => webrtc({ iceServers: [bad] })],
  ["createMemoryNetwork()", () => createMemoryNetwork(and({ clock, random }))],
  ["transport()", () => memory.transport(bad)],
  ["change()", () => memory.change(bad)],
  ["diagnostics", () => diagnostics(bad)],
  ["events()", () => client.events(bad)],
  ["follow()", () => client.follow(ConnectionsSection, bad)],
  ["changes()", () => node.status.changes(bad)],
  ["discovery()", () => discovery(bad)],
  ["events()", () => node.discovery.events(bad)],
  ["when.discovered()", () => node.discovery.when.discovered(bad)],
  ["dataNode()", () => dataNode(and({ founders: 1 }))],
  ["groups()", () => groups(bad)],
  ["when.bonded()", () => group.when.bonded(bad)],
  ["a condition", () => group.when.online(bad)],
  ["memoryStorage()", () => memoryStorage(bad)],
  ["the tuning of memoryStorage()", () => memoryStorage({ tuning: bad })],
  ["fileStorage()", () => fileStorage(folder, bad)],
  ["the tuning of fileStorage()", () => fileStorage(folder, { tuning: bad })],
  ["MemoryDisk", () => new MemoryDisk(bad)],
  ["EventStream", () => new EventStream(bad)],
])("an unknown option of %s throws", (owner, call) => {
  expect(call).toThrow(`${owner} has no option "colour"`);
});

test("a misspelt secret is refused with the right name, and opens no network", async () => {
  await expect(createNode({ network, secrets: "a".repeat(32) } as never)).rejects.toThrow(
    new TypeError('createNode() has no option "secrets": did you mean "secret"?'),
  );
});

test("a misspelt value that would weaken a guarantee is refused", async () => {
  await expect(group.query("nothing", none, { consistency: "Strong" as never })).rejects.toThrow(
    'unknown consistency "Strong"',
  );
  await expect(
    node.groups.join(Idle, { ...joining, acceptChangedResults: true as never }),
  ).rejects.toThrow("the code from the error of `join`");
  await expect(
    node.groups.join(Idle, { ...joining, participation: "observe" as never }),
  ).rejects.toThrow('unknown participation "observe"');
});

test("a tuning that is undefined keeps its default", async () => {
  const tuning = { snapshotEntries: undefined, minVoters: undefined } as never;
  await using other = await node.groups.join(Idle, { ...joining, key: createGroupKey(), tuning });
  expect(other.status.value.state).toBe("running");
});
