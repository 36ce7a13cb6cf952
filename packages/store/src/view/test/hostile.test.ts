import { discovery } from "@mosaik/discovery";
import { encodeId } from "@mosaik/primitives";
import { defineStream, streams } from "@mosaik/streams";
import type { Link } from "@mosaik/transport";
import { frame, frameKinds } from "@mosaik/transport/advanced";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { SimulatedNetwork } from "../../../../discovery/test/simulated-network.ts";
import { viewWindowBytes, watchedKeysMax } from "../../history/config.ts";
import { defineView, history, views } from "../../history/index.ts";
import { RecordedLink } from "../../history/test/recorded-link.ts";
import { offsetsPerMessage, type ViewMessage, ViewProtocol } from "../../history/wire.ts";
import { encodeEntry } from "../view-state.ts";

const Word = defineStream("word", { schema: z.string() });

/** The words by their first characters. */
const Words = defineView("words", {
  from: Word,
  key: (word) => word.slice(0, 100),
  initial: () => "",
  reduce: (_, word) => word,
});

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

/** A node that folds and serves a view of some words. */
async function server(network: SimulatedNetwork, count = 100, bytes = 10) {
  const good = await network.start(services());
  const producer = good.streams.produce(Word, { onlineWhen: { atLeast: 0 } });
  const view = good.views.fold(Words, { allow: ({ tags }) => !tags.has("banned") });
  await view.when.ready();
  for (let n = 0; n < count; n++) await producer.send(`word ${n} `.padEnd(bytes, "x"));
  await view.when.reaches(new Map([[good.peer, producer.position]]));
  return { good, producer, view };
}

type Server = Awaited<ReturnType<typeof server>>;

/** True if views have the same entries. Tests ask after each event, so the hash, which is slow, comes last. */
const isEqual = (one: Server["view"], other: Server["view"]): boolean =>
  one.when.ready().met && one.size === other.size && one.hash() === other.hash();

/** Fails unless another reader still gets the view. */
async function expectServing(network: SimulatedNetwork, { view }: Server): Promise<void> {
  const read = (await network.start(services())).views.read(Words);
  await network.until(() => isEqual(read, view), 30_000);
}

describe("a node that serves a view", () => {
  async function start(network: SimulatedNetwork, count?: number, bytes?: number) {
    const serving = await server(network, count, bytes);
    const node = await network.manual();
    await network.until(() => node.discovery.catalog.value.peers.size === 1);
    const open = {
      kind: "open",
      view: encodeId(Words.id),
      entry: node.discovery.signedEntry,
    } as const;
    const connect = async () =>
      new RecordedLink(await node.context.open(ViewProtocol, serving.good.peer));
    return { serving, node, open, connect };
  }

  it("disconnects a reader that sends nothing", () =>
    inNetwork(async (network) => {
      const { serving, connect } = await start(network);
      const recorded = await connect();
      await network.until(() => recorded.reason !== undefined, 20_000);
      expect(recorded.reason).toMatchObject({ name: "timeout", by: "remote" });
      await expectServing(network, serving);
    }));

  const version: ViewMessage = { kind: "version", offsets: [], more: false, missed: 0 };

  it.each([
    "credit first",
    "a version first",
    "data first",
    "open twice",
    "credit",
    "a version",
    "data",
  ])("disconnects a reader that violates the protocol: %s", (what) =>
    inNetwork(async (network) => {
      const { serving, connect, open } = await start(network);
      const recorded = await connect();
      const { link } = recorded;
      if (!what.endsWith(" first")) link.send(open);
      if (what.startsWith("credit")) link.send({ kind: "credit", bytes: viewWindowBytes });
      if (what.startsWith("a version")) link.send(version);
      if (what.startsWith("data")) link.sendData(frame(frameKinds.data, new Uint8Array(100)));
      if (what === "open twice") link.send(open);
      await network.until(() => recorded.reason !== undefined);
      expect(recorded.reason).toMatchObject({ name: "protocol-violation", by: "remote" });
      await expectServing(network, serving);
    }),
  );

  it("refuses a reader of an unknown view", () =>
    inNetwork(async (network) => {
      const { connect, open } = await start(network);
      const recorded = await connect();
      recorded.link.send({ ...open, view: new Uint8Array(32) });
      await network.until(() => recorded.reason !== undefined);
      expect(recorded.reason).toMatchObject({ name: "not-found", by: "remote" });
    }));

  it("sends at most one window to a reader that returns no credit, however much changes", () =>
    inNetwork(async (network) => {
      const { serving, connect, open } = await start(network, 700, 10_000);
      const recorded = await connect();
      recorded.link.send(open);
      await network.sleep(5_000);
      for (let n = 0; n < 300; n++) await serving.producer.send(`more ${n} `.padEnd(10_000, "x"));
      await network.sleep(5_000);
      expect(recorded.bytes).toBeGreaterThan(viewWindowBytes / 2);
      expect(recorded.bytes).toBeLessThanOrEqual(viewWindowBytes);
      expect(recorded.messages).toEqual([]);
      expect(recorded.reason).toBeUndefined();
      await expectServing(network, serving);
    }));

  it("disconnects a reader that `allow` rejects after a change of its tags", () =>
    inNetwork(async (network) => {
      const { node, connect, open } = await start(network);
      const recorded = await connect();
      recorded.link.send(open);
      await network.until(() => recorded.messages.length === 1);
      node.discovery.addTags("banned");
      await network.until(() => recorded.reason !== undefined, 20_000);
      expect(recorded.reason).toMatchObject({ name: "not-allowed", by: "remote" });
    }));
});

