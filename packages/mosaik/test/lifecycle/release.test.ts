/** @module-tag slow */

import { discovery } from "@mosaik/discovery";
import { idleNameMs } from "@mosaik/discovery/internal";
import { defineFunction, functions } from "@mosaik/functions";
import { type Clock, digest } from "@mosaik/primitives";
import { defineStream, streams } from "@mosaik/streams";
import { definePresence, defineTopic, presence, topics } from "@mosaik/streams/topics";
import { ConnectionsSection, diagnostics } from "@mosaik/transport";
import { MetricsSection } from "@mosaik/transport/internal";
import { expect, onTestFinished, test } from "vitest";
import { entryLimits } from "../../../discovery/src/config.ts";
import { OffersProtocol } from "../../../discovery/src/offer-queries.ts";
import {
  runnerFor,
  SimulatedNetwork,
  type SimulatedNode,
} from "../../../discovery/test/simulated-network.ts";

const services = (catalog?: "partial") => ({
  discovery: discovery({ catalog }),
  streams: streams(),
  topics: topics(),
  presence: presence(),
  functions: functions(),
  diagnostics: diagnostics(),
});
type Node = SimulatedNode<ReturnType<typeof services>>;

const inNetwork = runnerFor(SimulatedNetwork);
const offerKinds = [
  "stream.producer",
  "stream.consumer",
  "topic.publisher",
  "topic.subscriber",
  "function.handler",
];

/** Uses a name as a topic, a presence, a stream and a function, and returns the handles of both nodes. */
async function use(name: string, server: Node, client: Node) {
  const [Topic, Online] = [defineTopic<number>(name), definePresence<number>(name)];
  const [Stream, Echo] = [defineStream<number>(name), defineFunction<number, number>(name)];
  const [producer, consumer] = [server.streams.produce(Stream), client.streams.consume(Stream)];
  const served = server.functions.serve(Echo, (input) => input);
  const [subscription, entry] = await Promise.all([
    client.topics.subscribe(Topic, "a"),
    server.presence.track(Online, "a", "ann", 1),
  ]);
  const [message, entries, item, output] = await Promise.all([
    subscription[Symbol.asyncIterator]().next(),
    client.presence.list(Online, "a"),
    consumer.receive({ timeoutMs: 60_000 }),
    client.functions.call(Echo, 1),
    server.topics.publish(Topic, "a", 1),
    producer.send(1),
  ]);
  expect([message.value, entries, item, output]).toMatchObject([
    { value: 1, missed: 0 },
    [{ key: "ann" }],
    1,
    1,
  ]);
  return { ofClient: [subscription, consumer], ofServer: [entry, producer, served] };
}

async function closeAll(handles: readonly { close(): Promise<void> }[]): Promise<void> {
  await Promise.all(handles.map((handle) => handle.close()));
}

/** Follows the timers that a clock sets from now on. The result lists the code of the pending timers. */
function watchTimers(clock: Clock): () => string[] {
  const pending = new Map<unknown, () => void>();
  const after = clock.after.bind(clock);
  clock.after = (ms, run) => {
    const timer = after(ms, () => {
      pending.delete(timer);
      run();
    });
    pending.set(timer, run);
    return {
      cancel() {
        pending.delete(timer);
        timer.cancel();
      },
    };
  };
  return () => [...pending.values()].map(String).sort();
}

async function holdings(node: Node) {
  await using own = await node.diagnostics.inspect(node.peer);
  const connections = Object.values(await own.read(ConnectionsSection));
  const metrics = JSON.stringify(await own.read(MetricsSection));
  const { me, peers } = node.discovery.catalog.value;
  return {
    peers: peers.size,
    links: connections
      .flatMap(({ protocols }) => Object.values(protocols))
      .reduce((sum, { links }) => sum + links, 0),
    offers: offerKinds.map((kind) => me.offers.get(kind)?.size),
    labels: metrics.match(/passing-/g)?.length ?? 0,
  };
}

async function offerQueryBytes(node: Node, { peer }: Node): Promise<number | undefined> {
  await using own = await node.diagnostics.inspect(node.peer);
  const connections = await own.read(ConnectionsSection);
  return connections[peer]?.protocols[OffersProtocol.id]?.bytesSent;
}

