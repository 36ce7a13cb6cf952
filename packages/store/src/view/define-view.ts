import {
  type Codec,
  checkDefineArguments,
  checkInteger,
  type Digest,
  digest,
  type OptionNames,
  type PeerId,
  superjsonCodec,
} from "@mosaik/primitives";
import type { StreamDefinition } from "@mosaik/streams";

/** The origin of the item that `key` or `reduce` is called with. */
export interface FoldContext {
  /** The node that sent the item. */
  readonly producer: PeerId;
  /** The id of the producer's run. Later runs have greater ids. */
  readonly incarnation: string;
  /** The number of the item in that run, counted from 0. */
  readonly sequence: number;
}

/** Describes how to reduce a stream to one value per key. Created by {@link defineView}. */
export interface ViewDefinition<Item, Value> {
  /** The name of the view. */
  readonly name: string;
  /** The stream that the view is computed from. */
  readonly from: StreamDefinition<Item, never>;
  /**
   * A hash of the view's name, version and codec, and of its stream's name. A fold continues only
   * from a checkpoint with this id. The id does not depend on the version of the stream.
   */
  readonly id: Digest;
  /** The version of the view's functions. */
  readonly version: number;
  /** Returns the key of the entry that an item belongs to, or `undefined` to ignore the item. */
  readonly key: (item: Item, context: FoldContext) => string | undefined;
  /** Returns the value of an entry before its first item. */
  readonly initial: (key: string) => Value;
  /** Returns the value of an entry after an item, or `undefined` to remove the entry. */
  readonly reduce: (value: Value, item: Item, context: FoldContext) => Value | undefined;
  /** The codec for values that are saved in checkpoints. */
  readonly codec: Codec<Value>;
}

/** Options of {@link defineView}. */
export interface ViewOptions<Item, Value> {
  /** The stream to compute the view from. */
  readonly from: StreamDefinition<Item, never>;
  /**
   * Returns the key of the entry that an item belongs to, or `undefined` to ignore the item. If the
   * key exceeds 1,024 bytes of UTF-8 or contains half of a surrogate pair, that counts as an error
   * in this function, and the item changes no entry. Default: all items go into one entry, whose
   * key is the empty string.
   */
  readonly key?: (item: Item, context: FoldContext) => string | undefined;
  /** Returns the value of an entry before its first item. */
  readonly initial: (key: string) => Value;
  /**
   * Returns the value of an entry after an item, or `undefined` to remove the entry. The function
   * must be deterministic, and must not change the old value.
   */
  readonly reduce: (value: Value, item: Item, context: FoldContext) => Value | undefined;
  /**
   * The version of the view, from 0 to 65,535. Increase it whenever `key`, `initial` or `reduce`
   * produce different keys or values, so that nodes fold the stream again. Default: 1.
   *
   * A new version of the stream keeps the view's state. **If the view's values contain items, and
   * so change with the stream, increase this version too.**
   */
  readonly version?: number;
  /** The codec for values that are saved in checkpoints. Default: `superjsonCodec`. */
  readonly codec?: Codec<Value>;
}

const viewOptions: OptionNames<ViewOptions<never, never>> = {
  from: true,
  key: true,
  initial: true,
  reduce: true,
  version: true,
  codec: true,
};

/**
 * Defines a materialized view, which reduces a stream to one value per key. A definition starts
 * nothing: pass it to {@link Views.fold}.
 *
 * Each producer's items are folded in order, but items from different producers are folded in order
 * of arrival. All nodes get the same result only if `reduce` does not depend on that order, as with
 * counts, sums, maxima, or one key per producer. `reduce` must be deterministic, and must return a
 * new value instead of changing the old one.
 *
 * @param name - The name that identifies the view in the network, 1 to 128 characters.
 * @throws `TypeError` if an option is unknown.
 * @throws `RangeError` if the name is empty or too long, or if the version is not an integer from 0
 * to 65,535.
 * @example
 * ```ts
 * const LargestSale = defineView("largest-sale", {
 *   from: Sales,
 *   key: (sale) => sale.city,
 *   initial: () => 0,
 *   reduce: (largest, sale) => Math.max(largest, sale.amount),
 * });
 *
 * const largestSale = node.views.fold(LargestSale);
 * ```
 */
export function defineView<Item, Value>(
  name: string,
  options: ViewOptions<Item, Value>,
): ViewDefinition<Item, Value> {
  checkDefineArguments("defineView", name, options, viewOptions);
  const { from, key = () => "", initial, reduce, version = 1 } = options;
  if (name.length === 0 || name.length > 128) {
    throw new RangeError(`the name of a view must have 1 to 128 characters, got ${name.length}`);
  }
  checkInteger("the version of a view", version, 0, 0xffff);
  const codec = options.codec ?? (superjsonCodec as Codec<Value>); // the result of `reduce` must fit it
  const parts = [name, `${version}`, codec.id, from.id];
  const id = digest("mosaik/view", ...parts);
  return { name, from, id, version, key, initial, reduce, codec };
}
