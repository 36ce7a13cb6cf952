import type { PeerId } from "@mosaik/primitives";
import { ed25519 } from "@mosaik/primitives/system";
import { World } from "@mosaik/testing";
import { describe, expect, it } from "vitest";
import { linkBacklogBytesMax } from "../src/config.ts";
import { frame, frameHeaderBytes, frameKinds, frameLength } from "../src/framing.ts";
import { type CloseReason, composeNode } from "../src/index.ts";
import { LinkWriter } from "../src/link.ts";
import { createMemoryNetwork, type MemoryNetwork } from "../src/memory/index.ts";
import { type EchoLink, type EchoNode, EchoProtocol, echo } from "./net/echo.ts";

interface Seen {
  readonly messages: string[];
  readonly frames: Uint8Array[];
  readonly reasons: CloseReason[];
  drained: number;
}

function watch(link: EchoLink): Seen {
  const seen: Seen = { messages: [], frames: [], reasons: [], drained: 0 };
  link.listen({
    message: (text) => seen.messages.push(text),
    data(frames, count) {
      let offset = 0;
      for (let index = 0; index < count; index++) {
        const end = offset + frameHeaderBytes + frameLength(frames, offset);
        seen.frames.push(frames.subarray(offset + frameHeaderBytes, end));
        offset = end;
      }
    },
    drained: () => {
      seen.drained++;
    },
    closed: (reason) => seen.reasons.push(reason),
  });
  return seen;
}

/** Two nodes in a world of virtual time, and a way to make a link between them. */
class Pair {
  readonly world = new World({ seed: 1 });
  readonly memory: MemoryNetwork = createMemoryNetwork({
    clock: this.world.clock(),
    random: this.world.random("network"),
    latencyMs: [1, 3],
  });
  accepted: EchoLink[] = [];

  async node(seed: number, connections = {}, secret?: string): Promise<EchoNode> {
    const system = {
      clock: this.world.clock(),
      random: this.world.random(`node ${seed}`),
      ed25519,
    };
    return this.world.settle(
      composeNode({
        network: "echo",
        secretKey: new Uint8Array(32).fill(seed),
        transport: this.memory.transport(),
        services: { echo: echo() },
        ...(secret && { secret }),
        tuning: { connections, system },
      }),
    );
  }

  async link(from: EchoNode, to: EchoNode): Promise<EchoLink> {
    const peer = await this.world.settle(from.echo.context.connect(to.addresses[0] ?? ""));
    return this.world.settle(from.echo.context.open(EchoProtocol, peer));
  }
}

/** As the echo protocol, for a test that serves it itself. */
const BulkProtocol = { ...EchoProtocol, id: "/mosaik/test/bulk/1" };

const data = (bytes: number): Uint8Array => frame(frameKinds.data, new Uint8Array(bytes));

