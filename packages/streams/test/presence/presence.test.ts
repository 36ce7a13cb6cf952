import { discovery, type PeerInfo } from "@mosaik/discovery";
import { type Logger, silentLogger } from "@mosaik/primitives";
import { expect, it } from "vitest";
import { z } from "zod";
import { type NodeInit, SimulatedNetwork } from "../../../discovery/test/simulated-network.ts";
import { exchange } from "../../src/topics/exchange.ts";
import {
  definePresence,
  defineTopic,
  type PresenceWatch,
  parseTrustedPattern,
  pattern,
  presence,
  type TopicsTuning,
  topics,
} from "../../src/topics/index.ts";

const Online = definePresence("online", { schema: z.object({ status: z.string() }) });
const idle = { status: "idle" };

class Network extends SimulatedNetwork {
  readonly warnings: string[] = [];

  node(init: NodeInit = {}, tuning: TopicsTuning = {}) {
    const log: Logger = {
      ...silentLogger,
      warn: (message) => void this.warnings.push(message),
      child: () => log,
    };
    const services = { discovery: discovery(), topics: topics({ tuning }), presence: presence() };
    return this.start(services, { seededWith: "all", log, ...init });
  }
}

function test(title: string, run: (network: Network) => Promise<void>): void {
  it(title, () => {
    const network = new Network();
    return network.run(() => run(network));
  });
}

/** Reads a watch in the background, into lines such as "join ann idle". */
function record(watch: PresenceWatch<{ status: string }>): string[] {
  const lines: string[] = [];
  void (async () => {
    for await (const { kind, entry } of watch) {
      lines.push(`${kind} ${entry.key} ${entry.metadata.status.slice(0, 8)}`);
    }
    lines.push("end");
  })();
  return lines;
}

test("a list shows the matching entries of all nodes, and a key can have several", async (network) => {
  const [a, b] = [await network.node(), await network.node()];
  const phone = await a.presence.track(Online, "room.1", "ann", idle);
  const laptop = await b.presence.track(Online, "room.1", "ann", { status: "busy" });
  await a.presence.track(Online, "lobby", "bob", idle);

  const entries = await b.presence.list(Online, pattern`room.*`);
  expect(new Set(entries)).toEqual(
    new Set([
      { id: phone.id, subject: "room.1", key: "ann", metadata: idle, peer: a.peer },
      { id: laptop.id, subject: "room.1", key: "ann", metadata: { status: "busy" }, peer: b.peer },
    ]),
  );
});

test("a watch reports the present entries, and then each change once", async (network) => {
  const [a, b] = [await network.node(), await network.node()];
  const ann = await a.presence.track(Online, "room.1", "ann", idle);
  const lines = record(await b.presence.watch(Online, "room.1"));
  await b.presence.watch(Online, pattern`>`); // its snapshot repeats the entry
  for (const change of [() => ann.update(idle), () => ann.update({ status: "busy" }), ann.close]) {
    await change();
    await network.sleep(50);
  }
  await b.close();
  expect(lines).toEqual(["join ann idle", "update ann busy", "leave ann busy", "end"]);
});

test("a loop that is behind gets the net change of each entry", async (network) => {
  const a = await network.node();
  const ann = await a.presence.track(Online, "room.1", "ann", idle);
  const events = (await a.presence.watch(Online, "room.1"))[Symbol.asyncIterator]();
  await events.next();
  await (await a.presence.track(Online, "room.1", "bob", idle)).close();
  for (const status of ["1", "2", "3"]) await ann.update({ status });

  expect((await events.next()).value).toMatchObject({
    kind: "update",
    entry: { key: "ann", metadata: { status: "3" } },
    previous: { metadata: idle },
  });
  const next = events.next();
  await a.close();
  expect((await next).done).toBe(true);
});

test("an entry that is closed between two watches does not come back", async (network) => {
  const [a, b] = [await network.node(), await network.node()];
  await a.presence.track(Online, "lobby", "bob", idle);
  const first = await b.presence.watch(Online, "room.1");
  // The join is still on its way when the second watch begins, and no leave follows it.
  const oneWay = network.memory.partitionOneWay([a.peer], [b.peer]);
  const ann = await a.presence.track(Online, "room.1", "ann", idle);
  await first.close();
  await network.sleep(50);
  await ann.close();
  const second = b.presence.watch(Online, "room.1");
  oneWay[Symbol.dispose]();
  expect((await second).entries()).toEqual([]);
});

