import { encodeId, superjsonCodec } from "@mosaik/primitives";
import { isPacked, packedFormOf } from "@mosaik/primitives/internal";
import { afterEach, describe, expect, it, vi } from "vitest";
import { z } from "zod";
import { handlerOffer } from "../src/caller/known-handlers.ts";
import { encodeCallFrame } from "../src/frames.ts";
import { defineFunction, itemsOf } from "../src/index.ts";
import { FunctionProtocol, readCallFrames } from "../src/wire.ts";
import { inCluster, type Node } from "./cluster.ts";

const Row = z.object({ n: z.number(), at: z.date() });
/** It accepts the same values, but would read the bytes of `Row` wrongly. */
const Swapped = z.object({ at: z.date(), n: z.number() });
const row = (n: number) => ({ n, at: new Date(1_000 * n) });
const echoOf = (schema: typeof Row) =>
  defineFunction("echo", { input: schema, output: schema, idempotent: true });
const Echo = echoOf(Row);

/** Counts the packed values that are read with a schema. */
function watchReads(schema: z.ZodType): () => number {
  const form = packedFormOf(schema);
  if (form === undefined) throw new Error("the schema has a packed form");
  const { mock } = vi.spyOn(form, "decode");
  return () => mock.calls.length;
}

/** Makes the calls after which a caller packs its inputs. */
async function warmUp(caller: Node, definition = Echo): Promise<void> {
  for (let n = 0; n < 3; n++)
    expect(await caller.functions.call(definition, row(n))).toEqual(row(n));
}

afterEach(() => void vi.restoreAllMocks());

describe("the values of calls", () => {
  it.each([
    ["without", Echo],
    ["with", defineFunction("echo", { input: Row, output: Row, shardBy: ({ n }) => n.toFixed() })],
  ])("are packed between equal schemas, %s a routing key", (_, definition) =>
    inCluster(async (cluster) => {
      const [server, caller] = [await cluster.node(), await cluster.node()];
      server.functions.serve(definition, (value) => value);
      await warmUp(caller, definition);
      const reads = watchReads(Row);
      const rows = [row(7), row(8), row(9)];
      const calls = rows.map((value) => caller.functions.call(definition, value));
      expect(await Promise.all(calls)).toEqual(rows);
      expect(reads()).toBe(6);
    }),
  );

  it("fail at the same end and with the same errors when they would be packed", () =>
    inCluster(async (cluster) => {
      const [server, caller] = [await cluster.node(), await cluster.node()];
      const Small = Row.extend({ n: z.number().max(10) });
      server.functions.serve(echoOf(Small), ({ n }) => (n === 5 ? row(11) : row(n)));
      const failureOf = (n: number) => caller.functions.call(Echo, row(n)).catch((error) => error);
      const before = await Promise.all([Number.NaN, 11, 5].map(failureOf));
      const codes = ["INVALID_VALUE", "UNAVAILABLE", "HANDLER_FAILED"];
      expect(before.map(({ code }) => code)).toEqual(codes);
      await warmUp(caller);
      const reads = watchReads(Small);
      expect(await Promise.all([Number.NaN, 11, 5].map(failureOf))).toEqual(before);
      expect(reads()).toBe(2);
    }));

  it("are packed as the items of a streaming call, in both directions", () =>
    inCluster(async (cluster) => {
      const [server, caller] = [await cluster.node(), await cluster.node()];
      const Relay = defineFunction("relay", { input: itemsOf(Row), output: itemsOf(Row) });
      server.functions.serve(Relay, (items) => items);
      const reads = watchReads(Row);
      async function* rows() {
        await cluster.sleep(1_000);
        yield* [row(1), row(2)];
      }
      const relayed: unknown[] = [];
      for await (const item of await caller.functions.call(Relay, rows())) relayed.push(item);
      expect(relayed).toEqual([row(1), row(2)]);
      expect(reads()).toBe(4);
    }));

  it("reach a handler that has been replaced by one with another schema", () =>
    inCluster(async (cluster) => {
      const [server, caller] = [await cluster.node(), await cluster.node()];
      const served = server.functions.serve(Echo, (value) => value);
      await warmUp(caller);
      const inFlight = caller.functions.call(Echo, row(7));
      void served.close();
      server.functions.serve(echoOf(Swapped), (value) => value);
      expect(await inFlight).toEqual(row(7));
      await warmUp(caller);
    }));

  it("reach a handler with another schema after a failover", () =>
    inCluster(async (cluster) => {
      const [first, second] = [await cluster.node(), await cluster.node()];
      const caller = await cluster.node();
      const served = first.functions.serve(Echo, (value) => value);
      await warmUp(caller);
      const inFlight = caller.functions.call(Echo, row(7));
      void served.close();
      second.functions.serve(echoOf(Swapped), ({ n }) => row(n + 1));
      expect(await inFlight).toEqual(row(8));
    }));

  it("keep their forms apart if a caller has two schemas for a function", () =>
    inCluster(async (cluster) => {
      const [server, caller] = [await cluster.node(), await cluster.node()];
      server.functions.serve(Echo, (value) => value);
      for (const definition of [Echo, echoOf(Swapped), Echo]) await warmUp(caller, definition);
    }));

  it("go through a codec that wraps the default one", () =>
    inCluster(async (cluster) => {
      const node = await cluster.node();
      const encode = vi.fn(superjsonCodec.encode);
      const codec = { ...superjsonCodec, encode };
      const Wrapped = defineFunction("echo", { input: Row, output: Row, codec });
      node.functions.serve(Wrapped, (value) => value);
      await warmUp(node, Wrapped);
      expect(encode).toHaveBeenCalledTimes(6);
    }));

  it("are not packed for a handler that ignores forms", () =>
    inCluster(async (cluster) => {
      const [old, caller] = [await cluster.manual(), await cluster.node()];
      const packed: boolean[] = [];
      old.context.serve(FunctionProtocol, (link) => {
        link.listen({
          message: () => {},
          data: (frames, count) =>
            void readCallFrames(frames, count, (frame) => {
              if (frame.kind !== "call") return true;
              packed.push(isPacked(frame.value));
              link.sendData(encodeCallFrame({ ...frame, kind: "answer" }));
              return true;
            }),
          closed: () => {},
        });
        link.send({ kind: "clock", now: 0, askedAt: 0 });
      });
      old.discovery.offer(handlerOffer, Echo.id);
      await warmUp(caller);
      expect(packed).toEqual([false, false, false]);
    }));

  it("are not packed for a caller that names no form, which also gets no new kind of message", () =>
    inCluster(async (cluster) => {
      const [server, old] = [await cluster.node(), await cluster.manual()];
      server.functions.serve(Echo, (value) => value);
      await cluster.sleep(3_000);
      const link = await old.context.open(FunctionProtocol, server.peer);
      const received: unknown[] = [];
      link.listen({
        message: ({ kind }) => void received.push(kind),
        data: (frames, count) =>
          void readCallFrames(frames, count, (frame) => received.push(frame) > 0),
        closed: () => {},
      });
      link.send({ kind: "hello", entry: old.discovery.signedEntry });
      link.send({ kind: "use", slot: 0, function: encodeId(Echo.id), codec: Echo.codec.id });
      const value = superjsonCodec.encode(row(1));
      const limits = { timeoutMs: 60_000, deadline: Number.POSITIVE_INFINITY, trace: undefined };
      link.sendData(encodeCallFrame({ kind: "call", call: 1, slot: 0, ...limits, value }));
      await cluster.sleep(1_000);
      expect(received).toEqual(["clock", { kind: "answer", call: 1, value }]);
    }));
});
