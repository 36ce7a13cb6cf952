import { describe, expect, it } from "vitest";
import { z } from "zod";
import { defineFunction } from "../src/index.ts";
import { inCluster } from "./cluster.ts";

const Quote = defineFunction("pricing.quote", {
  input: z.object({ sku: z.string() }),
  output: z.object({ cents: z.number() }),
  errors: { UnknownSku: z.object({ sku: z.string() }) },
});
const Ping = defineFunction("ping");

describe("a call", () => {
  it("waits for a handler, which starts later, and returns its answer", () =>
    inCluster(async (cluster) => {
      const [caller, shop] = await Promise.all([cluster.node(), cluster.node({ tags: ["shop"] })]);
      const answer = caller.functions.call(Quote, { sku: "A1" });
      await cluster.sleep(2_000);
      shop.functions.serve(Quote, async ({ sku }, { caller: { peer } }) => {
        expect(peer).toBe(caller.peer);
        return { cents: sku.length };
      });
      expect(await cluster.within(1_000, answer)).toEqual({ cents: 2 });
      await caller.functions.when.available(Quote, { peers: ({ tags }) => tags.has("shop") });
    }));

  it("gets a declared error as the handler threw it", () =>
    inCluster(async (cluster) => {
      const [caller, shop] = await Promise.all([cluster.node(), cluster.node()]);
      shop.functions.serve(Quote, ({ sku }) => {
        throw Quote.error("UnknownSku", { sku });
      });
      const error = await caller.functions.call(Quote, { sku: "A1" }).catch((it: unknown) => it);
      if (!Quote.isError(error, "UnknownSku")) throw error;
      expect(error.data.sku).toBe("A1");
    }));

  it("returns an object with a `then` field as a value, and awaits one with a `then` method", () =>
    inCluster(async (cluster) => {
      const node = await cluster.node();
      const Rule = defineFunction<boolean, unknown>("rule");
      const rule = JSON.parse('{ "if": "rain", "then": "close the window" }');
      const ready = node.functions.when.available(Rule); // has a `then` method, but is no Promise
      node.functions.serve(Rule, (isLater) => (isLater ? ready : rule));
      expect(await node.functions.call(Rule, false)).toEqual(rule);
      expect(await node.functions.call(Rule, true)).toBeUndefined();
    }));

  it("needs no input and no answer, and reaches the node's own handler", () =>
    inCluster(async (cluster) => {
      const node = await cluster.node();
      let calls = 0;
      node.functions.serve(Ping, () => {
        calls++;
      });
      expect(await node.functions.call(Ping)).toBeUndefined();
      expect(calls).toBe(1);
    }));
});

it("when.available() rejects if the node closes first", () =>
  inCluster(async (cluster) => {
    const node = await cluster.node();
    const waiting = node.functions.when.available(defineFunction("unserved")).catch((e) => e);
    await node.close();
    expect(await cluster.within(1_000, waiting)).toMatchObject({ code: "CLOSED" });
  }));
