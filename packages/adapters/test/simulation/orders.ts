import { defineEventLog, type Node } from "mosaik";
import { z } from "zod";
import { chooseServer, type Stage, token } from "./clients.ts";

// The events have no ids, so nothing but their idempotency keys can keep them from being appended twice.
export const Orders = defineEventLog("web.orders", { schema: z.number() });

/** Sends numbered orders to the gateways, and sends earlier orders again with their idempotency keys. */
export class OrderingClient {
  readonly #stage: Stage;
  readonly #confirmed = new Set<number>();
  #count = 0;

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  /** Sends one request, and waits for some time. The request may take longer. */
  async visit(stayMs: number): Promise<void> {
    const { sim, dice } = this.#stage;
    const { gateway } = await chooseServer(this.#stage);
    const order =
      this.#count === 0 || dice.chance(0.4) ? this.#count++ : dice.between(0, this.#count - 1);
    const isRepeat = this.#confirmed.has(order);
    const request = new Request(`http://web/logs/${Orders.name}/events`, {
      method: "POST",
      headers: {
        authorization: `Bearer ${token}`,
        "content-type": "application/json",
        "idempotency-key": `${order}`,
      },
      body: JSON.stringify({ value: order }),
    });
    void gateway.fetch(request).then(({ status, ok, headers }) => {
      if (!ok && ![409, 503, 504].includes(status))
        sim.violation(`an order got the status ${status}`);
      if (!ok) return;
      this.#confirmed.add(order);
      if (headers.has("idempotent-replayed")) sim.count("replays");
      else if (isRepeat) sim.violation(`the order ${order} was not answered from its record`);
    });
    await sim.sleep(stayMs / 4);
  }

  /** Checks that no order is in the log twice, and that every confirmed order is there. */
  async checkLog(node: Pick<Node, "open">): Promise<void> {
    const { sim } = this.#stage;
    const missing = new Set(this.#confirmed);
    const seen = new Set<number>();
    const log = await node.open(Orders);
    for await (const { value } of log.read({ start: "first", follow: false })) {
      if (seen.has(value)) sim.violation(`the order ${value} was appended twice`);
      seen.add(value);
      missing.delete(value);
    }
    if (missing.size > 0) sim.violation(`the confirmed orders ${[...missing]} are lost`);
  }
}
