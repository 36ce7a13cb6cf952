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
  /** The number of blocks in the outbox. */
  readonly unpublished: number;
};

/** Limits the orders of a block, and of a batch. An event may have 500 KiB, and a commit 510 KiB. */
const ordersBytesMax = 256 * 1_024;
/** While the outbox is full, no block is sealed. Orders are then refused, and wait at their sources. */
const outboxBlocksMax = 100;

type State = {
  next: Omit<Block, "hash">;
  /** The size of the orders in `next`. */
  nextBytes: number;
  readonly nonces: Map<string, number>;
  /** The blocks that may be missing from the event log, oldest first. */
  readonly outbox: { block: Block; bytes: number }[];
};

export const Chain = defineMachine("chain", {
  commands: { submit: z.array(PricedOrder), markPublished: z.string() },
  initial: (): State => ({
    next: { height: 0, parent: "", orders: [] },
    nextBytes: 0,
    nonces: new Map(),
    outbox: [],
  }),
  apply: { submit, seal, markPublished },
  query: {
    status: ({ next, outbox }): ChainStatus => ({
      height: next.height,
      pending: next.orders.length,
      unpublished: outbox.length,
    }),
    nextBatch,
  },
});
export type ChainGroup = Group<typeof Chain>;

function submit(state: State, orders: readonly PricedOrder[]): void {
  const { next, nonces } = state;
  // Orders arrive at least once, and those of one account arrive in order.
  const isNew = (order: PricedOrder) => order.nonce > (nonces.get(order.account) ?? -1);
  const bytesOf = (order: PricedOrder) => Buffer.byteLength(JSON.stringify(order));
  const bytes = orders.filter(isNew).reduce((sum, order) => sum + bytesOf(order), state.nextBytes);
  if (bytes > ordersBytesMax) throw new Rejection("the batch does not fit into the next block");
  for (const order of orders) {
    if (!isNew(order)) continue;
    state.nextBytes += bytesOf(order);
    nonces.set(order.account, order.nonce);
    next.orders.push(order);
  }
}

function seal(state: State): void {
  const { next, outbox } = state;
  if (next.orders.length === 0 || outbox.length >= outboxBlocksMax) return;
  const hash = createHash("sha256").update(JSON.stringify(next)).digest("hex");
  outbox.push({ block: { ...next, hash }, bytes: state.nextBytes });
  state.nextBytes = 0;
  state.next = { height: next.height + 1, parent: hash, orders: [] };
}

/** The oldest blocks of the outbox, as many as fit into one transaction. */
function nextBatch({ outbox }: State): Block[] {
  const batch: Block[] = [];
  let batchBytes = 0;
  for (const { block, bytes } of outbox) {
    batchBytes += bytes;
    if (batchBytes > ordersBytesMax) break;
    batch.push(block);
  }
  return batch;
}

/** Removes the blocks up to `hash`, or nothing if another leader has already reported them. */
function markPublished({ outbox }: State, hash: string): void {
  outbox.splice(0, outbox.findIndex(({ block }) => block.hash === hash) + 1);
}