describe("a link", () => {
  it("brings the messages of one turn in order", async () => {
    const pair = new Pair();
    const link = await pair.link(await pair.node(1), await pair.node(2));
    const seen = watch(link);
    const texts = Array.from({ length: 500 }, (_, index) => `message ${index}`);
    for (const text of texts) link.send(text);
    await pair.world.runUntil(() => seen.messages.length === texts.length);
    expect(seen.messages).toEqual(texts);
  });

  it("sends what was given before it was closed, then the reason", async () => {
    const pair = new Pair();
    const [ada, ben] = [await pair.node(1), await pair.node(2)];
    const link = await pair.link(ada, ben);
    const seen = watch(link);
    for (let index = 0; index < 100; index++) link.send("x");
    link.close("tired", "good night");
    expect(seen.reasons).toEqual([{ code: 100, name: "tired", text: "good night", by: "local" }]);
    expect(link.closed).toBe(true);
    await pair.world.runUntil(() => ben.echo.closed.length > 0);
    expect(ben.echo.closed).toEqual([
      { code: 100, name: "tired", text: "good night", by: "remote" },
    ]);
  });

  it("is closed once, and deaf and dumb from then on", async () => {
    const pair = new Pair();
    const link = await pair.link(await pair.node(1), await pair.node(2));
    const seen = watch(link);
    link.send("never heard");
    link.close();
    link.close("tired");
    expect(link.send("late")).toBe(true);
    await pair.world.run(1_000);
    expect(seen.messages).toEqual([]);
    expect(seen.reasons.map((reason) => reason.name)).toEqual(["done"]);
  });

  it("closed by a lost connection says so, to both ends", async () => {
    const pair = new Pair();
    const [ada, ben] = [await pair.node(1), await pair.node(2)];
    const seen = watch(await pair.link(ada, ben));
    pair.memory.kill(ben.peer);
    await pair.world.runUntil(() => seen.reasons.length > 0);
    expect(seen.reasons).toMatchObject([{ name: "lost", by: "transport" }]);
    expect(ada.connections.value.size).toBe(0);
  });

  it("without a listener for data takes data for a violation", async () => {
    const pair = new Pair();
    const link = await pair.link(await pair.node(1), await pair.node(2));
    const seen = watch(link);
    link.sendData(data(10));
    await pair.world.runUntil(() => seen.reasons.length > 0);
    expect(seen.reasons).toMatchObject([{ name: "protocol-violation", by: "remote" }]);
  });

  it("refuses a frame beyond the protocol's limit", async () => {
    const pair = new Pair();
    const link = await pair.link(await pair.node(1), await pair.node(2));
    const seen = watch(link);
    link.sendData(data(EchoProtocol.maxDataBytes + 1));
    await pair.world.runUntil(() => seen.reasons.length > 0);
    expect(seen.reasons).toMatchObject([{ name: "frame-too-large", by: "remote" }]);
  });

  it("refuses to send a message beyond the protocol's limit, and lives on", async () => {
    const pair = new Pair();
    const link = await pair.link(await pair.node(1), await pair.node(2));
    const seen = watch(link);
    const tooLarge = expect.objectContaining({ code: "TOO_LARGE" });
    expect(() => link.send("x".repeat(2_000))).toThrow(tooLarge);
    link.send("small");
    await pair.world.runUntil(() => seen.messages.length > 0);
  });

  it("says when it is full and when there is room again", async () => {
    const pair = new Pair();
    const [ada, ben] = [await pair.node(1), await pair.node(2)];
    const link = await pair.link(ada, ben);
    const seen = watch(link);
    const stalled = pair.memory.stall(ada.peer, ben.peer);
    let sent = 0;
    while (link.sendData(data(1_000))) sent++;
    expect(link.full).toBe(true);
    expect(sent).toBeGreaterThan(0);
    await pair.world.run(1_000);
    expect(seen.drained).toBe(0);
    stalled[Symbol.dispose]();
    await pair.world.runUntil(() => seen.drained > 0 || seen.reasons.length > 0);
  });

  it("that is not read is closed before it fills the memory", async () => {
    const pair = new Pair();
    const [ada, ben] = [await pair.node(1), await pair.node(2)];
    const link = await pair.link(ada, ben);
    const seen = watch(link);
    pair.memory.stall(ada.peer, ben.peer);
    const lot = data(60_000);
    for (let bytes = 0; bytes < linkBacklogBytesMax + 2 ** 20; bytes += lot.byteLength) {
      link.sendData(lot);
    }
    expect(seen.reasons).toMatchObject([{ name: "overloaded", by: "local" }]);
  });

  it("survives a listener that throws: the link ends, the connection stays", async () => {
    const pair = new Pair();
    const [ada, ben] = [await pair.node(1), await pair.node(2)];
    const link = await pair.link(ada, ben);
    const reasons: string[] = [];
    link.listen({
      message: () => {
        throw new Error("a bug of the user");
      },
      closed: (reason) => reasons.push(reason.name),
    });
    link.send("echo me");
    await pair.world.runUntil(() => reasons.length > 0);
    expect(reasons).toEqual(["internal"]);
    expect(ada.connections.value.has(ben.peer)).toBe(true);
  });
});

it("a link's writer answers without waiting for the end of a turn, and still joins a burst", () => {
  const writes: number[][] = [];
  const turnEnds: (() => void)[] = [];
  const ignore = (): void => {};
  const write = (bytes: Uint8Array): boolean => writes.push([...bytes]) > 0;
  const writer = new LinkWriter(
    { protocol: "", full: false, write, listen: ignore, end: ignore, abort: ignore },
    { soon: (run) => turnEnds.push(run) },
    { drained: ignore, overloaded: ignore },
  );
  writer.received();
  writer.push(Uint8Array.of(1));
  expect(turnEnds).toEqual([]);
  for (const byte of [2, 3, 4]) writer.push(Uint8Array.of(byte));
  writer.received();
  writer.push(Uint8Array.of(5));
  for (const run of turnEnds) run();
  expect(writes).toEqual([[1], [2], [3, 4, 5]]);
});

