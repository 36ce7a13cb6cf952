// These tests run the production code on virtual time, without sockets or processes.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Node } from "mosaik";
import { createTestNode } from "mosaik/testing";
import { pino } from "pino";
import { type Ship, startHandlers } from "./handlers.ts";
import { createRoutes } from "./routes.ts";

/** Starts the handlers and the routes on a node, and returns a client of the API. */
async function startBackend(node: Node, ship: Ship) {
  await startHandlers(node, ship);
  const app = await createRoutes(node, pino());
  return {
    put: (id: string, item: unknown) =>
      app.request(`/orders/${id}`, { method: "PUT", body: JSON.stringify(item) }),
    get: async (id: string) => (await app.request(`/orders/${id}`)).json(),
  };
}

const nails = { sku: "nail", quantity: 10 };

test("a repeated request ships the order once", async (t) => {
  const node = await createTestNode();
  t.after(() => node.close());
  const ship = t.mock.fn<Ship>(async () => {});
  const api = await startBackend(node, ship);

  assert.equal((await api.put("a", nails)).status, 202);
  assert.equal((await api.put("a", nails)).status, 202);
  await node.advance(1_000);

  assert.deepEqual(await api.get("a"), { ...nails, cents: 30, state: "shipped" });
  assert.equal(ship.mock.callCount(), 1);
});

test("a shipment is retried until the carrier is back", async (t) => {
  const node = await createTestNode();
  t.after(() => node.close());
  let attempts = 0;
  const api = await startBackend(node, async () => {
    if (++attempts < 4) throw new Error("the carrier is down");
  });

  await api.put("a", nails);
  await node.advance(3_600_000);

  assert.equal((await api.get("a")).state, "shipped");
  assert.equal(attempts, 4);
});

test("invalid orders are refused", async (t) => {
  const node = await createTestNode();
  t.after(() => node.close());
  const api = await startBackend(node, async () => {});
  await api.put("a", nails);

  assert.equal((await api.put("a", { ...nails, quantity: 11 })).status, 409);
  assert.equal((await api.put("b", { ...nails, quantity: 0 })).status, 400);
  assert.equal((await api.put("b", { ...nails, sku: "anvil" })).status, 422);
});