describe("a reader of a view", () => {
  type Misbehavior = (
    link: Link<ViewMessage>,
    every: (ms: number, run: () => void) => void,
  ) => void;

  const entry = (key: string, value: unknown) =>
    encodeEntry({ key, value }, Words.codec as Parameters<typeof encodeEntry>[1]);
  const raw = (...bytes: number[]) => frame(frameKinds.data, Uint8Array.from(bytes));
  const part = (seed: number) => ({
    kind: "version" as const,
    offsets: Array.from({ length: offsetsPerMessage }, (_, at) => ({
      producer: new Uint8Array(32)
        .fill(at, 0, 1)
        .fill(seed, 1, 2)
        .fill(seed >>> 8, 2, 3),
      incarnation: new Uint8Array(8),
      sequence: 1,
    })),
    more: true,
    missed: 0,
  });

  const emptyVersion: ViewMessage = { kind: "version", offsets: [], more: false, missed: 0 };

  const violations: Record<string, Misbehavior> = {
    "sends a request": (link) =>
      link.send({ kind: "open", view: encodeId(Words.id), entry: Uint8Array.of(1) }),
    "sends credit": (link) => link.send({ kind: "credit", bytes: 1 }),
    "sends an entry without a key": (link) => void link.sendData(raw(0)),
    "sends a key that ends after the entry": (link) => void link.sendData(raw(9, 9, 1)),
    "sends a key that is not valid UTF-8": (link) => void link.sendData(raw(0, 1, 0xff, 0)),
    "sends a key that is too long": (link) => void link.sendData(entry("k".repeat(2_000), "")),
    "sends a value that cannot be decoded": (link) => void link.sendData(raw(0, 1, 0x61, 1, 1)),
    "sends a value of a removed entry": (link) => void link.sendData(raw(0, 1, 0x61, 0, 1)),
    "sends a version with too many producers": (link) => {
      for (let n = 0; n < 300; n++) link.send(part(n));
    },
  };

  const stalls: Record<string, Misbehavior> = {
    "sends nothing": () => {},
    "sends an entry and no version": (link) => void link.sendData(entry("k", "")),
    "starts a version again and again": (link) => {
      for (let n = 0; n < 10; n++) link.send(part(1));
    },
    "sends an entry per second and no version": (link, every) => {
      let n = 0;
      every(1_000, () => void link.sendData(entry(`k${n++}`, "")));
    },
    "sends the same entry forever": (link, every) =>
      every(10, () => void link.sendData(entry("k", "x".repeat(10_000)))),
    "removes and sends an entry forever": (link, every) => {
      let n = 0;
      every(10, () => void link.sendData(entry("k", n++ % 2 ? undefined : "x".repeat(10_000))));
    },
    "completes a state, then sends a change per second and no version": (link, every) => {
      link.send(emptyVersion);
      every(1_000, () => void link.sendData(entry("k", "")));
    },
  };

  async function beside(
    network: SimulatedNetwork,
    misbehave: Misbehavior,
  ): Promise<RecordedLink<ViewMessage>[]> {
    const serving = await server(network);
    const bad = await network.manual();
    const links: RecordedLink<ViewMessage>[] = [];
    bad.context.serve(ViewProtocol, (link) => {
      const recorded = new RecordedLink(
        link,
        ({ kind }) => kind === "open" && misbehave(link, every),
      );
      const every = (ms: number, run: () => void): void => {
        if (recorded.reason !== undefined) return;
        run();
        bad.context.clock.after(ms, () => every(ms, run));
      };
      links.push(recorded);
    });
    bad.discovery.offer("view.server", Words.id);
    const node = await network.start(services());
    await network.until(() => node.discovery.catalog.value.peers.size === 2);
    const readers = [node, await network.start(services())].map(({ views }) => views.read(Words));
    // Regardless of the server that they try first.
    await network.until(() => readers.every((read) => isEqual(read, serving.view)), 60_000);
    await serving.producer.send("another");
    await network.until(() => readers.every((read) => read.has("another")), 60_000);
    expect(links.length).toBeGreaterThan(0);
    return links;
  }

  it.each(Object.entries(violations))(
    "gets the view from another server if one %s",
    (_, misbehave) =>
      inNetwork(async (network) => {
        for (const { reason } of await beside(network, misbehave)) {
          expect(reason).toMatchObject({ name: "protocol-violation", by: "remote" });
        }
      }),
  );

  it.each(Object.entries(stalls))("gets the view from another server if one %s", (_, misbehave) =>
    inNetwork(async (network) => {
      for (const { reason } of await beside(network, misbehave)) {
        expect(reason).toMatchObject({ name: "timeout", by: "remote" });
      }
    }),
  );

  it("gets the view from a slow server if there is no other", () =>
    inNetwork(async (network) => {
      const slow = await network.manual();
      let links = 0;
      slow.context.serve(ViewProtocol, (link) => {
        links++;
        const next = (n: number): void => {
          if (recorded.reason !== undefined) return;
          if (n === 30) return void link.send(emptyVersion);
          link.sendData(entry(`k${n}`, ""));
          slow.context.clock.after(1_000, () => next(n + 1));
        };
        const recorded = new RecordedLink(link, ({ kind }) => kind === "open" && next(0));
      });
      slow.discovery.offer("view.server", Words.id);
      const read = (await network.start(services())).views.read(Words);
      await network.until(() => read.size === 30, 90_000);
      expect(links).toBe(3); // ten seconds, twenty, forty
    }));

  it("reports a resync if a server removes more entries than a watcher remembers", () =>
    inNetwork(async (network) => {
      const odd = await network.manual();
      odd.context.serve(ViewProtocol, (link) => {
        const recorded = new RecordedLink(link, ({ kind }) => {
          if (kind === "credit") return;
          link.send(emptyVersion);
          const gone = Array.from({ length: watchedKeysMax + 1 }, (_, n) =>
            entry(`${n}`, undefined),
          );
          for (const frames of gone) link.sendData(frames);
          link.send({ ...emptyVersion, missed: 1 });
        });
        void recorded;
      });
      odd.discovery.offer("view.server", Words.id);
      const read = (await network.start(services())).views.read(Words);
      const told = read.watch()[Symbol.asyncIterator]();
      expect((await told.next()).value).toMatchObject({ isResync: true });
      await network.until(() => read.missed === 1);
      expect((await told.next()).value).toMatchObject({ isResync: true });
    }));
});
