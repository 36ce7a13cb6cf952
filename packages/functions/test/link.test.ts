import { encodeId } from "@mosaik/primitives";
import { describe, expect, it } from "vitest";
import { handlerOffer } from "../src/caller/known-handlers.ts";
import { callerLinksPerPeerMax } from "../src/config.ts";
import { type CallFrame, encodeCallFrame } from "../src/frames.ts";
import { defineFunction, itemsOf } from "../src/index.ts";
import type { FunctionIdentity } from "../src/internal.ts";
import { type FunctionLink, FunctionProtocol, readCallFrames } from "../src/wire.ts";
import { Cluster, inCluster, type ManualNode } from "./cluster.ts";

const Echo = defineFunction<string, string>("echo");

/** A handler by hand: counts links, and does with each call what the test says. */
async function handler(
  cluster: Cluster,
  onCall: (link: FunctionLink, call: number, value: Uint8Array) => void,
): Promise<{ readonly node: ManualNode; readonly links: readonly FunctionLink[] }> {
  const node = await cluster.manual();
  const links: FunctionLink[] = [];
  node.context.serve(FunctionProtocol, (link) => {
    links.push(link);
    link.listen({
      message: () => {},
      data: (frames, count) => {
        readCallFrames(frames, count, (frame) => {
          if (frame.kind === "call") onCall(link, frame.call, frame.value);
          return true;
        });
      },
      closed: () => {},
    });
    link.send({ kind: "clock", now: 0, askedAt: 0 });
  });
  node.discovery.offer(handlerOffer, Echo.id);
  return { node, links };
}

/** A caller by hand, which has made call 1; `onFrame` gets the frames about it. */
async function callByHand(
  cluster: Cluster,
  { id, codec }: FunctionIdentity,
  onFrame: (frame: CallFrame) => void,
): Promise<{ readonly node: ManualNode; readonly link: FunctionLink }> {
  const node = await cluster.manual();
  await cluster.within(3_000, node.discovery.when.discovered());
  const [server] = node.discovery.catalog.value.peers.keys();
  if (server === undefined) throw new Error("a peer was discovered");
  const link = await node.context.open(FunctionProtocol, server);
  link.listen({
    message: () => {},
    data: (frames, count) => {
      readCallFrames(frames, count, (frame) => {
        onFrame(frame);
        return true;
      });
    },
    closed: () => {},
  });
  link.send({ kind: "hello", entry: node.discovery.signedEntry });
  link.send({ kind: "use", slot: 0, function: encodeId(id), codec: codec.id });
  const rest = {
    slot: 0,
    timeoutMs: 60_000,
    deadline: Number.POSITIVE_INFINITY,
    trace: undefined,
    value: Echo.codec.encode("who"),
  };
  link.sendData(encodeCallFrame({ kind: "call", call: 1, ...rest }));
  return { node, link };
}

