import { checkPolicy, type PeerRule } from "@mosaik/discovery";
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

/** The origin of an item that is folded. */
export interface FoldContext {
  readonly producer: PeerId;
  readonly incarnation: string;
  readonly sequence: number;
}

/** The rights on a view. A missing rule is inherited from the stream. */
export interface ViewPolicy {
  /**
   * The peers that may read the view. A rule here replaces that of the stream, so a view can show more peers a summary
   * of items that they may not see. Default: `allow.consume` of the stream.
   */
  readonly read?: PeerRule | undefined;
  /**
   * The peers whose state of the view is accepted. In a network with `admit`, they also need the grant
   * `serve:view:NAME`. Default: `allow.produce` of the stream, because a server can make up any state.
   */
  readonly serve?: PeerRule | undefined;
}

/** A fold of a stream into entries by key. Created by {@link defineView}. */
export interface ViewDefinition<Item, Value> {
  readonly name: string;
  readonly from: StreamDefinition<Item, never>;
  /**
   * Hash of the view's name, version and codec and of the name of its stream. Only nodes with equal ids share states.
   * It does not depend on the version of the stream.
   */
  readonly id: Digest;
  readonly version: number;
  readonly key: (item: Item, context: FoldContext) => string | undefined;
  readonly initial: (key: string) => Value;
  readonly reduce: (value: Value, item: Item, context: FoldContext) => Value | undefined;
  readonly codec: Codec<Value>;
  /** The rules of the view, including those that it inherits from its stream. */
  readonly allow: ViewPolicy;
}

/** Options of {@link defineView}. */
export interface ViewOptions<Item, Value> {
  readonly from: StreamDefinition<Item, never>;
  /**
   * The key of the entry to which an item belongs; `undefined` to ignore the item. Default: one entry for all
   * items, with an empty key. A key that is too long or contains half of a surrogate pair counts as an error of this
   * function: its item changes no entry.
   */
  readonly key?: (item: Item, context: FoldContext) => string | undefined;
  /** The value of an entry before its first item. */
  readonly initial: (key: string) => Value;
  /** The value of an entry after an item; `undefined` to remove the entry. */
  readonly reduce: (value: Value, item: Item, context: FoldContext) => Value | undefined;
  /**
   * Increase it with every change of the keys or values that `key`, `initial` and `reduce` produce, so that nodes fold
   * the stream again. A new version of the stream keeps the view's state: **if the values contain items, and so change
   * with the stream, increase this version too.**
   * Default: 1.
   */
  readonly version?: number;
  /** Codec for values that are sent to other nodes or saved. Default: superjson. */
  readonly codec?: Codec<Value>;
  /** Who may read the view, and who may serve it. Default: those who may consume and produce the stream. */
  readonly allow?: ViewPolicy;
}

const viewOptions: OptionNames<ViewOptions<never, never>> = {
  from: true,
  key: true,
  initial: true,
  reduce: true,
  version: true,
  codec: true,
  allow: true,
};

/**
 * Defines a view: a fold of a stream into entries by key, which is the same on every node.
 *
 * Items of one producer are folded in order, items of different producers in the order of their arrival. So
 * all nodes get the same result only if `reduce` does not depend on the order of different producers' items,
 * as with counts, sums, maxima, or one key per producer. `reduce` must be deterministic, and must return a
 * new value instead of changing the old one.
 *
 * @throws `RangeError` if the name is empty or longer than 128 characters, or if the version is not an
 * integer from 0 to 65,535.
 * @example
 * ```ts
 * import { defineView } from "@mosaik/store";
 * import { defineStream } from "@mosaik/streams";
 * import { z } from "zod";
 *
 * const Reading = defineStream("reading", { schema: z.object({ id: z.string(), celsius: z.number() }) });
 * const Warmest = defineView("warmest", {
 *   from: Reading,
 *   key: ({ id }) => id,
 *   initial: () => Number.NEGATIVE_INFINITY,
 *   reduce: (warmest, { celsius }) => Math.max(warmest, celsius),
 * });
 * console.log(Warmest.version); // 1
 * ```
 */
export function defineView<Item, Value>(
  name: string,
  options: ViewOptions<Item, Value>,
): ViewDefinition<Item, Value> {
  checkDefineArguments("defineView", name, options, viewOptions);
  checkPolicy("allow", options.allow, { read: true, serve: true });
  const { from, key = () => "", initial, reduce, version = 1 } = options;
  if (name.length === 0 || name.length > 128) {
    throw new RangeError(`the name of a view must have 1 to 128 characters, got ${name.length}`);
  }
  checkInteger("the version of a view", version, 0, 0xffff);
  const codec = options.codec ?? (superjsonCodec as Codec<Value>); // the result of `reduce` must fit it
  const parts = [name, `${version}`, codec.id, from.id];
  const id = digest("mosaik/view", ...parts);
  const allow = {
    read: options.allow?.read ?? from.allow?.consume,
    serve: options.allow?.serve ?? from.allow?.produce,
  };
  return { name, from, id, version, key, initial, reduce, codec, allow };
}
