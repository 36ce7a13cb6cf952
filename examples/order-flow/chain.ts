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

type ChainStatus = {
  /** The number of blocks so far, and of the orders that wait for the next block. */
  readonly height: number;
  readonly pending: number;
  /** The oldest block in the outbox. */
  readonly unpublished: Block | undefined;
};

/** A full block fits into one event. */
const blockOrdersMax = 1_000;
/** While the outbox is full, no block is sealed. Orders are then refused, and wait at their sources. */
const outboxBlocksMax = 100;

type State = {
  next: Omit<Block, "hash">;
  readonly nonces: Map<string, number>;
  /** The blocks that may be missing from the event log, oldest first. */
  readonly outbox: Block[];
};

export const Chain = defineMachine("chain", {
  commands: { submit: PricedOrder, markPublished: z.string() },
  initial: (): State => ({
    next: { height: 0, parent: "", orders: [] },
    nonces: new Map(),
    outbox: [],
  }),
  apply: { submit, seal, markPublished },
  query: {
    status: ({ next, outbox }): ChainStatus => ({
      height: next.height,
      pending: next.orders.length,
      unpublished: outbox[0],
    }),
  },
});
export type ChainGroup = Group<typeof Chain>;

function submit({ next, nonces }: State, order: PricedOrder): void {
  // Orders arrive at least once, and those of one account arrive in order.
  if (order.nonce <= (nonces.get(order.account) ?? -1)) return;
  if (next.orders.length >= blockOrdersMax) throw new Rejection("the next block is full");
  nonces.set(order.account, order.nonce);
  next.orders.push(order);
}

function seal(state: State): void {
  const { next, outbox } = state;
  if (next.orders.length === 0 || outbox.length >= outboxBlocksMax) return;
  const hash = createHash("sha256").update(JSON.stringify(next)).digest("hex");
  outbox.push({ ...next, hash });
  state.next = { height: next.height + 1, parent: hash, orders: [] };
}

function markPublished({ outbox }: State, hash: string): void {
  // Two leaders may both report the same block.
  if (outbox[0]?.hash === hash) outbox.shift();
}