describe("the link between a caller and a handler", () => {
  it("is shared by all calls and stays open between them, until a minute without any", () =>
    inCluster(async (cluster) => {
      const { links } = await handler(cluster, (link, call, value) => {
        link.sendData(encodeCallFrame({ kind: "answer", call, value }));
      });
      const caller = await cluster.node();
      const call = (text: string) => caller.functions.call(Echo, text);
      const texts = Array.from({ length: 500 }, (_, index) => `text ${index}`);
      expect(await Promise.all(texts.map(call))).toEqual(texts);
      await cluster.sleep(30_000);
      expect(await call("later")).toBe("later");
      expect(links).toHaveLength(1);
      await cluster.sleep(125_000);
      expect(links.map(({ closed }) => closed)).toEqual([true]);
      expect(await call("much later")).toBe("much later");
    }));

  it("is one for each handler, however often the entry of the handler changes", async () => {
    const cluster = new Cluster();
    const story = async (): Promise<void> => {
      const node = await cluster.node();
      node.functions.serve(Echo, (text) => text);
      for (let change = 0; change < 10; change++) {
        expect(await node.functions.call(Echo, "before")).toBe("before");
        node.discovery.addTags(`change-${change}`);
        expect(await node.functions.call(Echo, "after")).toBe("after");
        await cluster.sleep(125_000);
      }
      await node.close();
    };
    await cluster.world.settle(story(), { withinMs: 3_600_000 });
  });

  it("is refused by a node with too many, whose calls go elsewhere", () =>
    inCluster(async (cluster) => {
      const [server, crowded] = [await cluster.node(), await cluster.manual()];
      const caller = await cluster.node();
      let attempts = 0;
      crowded.context.serve(FunctionProtocol, (link) => {
        attempts++;
        link.listen({ message: () => link.close("no-capacity"), closed: () => {} });
      });
      crowded.discovery.offer(handlerOffer, Echo.id);
      const first = caller.functions.call(Echo, "first");
      await cluster.until(() => attempts > 0);
      server.functions.serve(Echo, (text) => text);
      expect(await first).toBe("first");
      for (let call = 0; call < 200; call++) {
        expect(await caller.functions.call(Echo, "fine")).toBe("fine");
        await cluster.sleep(50);
      }
      expect(attempts).toBeLessThan(12);

      await cluster.within(3_000, crowded.discovery.when.discovered({ atLeast: 2 }));
      const closed = Array.from({ length: callerLinksPerPeerMax + 1 }, async () => {
        const link = await crowded.context.open(FunctionProtocol, server.peer);
        return new Promise((closed) => {
          link.listen({ message: () => {}, closed: ({ name }) => closed(name) });
        });
      });
      expect(await Promise.race(closed)).toBe("no-capacity");
    }));

  it("does not carry a call to its caller twice when a handler answers twice", () =>
    inCluster(async (cluster) => {
      await handler(cluster, (link, call, value) => {
        for (let time = 0; time < 2; time++) {
          link.sendData(encodeCallFrame({ kind: "answer", call, value }));
        }
      });
      const caller = await cluster.node();
      expect(await caller.functions.call(Echo, "once")).toBe("once");
      expect(await caller.functions.call(Echo, "again")).toBe("again");
    }));

  it("fails a call whose handler ends a stream that it did not begin", () =>
    inCluster(async (cluster) => {
      await handler(cluster, (link, call) => {
        link.sendData(encodeCallFrame({ kind: "end", call }));
      });
      const caller = await cluster.node();
      const outcome = cluster.within(1_000, caller.functions.call(Echo, "no stream"));
      await expect(outcome).rejects.toMatchObject({ code: "UNREADABLE_VALUE" });
    }));

  it("tells the handler who called, even after the caller has left the catalog", () =>
    inCluster(async (cluster) => {
      const server = await cluster.node();
      const left = Promise.withResolvers<void>();
      const served = server.functions.serve(Echo, async (_, context) => {
        await left.promise;
        return context.caller.peer;
      });
      const answer = Promise.withResolvers<CallFrame>();
      const { node } = await callByHand(cluster, Echo, answer.resolve);
      await cluster.until(() => served.running === 1);
      await node.discovery.close();
      await cluster.until(() => !server.discovery.catalog.value.peers.has(node.peer));
      left.resolve();
      const value = Echo.codec.encode(node.peer);
      expect(await answer.promise).toMatchObject({ kind: "answer", value });
    }));

  it(
    "sends no more items than the window has room for, whatever credit the other end grants",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const server = await cluster.node();
        const Texts = defineFunction("texts", { output: itemsOf<string>() });
        let produced = 0;
        server.functions.serve(Texts, async function* () {
          for (; produced < 100; produced++) yield "x".repeat(64 * 1024);
        });
        let received = 0;
        const { link } = await callByHand(cluster, Texts, ({ kind }) => {
          if (kind === "item") received++;
        });
        await cluster.until(() => received > 0);
        link.sendData(encodeCallFrame({ kind: "credit", call: 1, bytes: 2 ** 32 - 1 }));
        await cluster.sleep(5_000);
        expect(received).toBeGreaterThan(16);
        expect(produced).toBeLessThan(40);
      }),
  );

  it("grows the window of a streamed output to 64 items of 64 KiB", () =>
    inCluster(async (cluster) => {
      const server = await cluster.node();
      const Texts = defineFunction("texts", { output: itemsOf<string>() });
      server.functions.serve(Texts, async function* () {
        for (;;) yield "x".repeat(64 * 1024);
      });
      let unread = 0;
      const count = ({ kind }: CallFrame) => void (kind === "item" && unread++);
      const { link } = await callByHand(cluster, Texts, count);
      for (let round = 0; round < 3; round++) {
        await cluster.sleep(1_000);
        unread = 0;
        link.sendData(encodeCallFrame({ kind: "credit", call: 1, bytes: 2 ** 32 - 1 }));
      }
      await cluster.sleep(1_000);
      expect(unread).toBe(64);
    }));

  it("ends when a caller breaks the protocol, and other callers notice nothing", () =>
    inCluster(async (cluster) => {
      const server = await cluster.node();
      server.functions.serve(Echo, (text) => text);
      const [good, bad] = [await cluster.node(), await cluster.manual()];
      await cluster.within(3_000, bad.discovery.when.discovered({ atLeast: 2 }));
      const hostile: readonly ((link: FunctionLink) => void)[] = [
        (link) => link.sendData(Uint8Array.of(0, 0, 0, 1, 9)), // too short
        (link) => link.sendData(encodeCallFrame({ kind: "failed", call: 1, reason: "threw" })), // from a handler only
        (link) => link.send({ kind: "leaving" }),
        (link) => {
          const value = Echo.codec.encode("x"); // of a function that it did not name
          const rest = {
            call: 1,
            slot: 7,
            timeoutMs: 10,
            deadline: Number.POSITIVE_INFINITY,
            trace: undefined,
            value,
          };
          link.sendData(encodeCallFrame({ kind: "call", ...rest }));
        },
      ];
      for (const attack of hostile) {
        const link = await bad.context.open(FunctionProtocol, server.peer);
        const closed = new Promise((resolve) => {
          link.listen({ message: () => {}, closed: ({ name }) => resolve(name) });
        });
        attack(link);
        expect(await closed).toBe("protocol-violation");
        expect(await good.functions.call(Echo, "fine")).toBe("fine");
      }
    }));

  it("carries values up to 4 MiB in both directions, however many wait", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const server = await cluster.node();
      server.functions.serve(Echo, (text) => text);
      const caller = await cluster.node();
      const large = "x".repeat(4 * 1024 * 1024 - 64);
      const calls = Array.from({ length: 6 }, () => caller.functions.call(Echo, large));
      for (const answer of await Promise.all(calls)) expect(answer === large).toBe(true);
      const tooLarge = caller.functions.call(Echo, `${large}${"x".repeat(64)}`);
      await expect(tooLarge).rejects.toMatchObject({ code: "TOO_LARGE" });
    }),
  );
});
