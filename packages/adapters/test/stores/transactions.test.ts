import { promisify } from "node:util";
import { createLogger } from "@mosaik/primitives";
import { defineMap } from "mosaik";
import { createTestNode } from "mosaik/testing";
import { expect, test } from "vitest";
import { z } from "zod";
import { RateLimitStore } from "../../src/express-rate-limit/index.ts";
import { SessionStore } from "../../src/express-session/index.ts";
import { KeyvStore } from "../../src/keyv/index.ts";
import { connect } from "../gateway/client.ts";

test("the callback of a transaction may wait for the writes of the stores, and nothing is logged", async () => {
  const warnings: string[] = [];
  const log = createLogger((level, _name, text) => void (level === "warn" && warnings.push(text)));
  await using node = await createTestNode({ log });
  const cache = new KeyvStore(node);
  const limits = new RateLimitStore(node, { name: "logins" });
  limits.init({ windowMs: 600_000 });
  const sessions = new SessionStore(node);
  const paying = node.transaction(async () => {
    await cache.set("nail", "3");
    await cache.clear();
    await cache.set("screw", "4");
    await limits.increment("ann");
    await promisify(sessions.destroy.bind(sessions))("id");
    return [await cache.getMany(["nail", "screw"]), (await limits.increment("ann")).totalHits];
  });
  expect(await node.advanceUntil(paying)).toEqual([[undefined, "4"], 2]);
  expect(warnings).toEqual([]);
});

test("the callback of a transaction may wait for a write through the gateway", async () => {
  await using node = await createTestNode();
  const Prices = defineMap("prices", { schema: z.number() });
  const { start, finish } = connect(node, { maps: [Prices] });
  await finish(node.transaction(() => start("PUT /maps/prices/entries/tea", { json: 3 })));
  expect(await (await node.open(Prices)).get("tea")).toBe(3);
});
