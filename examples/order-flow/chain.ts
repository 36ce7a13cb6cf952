// The state machine of the builders: it collects orders, and seals them into blocks.
import { createHash } from "node:crypto";
import { defineMachine, type Group, Rejection } from "mosaik";
import { z } from "zod";

/** Each account numbers its orders with a rising `nonce`. */
export const Order = z.object({
  account: z.string().max(64),
  nonce: z.int().nonnegative(),
  amount: z.int().positive(),
});

export const PricedOrder = Order.extend({ fee: z.int() });
type PricedOrder = z.infer<typeof PricedOrder>;

/** `parent` is the hash of the previous block, and is empty in the block with the height 0. */
export const Block = z.object({
  height: z.int(),
  parent: z.string(),
  hash: z.string(),
  orders: z.array(PricedOrder),
});
export type Block = z.infer<typeof Block>;

const Command = z.discriminatedUnion("kind", [
  z.object({ kind: z.literal("submit"), order: PricedOrder }),
  z.object({ kind: z.literal("seal") }),
  z.object({ kind: z.literal("published"), hash: z.string() }),
]);
type Command = z.infer<typeof Command>;

type ChainStatus = {
  /** The number of blocks so far, and of the orders that wait for the next block. */
  readonly height: number;
  readonly pending: number;
  /** The oldest block in the outbox. */
  readonly unpublished: Block | undefined;
};

/** A full block fits into one event, and into one chunk of a snapshot. */
const blockOrdersMax = 1_000;
/** While the outbox is full, no block is sealed. Orders are then refused, and wait at their sources. */
const outboxBlocksMax = 100;

class ChainMachine {
  #next = { height: 0, parent: "", orders: [] as PricedOrder[] };
  readonly #nonces = new Map<string, number>();
  /** The blocks that may be missing from the event log, oldest first. */
  readonly #outbox: Block[] = [];

  apply(command: Command): void {
    if (command.kind === "submit") this.#submit(command.order);
    else if (command.kind === "seal") this.#seal();
    // Two leaders may both report the same block.
    else if (this.#outbox[0]?.hash === command.hash) this.#outbox.shift();
  }

  #submit(order: PricedOrder): void {
    // Orders arrive at least once, and those of one account arrive in order.
    if (order.nonce <= (this.#nonces.get(order.account) ?? -1)) return;
    if (this.#next.orders.length >= blockOrdersMax) throw new Rejection("the next block is full");
    this.#nonces.set(order.account, order.nonce);
    this.#next.orders.push(order);
  }

  #seal(): void {
    if (this.#next.orders.length === 0 || this.#outbox.length >= outboxBlocksMax) return;
    const hash = createHash("sha256").update(JSON.stringify(this.#next)).digest("hex");
    this.#outbox.push({ ...this.#next, hash });
    this.#next = { height: this.#next.height + 1, parent: hash, orders: [] };
  }

  query(_: "status"): ChainStatus {
    const { height, orders } = this.#next;
    return { height, pending: orders.length, unpublished: this.#outbox[0] };
  }

  snapshot(): Uint8Array[] {
    return [
      { next: this.#next },
      ...this.#outbox.map((block) => ({ block })),
      ...Array.from(this.#nonces, ([account, nonce]) => ({ account, nonce })),
    ].map((part) => new TextEncoder().encode(JSON.stringify(part)));
  }

  restore(chunk: Uint8Array): void {
    const part = JSON.parse(new TextDecoder().decode(chunk));
    if ("next" in part) this.#next = part.next;
    else if ("block" in part) this.#outbox.push(part.block);
    else this.#nonces.set(part.account, part.nonce);
  }
}

export const Chain = defineMachine("chain", { command: Command, create: () => new ChainMachine() });
export type ChainGroup = Group<Command, void, "status", ChainStatus>;