describe("a connection", () => {
  it("without links is closed after a while by the side that dialled", async () => {
    const pair = new Pair();
    const [ada, ben] = [await pair.node(1, { idleMs: 10_000 }), await pair.node(2)];
    const lost: string[] = [];
    ben.echo.context.onDisconnect((_peer, reason) => lost.push(reason.name));
    await pair.world.settle(ada.echo.context.connect(ben.addresses[0] ?? ""));
    await pair.world.run(9_000);
    expect(lost).toEqual([]);
    await pair.world.run(5_000);
    expect(lost).toEqual(["idle"]);
    expect(ada.connections.value.size + ben.connections.value.size).toBe(0);
  });

  it("without links ends before a full node refuses another one, and no other does", async () => {
    const pair = new Pair();
    const hub = await pair.node(1, { maxConnections: 2 });
    const [ben, cyd, dan] = [await pair.node(2), await pair.node(3), await pair.node(4)];
    const connect = (node: EchoNode): Promise<unknown> =>
      pair.world.settle(node.echo.context.connect(hub.addresses[0] ?? ""));
    await pair.link(ben, hub);
    await connect(cyd);
    await expect(connect(dan)).rejects.toThrow(); // the other one has only just come
    await pair.world.run(2_000);
    await connect(dan);
    expect(new Set(hub.connections.value.keys())).toEqual(new Set([ben.peer, dan.peer]));
    await pair.world.settle(dan.echo.context.open(EchoProtocol, hub.peer));
    await pair.world.run(2_000);
    await expect(connect(await pair.node(5))).rejects.toMatchObject({
      code: "OVERLOADED",
      detail: "no-capacity",
    });
  });

  it("at the limit is a problem only while all are in use", async () => {
    const pair = new Pair();
    const hub = await pair.node(1, { maxConnections: 2 });
    const [ben, cyd] = [await pair.node(2), await pair.node(3)];
    const problems = () => hub.status.value.problems.map(({ name }) => name);
    await pair.link(ben, hub);
    await pair.world.settle(cyd.echo.context.connect(hub.addresses[0] ?? ""));
    await pair.world.run(3_000);
    expect(problems()).toEqual([]);

    const link = await pair.world.settle(cyd.echo.context.open(EchoProtocol, hub.peer));
    await pair.world.run(1_500);
    expect(problems()).toEqual(["connection.limit"]);
    link.close("done");
    await pair.world.run(4_000);
    expect(problems()).toEqual([]);
  });

  it("is not ended for an outsider, who would not be admitted", async () => {
    const pair = new Pair();
    const [ours, others] = ["9c41e7a05d3b86f2c0178e5fb6d2a394", "e3a8f0175cb94d26078f3ad1c5e96b42"];
    const hub = await pair.node(1, { maxConnections: 1 }, ours);
    const [ben, eve] = [await pair.node(2, {}, ours), await pair.node(3, {}, others)];
    const connect = (node: EchoNode) =>
      pair.world.settle(node.echo.context.connect(hub.addresses[0] ?? ""));
    await connect(ben);
    await pair.world.run(2_000);
    await expect(connect(eve)).rejects.toMatchObject({
      code: "WRONG_NETWORK",
      detail: "wrong-secret",
    });
    expect([...hub.connections.value.keys()]).toEqual([ben.peer]);
  });

  it("to a peer that falls silent is given up in time, one to a busy peer is not", async () => {
    const pair = new Pair();
    const [ada, ben] = [await pair.node(1), await pair.node(2)];
    const lost: [number, string][] = [];
    ada.echo.context.onDisconnect((_peer, reason) => {
      lost.push([pair.world.elapsedMs, reason.name]);
    });
    await pair.link(ada, ben);
    await pair.world.run(30_000);
    expect(lost).toEqual([]);
    const frozenAt = pair.world.elapsedMs;
    pair.memory.freeze(ben.peer);
    await pair.world.runUntil(() => lost.length > 0);
    expect(lost[0]?.[1]).toBe("timeout");
    expect((lost[0]?.[0] ?? 0) - frozenAt).toBeLessThan(8_000);
  });

  it("of a node that goes away is gone with all its others, for that reason", async () => {
    const pair = new Pair();
    const [ada, ben] = [await pair.node(1), await pair.node(2)];
    const lost: string[] = [];
    ada.echo.context.onDisconnect((_peer, reason) => lost.push(reason.name));
    const dials = [
      ada.echo.context.connect(ben.addresses[0] ?? ""),
      ben.echo.context.connect(ada.addresses[0] ?? ""),
    ];
    await pair.world.settle(Promise.all(dials));
    await pair.world.settle(ben.close());
    await pair.world.run(100);
    expect(lost).toEqual(["going-away"]);
    expect(ada.connections.value.size).toBe(0);
  });

  it("of a node that goes away still brings what was sent on any of them", async () => {
    const pair = new Pair();
    const [ada, ben] = [await pair.node(1), await pair.node(2)];
    const links: EchoLink[] = [];
    const seen: Seen[] = [];
    ada.echo.context.serve(BulkProtocol, (link) => seen.push(watch(link)));
    const dials = [
      ada.echo.context.connect(ben.addresses[0] ?? ""),
      ben.echo.context.connect(ada.addresses[0] ?? ""),
    ];
    await pair.world.settle(Promise.all(dials));
    for (let index = 0; index < 4; index++) {
      links.push(await pair.world.settle(ben.echo.context.open(BulkProtocol, ada.peer)));
    }
    for (const link of links) for (let n = 0; n < 50; n++) link.sendData(data(60_000));
    await pair.world.settle(ben.close());
    await pair.world.run(10_000);
    expect(seen.map(({ frames }) => frames.length)).toEqual([50, 50, 50, 50]);
    expect(seen.flatMap(({ reasons }) => reasons.map(({ name }) => name))).toEqual(
      Array(4).fill("going-away"),
    );
    expect(ada.connections.value.size).toBe(0);
  });

  it("is shared by all who dial at once", async () => {
    const pair = new Pair();
    const [ada, ben] = [await pair.node(1), await pair.node(2)];
    const address = ben.addresses[0] ?? "";
    await pair.world.settle(
      Promise.all(Array.from({ length: 20 }, () => ada.echo.context.connect(address))),
    );
    expect(ben.connections.value.size).toBe(1);
  });

  it("is one where two who know each other want each other at once", async () => {
    const pair = new Pair();
    const [ada, ben] = [await pair.node(1), await pair.node(2)];
    ada.echo.context.setAddresses(ben.peer, ben.addresses);
    ben.echo.context.setAddresses(ada.peer, ada.addresses);
    const begin = pair.world.elapsedMs;
    const links = await pair.world.settle(
      Promise.all([
        ada.echo.context.open(EchoProtocol, ben.peer),
        ben.echo.context.open(EchoProtocol, ada.peer),
      ]),
    );
    expect(pair.world.elapsedMs - begin).toBeLessThan(100);
    const directions = [ada, ben].map(
      (node) => [...node.connections.value.values()].map(({ direction }) => direction)[0],
    );
    expect(directions.sort()).toEqual(["inbound", "outbound"]);
    expect(links.every((link) => !link.closed)).toBe(true);
  });

  it("to a peer that does not dial is opened all the same, whichever id is greater", async () => {
    for (const [from, to] of [
      [1, 2],
      [2, 1],
    ] as const) {
      const pair = new Pair();
      const [dialler, other] = [await pair.node(from), await pair.node(to)];
      dialler.echo.context.setAddresses(other.peer, other.addresses);
      const link = await pair.world.settle(dialler.echo.context.open(EchoProtocol, other.peer));
      expect(link.peer).toBe(other.peer);
    }
  });

  it("to a peer without a known address is an error with a code", async () => {
    const pair = new Pair();
    const ada = await pair.node(1);
    const stranger = "00".repeat(32) as PeerId; // has the form of one
    await expect(
      pair.world.settle(ada.echo.context.open(EchoProtocol, stranger)),
    ).rejects.toMatchObject({ code: "UNAVAILABLE", detail: "no-address", retryable: true });
  });
});

