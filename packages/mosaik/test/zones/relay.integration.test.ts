import { expect, it, onTestFinished, vi } from "vitest";
import { createNode, defineStream, type NodeOptions, silentLogger } from "../../src/index.ts";
import { defineZone, zones } from "../../src/zones/index.ts";

async function start(options: Pick<NodeOptions, "listen" | "relay" | "seeds" | "viaRelays">) {
  const common = { network: "relayed-zone", openNetwork: true, mdns: false, log: silentLogger };
  const node = await createNode({ ...common, ...options, services: { zones: zones() } });
  onTestFinished(() => node.close());
  return node;
}

/** Records the bytes that arrive on the libp2p streams to and from relays. */
function tapCircuits(): Buffer[] {
  const chunks: Buffer[] = [];
  const { dispatchEvent } = EventTarget.prototype;
  const tap = vi.spyOn(EventTarget.prototype, "dispatchEvent");
  tap.mockImplementation(function (
    this: EventTarget & { protocol?: string },
    event: Event & { data?: Uint8Array },
  ) {
    if (event.data && this.protocol?.startsWith("/libp2p/circuit/relay/"))
      chunks.push(Buffer.from(event.data.subarray()));
    return dispatchEvent.call(this, event);
  });
  onTestFinished(() => tap.mockRestore());
  return chunks;
}

it("the relay between two members gets no item, recent item or initial state", async () => {
  const forwarded = tapCircuits();
  const relay = await start({ listen: ["127.0.0.1:0"], relay: true });
  // Neither member listens, so all that they exchange passes through the relay.
  const hidden = { listen: [], viaRelays: true, seeds: [relay.invite()] };
  const [shop, bank] = [await start(hidden), await start(hidden)];
  const Trading = defineZone("trading", { join: ({ peer }) => peer !== relay.peer });
  const Orders = defineStream<string>("orders");
  const [atShop, atBank] = [await shop.zones.join(Trading), await bank.zones.join(Trading)];
  const forged = await relay.zones.join(defineZone("trading", { join: () => true }));
  const producer = atShop.produce(Orders, { recent: {}, initialState: () => ["secret state"] });
  const live = atBank.consume(Orders);
  await live.when.subscribed();
  await producer.send("secret past");
  expect(await live.receive({ timeoutMs: 60_000 })).toBe("secret past");

  const starts = ["first", "initial-state", "latest"] as const;
  const spies = starts.map((start) => forged.consume(Orders, { start, merge: true }));
  const consumers = starts.map((start) =>
    start === "latest" ? live : atBank.consume(Orders, { start, merge: true }),
  );
  await Promise.all(consumers.map((consumer) => consumer.when.subscribed()));
  await producer.send("secret news");
  const received = await Promise.all(
    consumers.map((consumer) => consumer.receive({ timeoutMs: 60_000 })),
  );
  expect(received).toEqual(["secret past", "secret state", "secret news"]);
  const text = Buffer.concat(forwarded).toString("latin1");
  expect(text).toContain("/multistream/"); // the members choose their encryption in plain text
  expect(text).not.toContain("secret");
  for (const spy of spies) {
    await vi.waitFor(() => expect(spy.refusals.get(shop.peer)).toBe("not-allowed"), 10_000);
    expect(spy.totals.items).toBe(0);
  }
});
