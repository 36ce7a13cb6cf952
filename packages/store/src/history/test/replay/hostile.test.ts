import type { PeerRule } from "@mosaik/discovery";
import { discovery } from "@mosaik/discovery";
import { decodeHex, encodeId, type PeerId, seededRandom } from "@mosaik/primitives";
import { streams } from "@mosaik/streams";
import type { Link } from "@mosaik/transport";
import { frame, frameKinds } from "@mosaik/transport/advanced";
import { describe, expect, it } from "vitest";
import {
  type ManualNode,
  SimulatedNetwork,
} from "../../../../../discovery/test/simulated-network.ts";
import { history, views } from "../../index.ts";
import { type HistoryMessage, HistoryProtocol } from "../../wire.ts";
import { RecordedLink } from "../recorded-link.ts";
import { Account, Bytes, numbered } from "./account.ts";

const services = () => ({
  discovery: discovery(),
  streams: streams(),
  history: history(),
  views: views(),
});

function inNetwork(test: (network: SimulatedNetwork) => Promise<void>): Promise<void> {
  const network = new SimulatedNetwork({ latencyMs: [1, 5] });
  return network.run(() => test(network));
}

const data = (bytes = 100): Uint8Array => frame(frameKinds.data, new Uint8Array(bytes));

describe("a node that retains a stream", () => {
  /** A node that retains a hundred items, and one that sends any messages. */
  async function start(network: SimulatedNetwork) {
    const good = await network.start(services());
    const store = await good.history.retain(Bytes);
    const producer = good.streams.produce(Bytes, { onlineWhen: { atLeast: 0 } });
    await network.until(() => producer.consumers.length === 1);
    for (let n = 0; n < 100; n++) await producer.send(numbered(n));
    await network.until(() => store.status.value.items === 100);
    const node = await network.manual();
    await network.until(() => node.discovery.catalog.value.peers.size === 1);
    const open = {
      kind: "open",
      stream: encodeId(Bytes.id),
      codec: Bytes.codec.id,
      version: Bytes.version,
      window: 4_096,
      entry: node.discovery.signedEntry,
    } as const;
    const fetch = {
      kind: "fetch",
      producer: encodeId(good.peer),
      incarnation: decodeHex(producer.position.incarnation),
      from: 0,
      to: 100,
    } as const;
    const connect = async () =>
      new RecordedLink(await node.context.open(HistoryProtocol, good.peer));
    return { good, connect, open, fetch };
  }

  /** Fails unless another reader still gets all items. */
  async function expectServing(network: SimulatedNetwork, peer: PeerId): Promise<void> {
    const account = new Account((await network.start(services())).history.consume(Bytes));
    await network.until(() => account.next(peer) === 100, 20_000);
    expect(account.story).toEqual(["items 0 to 99"]);
  }

  it("disconnects a reader that sends nothing", () =>
    inNetwork(async (network) => {
      const { good, connect } = await start(network);
      const recorded = await connect();
      await network.until(() => recorded.reason !== undefined, 20_000);
      expect(recorded.reason).toMatchObject({ name: "timeout", by: "remote" });
      await expectServing(network, good.peer);
    }));

  it.each(["fetch first", "open twice", "credit", "data", "a response", "too many requests"])(
    "disconnects a reader that violates the protocol: %s",
    (what) =>
      inNetwork(async (network) => {
        const { good, connect, open, fetch } = await start(network);
        const recorded = await connect();
        const { link } = recorded;
        if (what === "fetch first") link.send(fetch);
        else link.send(open);
        if (what === "open twice") link.send(open);
        if (what === "credit") link.send({ kind: "credit", bytes: 1 });
        if (what === "data") link.sendData(data());
        if (what === "a response") link.send({ kind: "end" });
        if (what === "too many requests") for (let n = 0; n < 100; n++) link.send(fetch);
        await network.until(() => recorded.reason !== undefined);
        expect(recorded.reason).toMatchObject({ name: "protocol-violation", by: "remote" });
        await expectServing(network, good.peer);
      }),
  );

  it("sends at most one window to a reader that returns no credit", () =>
    inNetwork(async (network) => {
      const { connect, open, fetch } = await start(network);
      const { link, ...recorded } = await connect();
      link.send(open);
      link.send(fetch);
      await network.sleep(10_000);
      expect(recorded.messages.length).toBeLessThan(50);
    }));

  it("answers fifty requests for its holdings", () =>
    inNetwork(async (network) => {
      const { good, connect, open } = await start(network);
      const recorded = await connect();
      recorded.link.send(open);
      for (let n = 0; n < 50; n++) recorded.link.send({ kind: "list" });
      await network.until(() => recorded.messages.length === 50);
      expect(recorded.reason).toBeUndefined();
      await expectServing(network, good.peer);
    }));

  it.each<readonly [string, PeerRule]>([
    ["a rule", ({ tags }) => !tags.has("banned")],
    ["an asynchronous rule", async ({ tags }) => !tags.has("banned")],
  ])("disconnects a reader that %s refuses after a change of its tags", (_, rule) =>
    inNetwork(async (network) => {
      const good = await network.start(services());
      await good.history.retain(Bytes, { allow: rule });
      const node = await network.manual();
      await network.until(() => node.discovery.catalog.value.peers.size === 1);
      const recorded = new RecordedLink(await node.context.open(HistoryProtocol, good.peer));
      recorded.link.send({
        kind: "open",
        stream: encodeId(Bytes.id),
        codec: Bytes.codec.id,
        version: Bytes.version,
        window: 4_096,
        entry: node.discovery.signedEntry,
      });
      recorded.link.send({ kind: "list" });
      await network.until(() => recorded.messages.length === 1);
      node.discovery.addTags("banned");
      await network.until(() => recorded.reason !== undefined, 20_000);
      expect(recorded.reason).toMatchObject({ name: "not-allowed", by: "remote" });
    }),
  );
});