test("entries leave during a partition, and return with their ids and present metadata", async (network) => {
  const [a, b] = [await network.node(), await network.node()];
  const ann = await a.presence.track(Online, "room.1", "ann", idle);
  const watch = await b.presence.watch(Online, "room.1");
  const lines = record(watch);
  network.memory.partition([a.peer]);
  await network.until(() => lines.length === 2, 8_000);
  await ann.update({ status: "busy" });
  network.memory.heal();
  await network.until(() => lines.length === 3, 20_000);
  expect(lines).toEqual(["join ann idle", "leave ann idle", "join ann busy"]);
  expect(watch.entries()).toMatchObject([{ id: ann.id }]);
});

// The pauses begin at different moments between two pings.
for (const idleMs of [100, 1_100, 2_100, 2_900]) {
  test(`entries leave 5 to 8 seconds into a pause that begins after ${idleMs} ms, and return after it`, async (network) => {
    const [a, b] = [await network.node(), await network.node()];
    const ann = await a.presence.track(Online, "room.1", "ann", idle);
    const watch = await b.presence.watch(Online, "room.1");
    const lines = record(watch);
    await network.sleep(idleMs);
    network.pause(a);
    await network.sleep(5_000);
    expect(lines).toEqual(["join ann idle"]);
    await network.sleep(3_000);
    expect(lines).toEqual(["join ann idle", "leave ann idle"]);

    network.resume(a);
    await network.until(() => lines.length === 3, 20_000);
    expect(watch.entries()).toMatchObject([{ id: ann.id }]);
  });
}

test("after a link has overflowed, a watch reports only the difference", async (network) => {
  const tuning = { queueBytes: 200_000 };
  const [a, b] = [await network.node({}, tuning), await network.node({}, tuning)];
  const track = (key: string) => a.presence.track(Online, "room.1", key, idle);
  const [, bob, cy] = [await track("ann"), await track("bob"), await track("cy")];
  const lines = record(await b.presence.watch(Online, "room.1"));
  await network.sleep(50);
  lines.length = 0;

  for (let at = 0; at < 400; at++) void bob.update({ status: `flooding${at}`.padEnd(15_000) });
  await Promise.all([bob.update({ status: "busy" }), cy.close()]);
  await network.sleep(1_000);
  const rest = lines.filter((line) => line !== "update bob flooding");
  expect(rest).toEqual(["update bob busy", "leave cy idle"]);
});

test("entries do not leave while a new link is slowly confirming them", async (network) => {
  const tuning = { queueBytes: 1_000_000 };
  const [a, b] = [await network.node({}, tuning), await network.node({}, tuning)];
  const large = { status: "large".padEnd(15_000) };
  const bob = await a.presence.track(Online, "room.1", "bob", idle);
  for (let at = 0; at < 30; at++) await a.presence.track(Online, "room.1", `user ${at}`, large);
  const lines = record(await b.presence.watch(Online, "room.1"));
  await network.sleep(5_000);

  network.memory.change({ bytesPerSecond: 125_000 });
  for (let at = 0; at < 400; at++) void bob.update({ status: `flooding${at}`.padEnd(15_000) });
  await bob.update({ status: "busy" });
  await network.sleep(15_000);
  expect(lines).toContain("update bob busy");
  expect(lines.filter((line) => line.startsWith("leave"))).toEqual([]);
});

test("a node can track as much as a snapshot can carry, and no more", async (network) => {
  const tuning = { queueBytes: 1_000_000 };
  const [a, b] = [await network.node({}, tuning), await network.node({}, tuning)];
  const track = () => a.presence.track(Online, "room.1", "ann", { status: "x".repeat(15_400) });
  const entries = await Promise.all(Array.from({ length: 32 }, track));
  await expect(track()).rejects.toMatchObject({ code: "TOO_LARGE" });

  const patterns = ["room.1", "room.*", "*.1", "*.*", ">"];
  const lists = await Promise.all(
    patterns.map((text) => b.presence.list(Online, parseTrustedPattern(text))),
  );
  expect(lists.map(({ length }) => length)).toEqual([32, 32, 32, 32, 32]);
  await entries[0]?.close();
  await track();
});