/** Expects that no links, offers, searches, labels or timers are left of the names and of the peers. */
function useAndEnd(counts: { readonly names: number; readonly peers: number }): Promise<void> {
  return inNetwork(async (network) => {
    const { offersMax } = entryLimits;
    Object.assign(entryLimits, { offersMax: 5 });
    onTestFinished(() => void Object.assign(entryLimits, { offersMax }));
    const [server, client] = [await network.start(services()), await network.start(services())];
    const nodes = [server, client];
    const timers = nodes.map(({ clock }) => watchTimers(clock));
    const offerMore = (name: string): void => {
      for (const node of nodes)
        for (const kind of offerKinds) node.discovery.offer(kind, digest("other", name));
    };
    // With more offers than an entry holds, each node has to ask the other about every name that it looks for.
    for (let at = 0; at <= entryLimits.offersMax; at++) offerMore(`${at}`);
    await network.sleep(30_000);
    const timersBefore = timers.map((list) => list());
    const before = await Promise.all(nodes.map(holdings));

    for (let wave = 0; wave < counts.names / 50; wave++) {
      const names = Array.from({ length: 50 }, (_, at) => `passing-${wave}-${at}`);
      const used = await Promise.all(names.map((name) => use(name, server, client)));
      await closeAll(used.flatMap(({ ofClient, ofServer }) => [...ofClient, ...ofServer]));
      await network.sleep(3_000);
    }
    const closing: Promise<void>[] = [];
    for (let visit = 0; visit < counts.peers; visit++) {
      const visitor = await network.start(services());
      const name = `passing-${visit}`;
      const ofHost =
        visit % 2 === 0
          ? (await use(name, visitor, client)).ofClient
          : (await use(name, server, visitor)).ofServer;
      if (visit % 5 === 0) network.kill(visitor);
      else await visitor.close();
      closing.push(closeAll(ofHost));
    }
    await Promise.all(closing);

    // A listed presence goes first, then its publisher, and two minutes later the counters of that publisher.
    await network.sleep(5 * idleNameMs);
    // The lost peers are still dialled now and then, which takes a timer for a moment.
    await network.until(
      () => timers.flatMap((list) => list()).length <= timersBefore.flat().length,
      10_000,
    );
    expect.soft(timers.map((list) => list())).toEqual(timersBefore);
    expect.soft(await Promise.all(nodes.map(holdings))).toEqual(before);
    // A search that was left would be repeated now.
    const asked = await offerQueryBytes(client, server);
    expect(asked).toBeGreaterThan(0);
    offerMore("last");
    await network.sleep(5_000);
    expect(await offerQueryBytes(client, server)).toBe(asked);
  });
}

test(
  "more names of every kind than a connection has channels, and twenty peers, leave nothing behind",
  { timeout: 300_000 },
  () => useAndEnd({ names: 1_050, peers: 20 }),
);

// On every change, the test above checks the same with fewer of both.
test(
  "thousands of names of every kind and hundreds of peers leave nothing behind",
  { tags: "nightly", timeout: 600_000 },
  () => useAndEnd({ names: 2_000, peers: 200 }),
);

test("a partial catalog follows the handlers of a function while a condition waits, and no longer", () =>
  inNetwork(async (network) => {
    await network.start(services());
    const [server, client] = [
      await network.start(services("partial")),
      await network.start(services("partial")),
    ];
    const Echo = defineFunction<number, number>("echo");
    server.functions.serve(Echo, (input) => input);
    const waiting = new AbortController();
    const available = client.functions.when.available(Echo, { signal: waiting.signal });
    await available;
    const outcome = available.inverse().then(
      () => "unavailable",
      () => "aborted",
    );
    await network.sleep(3 * idleNameMs);
    waiting.abort();
    expect(await outcome).toBe("aborted");
    await network.sleep(idleNameMs + 2_000);
    expect(client.discovery.isAsking("function.handler", Echo.id)).toBe(true); // a new search
    expect(await client.functions.call(Echo, 1)).toBe(1);
  }));

test("a long call does not keep a link from calling ever more functions", () =>
  inNetwork(async (network) => {
    const [server, client] = [await network.start(services()), await network.start(services())];
    const Wait = defineFunction<number, number>("wait");
    const released = Promise.withResolvers<number>();
    server.functions.serve(Wait, () => released.promise);
    const waiting = client.functions.call(Wait, 0, { timeoutMs: 300_000 });
    const numbers = Array.from({ length: 1_100 }, (_, number) => number);
    const definitions = numbers.map((number) => defineFunction<number, number>(`room-${number}`));
    for (const [number, one] of definitions.entries()) server.functions.serve(one, () => number);
    // In the second round all handlers are known, so numbers are assigned again while earlier calls still wait.
    for (let round = 0; round < 2; round++)
      expect(await Promise.all(definitions.map((one) => client.functions.call(one, 0)))).toEqual(
        numbers,
      );
    released.resolve(1);
    expect(await waiting).toBe(1);
  }));