describe("a reader of history", () => {
  type Misbehavior = (
    link: Link<HistoryMessage>,
    message: HistoryMessage,
    fetch: Uint8Array,
  ) => void;

  const incarnation = new Uint8Array(8).fill(1);

  const misbehaviors: Record<string, Misbehavior> = {
    "sends nothing": () => {},
    "sends a response without a request": (link) => link.send({ kind: "end" }),
    "sends a request": (link) => link.send({ kind: "list" }),
    "sends data without a block": (link) => void link.sendData(data()),
    "reports a run that ends before it starts": (link, message, producer) => {
      if (message.kind !== "list") return;
      const run = { producer, incarnation, first: 9, end: 3 };
      link.send({ kind: "holdings", runs: [run], more: false });
    },
    "reports too many runs": (link, message, producer) => {
      if (message.kind !== "list") return;
      const runs = Array.from({ length: 128 }, () => ({
        producer,
        incarnation,
        first: 0,
        end: 3,
      }));
      for (let part = 0; part < 34; part++) link.send({ kind: "holdings", runs, more: true });
    },
    "reports an empty gap": (link, message, producer) => {
      reportRun(link, message, producer);
      if (message.kind === "fetch") link.send({ kind: "gap", to: message.from });
    },
    "sends more items than announced": (link, message, producer) => {
      reportRun(link, message, producer);
      if (message.kind !== "fetch") return;
      link.send({ kind: "block", items: 1, at: 1 });
      for (let n = 0; n < 3; n++) link.sendData(frame(frameKinds.data, numbered(n)));
    },
    "reports items and sends none": (link, message, producer) => {
      reportRun(link, message, producer);
      if (message.kind === "fetch") link.send({ kind: "end" });
    },
    "ends in the middle of a block": (link, message, producer) => {
      reportRun(link, message, producer);
      if (message.kind !== "fetch") return;
      link.send({ kind: "block", items: 10, at: 1 });
      link.send({ kind: "end" });
    },
  };

  function reportRun(
    link: Link<HistoryMessage>,
    message: HistoryMessage,
    producer: Uint8Array,
  ): void {
    if (message.kind !== "list") return;
    const run = { producer, incarnation, first: 0, end: 10 };
    link.send({ kind: "holdings", runs: [run], more: false });
  }

  it.each(Object.entries(misbehaviors))(
    "gets all items from another node if one %s",
    (name, misbehave) =>
      inNetwork(async (network) => {
        const good = await network.start(services());
        const store = await good.history.retain(Bytes);
        const producer = good.streams.produce(Bytes, { onlineWhen: { atLeast: 0 } });
        await network.until(() => producer.consumers.length === 1);
        for (let n = 0; n < 100; n++) await producer.send(numbered(n));
        await network.until(() => store.status.value.items === 100);
        const bad = await network.manual();
        const links: RecordedLink<HistoryMessage>[] = [];
        const unknown = seededRandom(7).bytes(32); // a producer that does not exist
        bad.context.serve(HistoryProtocol, (link) => {
          links.push(new RecordedLink(link, (message) => misbehave(link, message, unknown)));
        });
        bad.discovery.offer("stream.history", Bytes.id);
        const node = await network.start(services());
        await network.until(() => node.discovery.catalog.value.peers.size === 2);
        const account = new Account(node.history.consume(Bytes));
        await network.until(() => account.next(good.peer) === 100, 30_000);
        expect(account.faults).toEqual([]);
        expect(account.story).toContain("items 0 to 99");
        await network.until(() => links.some(({ reason }) => reason !== undefined), 60_000);
        const [first] = links.flatMap(({ reason }) => (reason === undefined ? [] : [reason.name]));
        const isTimeout = name === "sends nothing" || name === "reports items and sends none";
        if (!isTimeout) expect(first).toBe("protocol-violation");
      }),
  );

  it.each([
    ["an item every four seconds", 1],
    ["an item every four seconds, each as a complete response", 2],
  ])("leaves nodes that send too slowly: %s", (_, kind) =>
    inNetwork(async (network) => {
      const good = await network.start(services());
      const store = await good.history.retain(Bytes, { items: 10_000 });
      const producer = good.streams.produce(Bytes, { onlineWhen: { atLeast: 0 } });
      await network.until(() => producer.consumers.length === 1);
      for (let n = 0; n < 1_000; n++) await producer.send(numbered(n));
      await network.until(() => store.status.value.items === 1_000);
      const run = {
        producer: encodeId(good.peer),
        incarnation: decodeHex(producer.position.incarnation),
        first: 0,
        end: 1_000,
      };
      let sent = 0;
      const sendSlowly = (
        link: Link<HistoryMessage>,
        bad: ManualNode,
        from: number,
        to: number,
      ) => {
        if (link.closed) return;
        if (from < to) {
          sent++;
          link.send({ kind: "block", items: 1, at: 1 });
          link.sendData(frame(frameKinds.data, numbered(from)));
        }
        if (from >= to || kind === 2) link.send({ kind: "end" });
        else bad.context.clock.after(4_000, () => sendSlowly(link, bad, from + 1, to));
      };
      for (let n = 0; n < 3; n++) {
        const bad = await network.manual();
        bad.context.serve(HistoryProtocol, (link) => {
          const answer = (message: HistoryMessage): void => {
            if (message.kind === "list") link.send({ kind: "holdings", runs: [run], more: false });
            if (message.kind !== "fetch") return;
            const { from, to } = message;
            if (kind === 1) sendSlowly(link, bad, from, Math.min(to, 1_000));
            else bad.context.clock.after(4_000, () => sendSlowly(link, bad, from, to));
          };
          new RecordedLink(link, answer);
        });
        bad.discovery.offer("stream.history", Bytes.id);
      }
      const node = await network.start(services());
      await network.until(() => node.discovery.catalog.value.peers.size === 4);
      const account = new Account(node.history.consume(Bytes));
      await network.until(() => account.next(good.peer) === 1_000, 60_000);
      expect(account.faults).toEqual([]);
      expect(account.story).toEqual(["items 0 to 999"]);
      expect(sent).toBeGreaterThan(0);
    }),
  );
});