test("entries that are malformed or do not fit the schema are left out and logged", async (network) => {
  const [a, b] = [await network.node(), await network.node()];
  const Loose = definePresence("online");
  await a.presence.track(Loose, "room.1", "ann", idle);
  const bob = await a.presence.track(Loose, "room.1", "bob", idle);
  const lines = record(await b.presence.watch(Online, "room.1"));
  await network.sleep(50);
  await bob.update(42);
  await a.topics[exchange].publisher(Loose).publish("room.1", new Uint8Array([9]));
  await network.sleep(50);

  expect(lines).toEqual(["join ann idle", "join bob idle", "leave bob idle"]);
  expect(network.warnings.join()).toMatch(/malformed presence entry/);
  expect(network.warnings.join()).toMatch(/does not fit this node's schema/);
});

test("a signal rejects a call that waits, and ends a watch that has begun", async (network) => {
  const a = await network.node();
  const controller = new AbortController();
  const { signal } = controller;
  const lines = record(await a.presence.watch(Online, pattern`>`, { signal }));
  const listing = a.presence.list(Online, pattern`>`, { signal });
  controller.abort(new Error("enough"));
  await expect(listing).rejects.toThrow("enough");
  await network.sleep(1);
  expect(lines).toEqual(["end"]);
});

test("bad arguments are refused at the call, and change nothing", async (network) => {
  const node = await network.node();
  const { presence } = node;
  const ann = await presence.track(Online, "room.1", "ann", idle);
  await expect(presence.track(Online, "room.*", "ann", idle)).rejects.toThrow(/invalid subject/);
  await expect(presence.track(Online, "room.1", 7 as never, idle)).rejects.toThrow(TypeError);
  await expect(presence.track(Online, "room.1", "", idle)).rejects.toThrow(RangeError);
  await expect(presence.track(Online, "room.1", "\ud800", idle)).rejects.toThrow(RangeError);
  await expect(presence.list(Online, "room..1")).rejects.toThrow(/invalid subject/);
  await expect(presence.list(defineTopic("online") as never, ">")).rejects.toThrow(
    /definePresence/,
  );
  await expect(ann.update(7 as never)).rejects.toMatchObject({ code: "INVALID_VALUE" });
  const large = { status: "x".repeat(17_000) };
  await expect(ann.update(large)).rejects.toMatchObject({ code: "TOO_LARGE" });
  expect(await presence.list(Online, pattern`>`)).toMatchObject([{ key: "ann", metadata: idle }]);

  await ann.close();
  await expect(ann.update(idle)).rejects.toMatchObject({ code: "CLOSED" });
  await node.close();
  await expect(presence.list(Online, pattern`>`)).rejects.toMatchObject({ code: "CLOSED" });
});

test("the entries of a closing node leave at once, even if it still waits for a silent peer", async (network) => {
  const [a, b, silent] = [await network.node(), await network.node(), await network.node()];
  const lines = record(await b.presence.watch(Online, "room.1"));
  await network.sleep(500);
  network.memory.partition([silent.peer]);
  const tracking = a.presence.track(Online, "room.1", "ann", idle).catch((error) => error.code);
  await network.until(() => lines.length === 1, 500);
  const closing = a.close();
  await network.until(() => lines.length === 2, 100);
  expect(await tracking).toBe("CLOSED");
  await closing;
});

test("entries appear when a right is gained, and leave when it is lost", async (network) => {
  const allowed = (tag: string) => (peer: PeerInfo) => peer.tags.has(tag);
  const allow = { publish: allowed("tracks"), subscribe: allowed("watches") };
  const Guarded = definePresence<{ status: string }>("guarded", { allow });
  const [a, b] = [await network.node({ tags: ["tracks"] }), await network.node()];
  await a.presence.track(Guarded, "room.1", "ann", idle);
  const lines = record(await b.presence.watch(Guarded, "room.1"));
  expect(network.warnings.join()).toMatch(/does not show its presence entries/);
  b.discovery.addTags("watches");
  await network.until(() => lines.length === 1);
  b.discovery.removeTags("watches");
  await network.until(() => lines.length === 2, 4_000);
  expect(lines).toEqual(["join ann idle", "leave ann idle"]);
});

test("a list waits for entries that are still arriving, and so does the next list", async (network) => {
  const [a, b] = [await network.node(), await network.node()];
  const large = { status: "x".repeat(10_000) };
  for (let at = 0; at < 200; at++) await a.presence.track(Online, "hall", `user ${at}`, large);
  await a.presence.track(Online, "lobby", "ann", idle);
  await b.presence.list(Online, "lobby");

  network.memory.change({ bytesPerSecond: 500_000 }); // the hall takes four seconds
  const hall = b.presence.list(Online, "hall");
  await network.sleep(2_500);
  expect(await b.presence.list(Online, "lobby")).toHaveLength(1);
  expect(await hall).toHaveLength(200);
  expect(network.warnings).toEqual([]);
});

for (const [speed, bytesPerSecond, waitMs] of [
  ["slowly", 100_000, 15_000],
  ["in a trickle", 28_000, 2_000],
] as const) {
  test(`a list whose entries arrive ${speed} goes on after ${waitMs} ms, and warns`, async (network) => {
    const [a, b] = [await network.node(), await network.node()];
    const large = { status: "x".repeat(12_500) }; // even in a trickle, a first pack arrives in time
    for (let at = 0; at < 200; at++) await a.presence.track(Online, "hall", `user ${at}`, large);
    await b.presence.list(Online, "lobby");

    network.memory.change({ bytesPerSecond });
    const startedAt = b.clock.monotonic();
    expect((await b.presence.list(Online, "hall")).length).toBeLessThan(200);
    expect(b.clock.monotonic() - startedAt).toBeCloseTo(waitMs, -1);
    expect(network.warnings.join()).toMatch(/have not answered in time/);
    network.memory.change({ bytesPerSecond: Number.POSITIVE_INFINITY });
  });
}

test("a pause of the listing node does not count as silence of the others", async (network) => {
  const [a, b] = [await network.node(), await network.node()];
  await a.presence.track(Online, "room.1", "ann", idle);
  await b.presence.list(Online, "room.1");

  const listing = b.presence.list(Online, "room.1");
  await network.sleep(1);
  await network.block(b, 2_500);
  expect(await listing).toHaveLength(1);
  expect(network.warnings).toEqual([]);
});

test("a node that was silent is waited for again once it answers, however often it is asked", async (network) => {
  const [a, b] = [await network.node(), await network.node()];
  await a.presence.track(Online, "room.1", "ann", idle);
  await b.presence.list(Online, "room.1");
  network.memory.change({ latencyMs: [20, 20] });
  network.memory.freeze(a.peer);
  expect(await b.presence.list(Online, "room.1")).toEqual([]);

  // Some of these lists are on their way at any time, so the node never has answered all of them.
  network.memory.thaw(a.peer);
  for (let at = 0; at < 50; at++) {
    void b.presence.list(Online, `empty.${at}`);
    await network.sleep(10);
  }
  expect(await b.presence.list(Online, "room.1")).toHaveLength(1);
});

test("a refused watch shows none of the entries that an allowed list brings", async (network) => {
  const a = await network.node({ grants: { "*": ["subscribe:presence:online/room.7.*"] } });
  const b = await network.node();
  const ann = await a.presence.track(Online, "room.7.x", "ann", idle);
  const lines = record(await b.presence.watch(Online, pattern`room.>`));
  expect(await b.presence.list(Online, "room.7.x")).toHaveLength(1);
  await network.sleep(50);
  await ann.close();
  await network.sleep(50);

  expect(await b.presence.list(Online, pattern`room.>`)).toEqual([]);
  expect(lines).toEqual([]);
});

test("a list that is aborted before its refusal arrives takes no entries from a watch", async (network) => {
  const a = await network.node({ grants: { "*": ["subscribe:presence:online/room.7.*"] } });
  const b = await network.node();
  await a.presence.track(Online, "room.7.x", "ann", idle);
  const lines = record(await b.presence.watch(Online, "room.7.x"));
  const controller = new AbortController();
  const listing = b.presence.list(Online, pattern`room.>`, { signal: controller.signal });
  await network.sleep(1);
  controller.abort(new Error("enough"));
  await expect(listing).rejects.toThrow("enough");
  await network.sleep(50);

  expect(lines).toEqual(["join ann idle"]);
});

test("a node reports that it refuses more subjects of a peer than it can remember", async (network) => {
  const a = await network.node();
  const b = await network.node({ grants: { "*": ["publish:presence:online/lobby"] } });
  for (let room = 0; room <= 64; room++)
    await a.presence.track(Online, `room.${room}`, "ann", idle);
  await b.presence.watch(Online, pattern`>`);
  await network.sleep(50);
  expect(b.status.value.problems).toMatchObject([{ name: "limit.reached" }]);
});