describe("a connection that times out", () => {
  /** Freezes a peer to which there is an ordinary link, and returns when the connection counts as lost. */
  async function timeOut(patienceMs: number | undefined) {
    const pair = new Pair();
    const [ada, ben] = [await pair.node(1), await pair.node(2)];
    const ordinary = watch(await pair.link(ada, ben));
    const patient = await pair.world.settle(ada.echo.context.open(EchoProtocol, ben.peer));
    patient.listen({
      message: () => {},
      closed: () => {},
      ...(patienceMs !== undefined && { retired: (silentMs: number) => silentMs < patienceMs }),
    });
    const lost: string[] = [];
    ada.echo.context.onDisconnect((_, { name }) => lost.push(name));
    pair.memory.freeze(ben.peer);
    const opening = ada.echo.context.open(EchoProtocol, ben.peer).catch((error: unknown) => error);
    const afterMs = await pair.world.runUntil(() => lost.length > 0);
    await pair.world.run(1);
    return { pair, ada, ordinary, patient, opening, lost, afterMs };
  }

  it("is lost for everything else at the same moment, whether or not a link outlasts it", async () => {
    const [closed, retired] = [await timeOut(undefined), await timeOut(30_000)];
    expect(retired.afterMs).toBe(closed.afterMs);
    expect([closed.patient.closed, retired.patient.closed]).toEqual([true, false]);
    for (const { ada, ordinary, opening, lost } of [closed, retired]) {
      expect(lost).toEqual(["timeout"]);
      expect(ada.connections.value.size).toBe(0);
      expect(ordinary.reasons).toMatchObject([{ name: "lost", by: "transport" }]);
      expect(await opening).toMatchObject({ code: "UNAVAILABLE" });
    }
  });

  it("ends when its last link gives up, and is not reported again", async () => {
    const { pair, patient, lost } = await timeOut(30_000);
    await pair.world.run(20_000);
    expect(patient.closed).toBe(false);
    await pair.world.run(10_000);
    expect(patient.closed).toBe(true);
    expect(lost).toEqual(["timeout"]);
  });
});
