import { checkPolicy, type PeerRule } from "@mosaik/discovery";
import {
  type Codec,
  checkDefineArguments,
  checkInteger,
  checkOptions,
  checkSchemas,
  concatBytes,
  encodeBorrowed,
  hashText,
  isMosaikError,
  type Logger,
  MosaikError,
  type OptionNames,
  type PreparedValue,
  prepareValue,
  type Schema,
  type SchemaOption,
  type StreamId,
  streamId,
  superjsonCodec,
  validate,
} from "@mosaik/primitives";
import { frame, frameHeaderBytes, frameKinds, frameLength } from "@mosaik/transport/advanced";
import { itemBytesMax, versionsMax } from "./config.ts";

/**
 * The rights on a stream, which its history, initial state, views, consumer groups and trees inherit. The node that has
 * the items checks who gets them, and the node that gets them checks who sends them.
 */
export interface StreamPolicy {
  /** The peers whose items and initial states are accepted. Default: all. */
  readonly produce?: PeerRule;
  /** The peers that may read the stream, its history, its initial states and its views. Default: all. */
  readonly consume?: PeerRule;
  /**
   * The consumers that may also be members of consumer groups. With this rule, producers always wait for groups.
   * Default: all consumers.
   */
  readonly work?: PeerRule;
  /**
   * The keepers: peers whose history is accepted, and whose confirmations count. They can alter the items that they
   * serve. Those that this rule names get all items even if `consume` refuses them, but then without filters, a lag
   * policy or a consumer group. In a network with `admit`, they also need the grant `retain:stream:NAME`. Default: the
   * peers that may produce.
   */
  readonly retain?: PeerRule;
  /**
   * The consumers that may pass items on to others, with `fanout: "tree"`. They can alter these items. Default: the
   * peers that may produce.
   */
  readonly relay?: PeerRule;
}

/** The part of a stream's definition that a producer and a consumer must agree on. */
export interface StreamIdentity {
  readonly name: string;
  /** Hash of the name. */
  readonly id: StreamId;
  /** Version of the schema. Peers with different versions do not exchange items. */
  readonly version: number;
  /** Encoding of the items. Peers whose codecs have different ids do not exchange items. */
  readonly codec: Pick<Codec, "id">;
  /** True if diagnostics must not show the content of items, only that they pass. */
  readonly sensitive?: boolean;
  /** Rules for the peers that may produce and consume the stream. Default: all nodes of the network. */
  readonly allow?: StreamPolicy;
  /** Key of an item, see {@link defineStream}. */
  partitionBy?(item: never): string | number;
}

/**
 * Functions that bridge an earlier version of a stream. One of the two is enough: `read` at consumers of the new
 * release, or `write` at its producers. Neither should throw: consumers get a gap in place of the item. Both work
 * on what producers send, before the transforms of a schema.
 */
export interface PreviousVersion<Item> {
  /** Converts an item of the earlier version, for consumers. The schema validates the result. */
  readonly read?: (item: never) => Item;
  /** Converts an item to the earlier version, for producers with consumers that only read that one. */
  write?(item: Item): unknown;
}

/**
 * A typed stream: its name and the schema and codec of its items. Producers send an `Input` and consumers get
 * an `Item`; the two differ if the schema has defaults or transforms.
 */
export interface StreamDefinition<Item, Input = Item> extends StreamIdentity {
  readonly codec: Codec<Item>;
  /** Schema that validates items on both sides. If undefined, items are what the codec returns. */
  readonly schema: Schema<Item> | undefined;
  /** Earlier versions that can be exchanged too, by their numbers. */
  readonly previous: ReadonlyMap<number, PreviousVersion<unknown>>;
  partitionBy?(item: Item): string | number;
  /** Exists only for the compiler, to carry the type that producers send. */
  "~send"?(item: Input): void;
}

/** Options of {@link defineStream}. */
export interface StreamOptions<Item, Input = Item> {
  /** Schema of any Standard Schema library. Validates items on both sides; a transform is applied once. */
  readonly schema?: SchemaOption<Item, Input>;
  /** Encoding of the items. Default: superjson. */
  readonly codec?: Codec<Item> | Codec<NoInfer<Input>>;
  /** Version of the schema. Increase it with every change that old peers cannot read. Default: 1. */
  readonly version?: number;
  /**
   * Earlier versions that this definition reads or writes too, by their numbers, so that peers of both
   * releases exchange items. Each must be below `version`; at most 64.
   */
  readonly previous?: Readonly<Record<number, PreviousVersion<NoInfer<Input>>>>;
  /**
   * Key of an item. A consumer group handles items with the same key one at a time and in order, though not always
   * on the same member. Producers and keepers call it. Default: none, and items are handled in any order.
   */
  readonly partitionBy?: (item: Item) => string | number;
  /**
   * Rules for the peers that may produce, consume and retain the stream, such as `jwtTickets()`. Those of `produce({ allow })`
   * and `consume({ peers })` apply as well. Default: all nodes of the network.
   */
  readonly allow?: StreamPolicy;
  /** Hides the content of items from diagnostics. Default: false. */
  readonly sensitive?: boolean;
}

const policyRoles: OptionNames<StreamPolicy> = {
  produce: true,
  consume: true,
  work: true,
  retain: true,
  relay: true,
};

const streamOptions: OptionNames<StreamOptions<never>> = {
  schema: true,
  codec: true,
  version: true,
  previous: true,
  partitionBy: true,
  allow: true,
  sensitive: "boolean",
};

/**
 * Defines a stream. It starts nothing: producers and consumers import the same definition.
 *
 * @throws `RangeError` if the name is empty or longer than 128 characters, or if a version is not an
 * integer from 0 to 65535.
 * @example
 * ```ts
 * import { defineStream } from "@mosaik/streams";
 * import { z } from "zod";
 *
 * const Reading = defineStream("sensor.reading", {
 *   schema: z.object({ id: z.string(), celsius: z.number(), at: z.date() }),
 * });
 * console.log(Reading.codec.id); // superjson/1
 * ```
 */
export function defineStream<Item = unknown, Input = Item>(
  name: string,
  options: StreamOptions<Item, Input> = {},
): StreamDefinition<Item, Input> {
  checkDefineArguments("defineStream", name, options, streamOptions);
  checkPolicy("allow", options.allow, policyRoles);
  for (const [version, conversions] of Object.entries(options.previous ?? {})) {
    if (!/^\d+$/.test(version)) {
      throw new TypeError(
        `previous must have versions as its keys, such as { 1: { read } }, got "${version}"`,
      );
    }
    checkOptions(`previous[${version}]`, conversions, { read: true, write: true });
  }
  checkSchemas(`the stream "${name}"`, options, ["schema"]);
  if (name.length === 0 || name.length > 128) {
    throw new RangeError(`a stream name must have 1 to 128 characters, got ${name.length}`);
  }
  const version = options.version ?? 1;
  checkInteger("version", version, 0, 0xffff);
  const previous = Object.entries(options.previous ?? {}).map(
    ([key, each]) => [+key, each] as const,
  );
  checkInteger("the number of earlier versions", previous.length, 0, versionsMax);
  for (const [each] of previous) checkInteger("an earlier version", each, 0, version - 1);
  return {
    name,
    id: streamId(name),
    version,
    codec: (options.codec ?? superjsonCodec) as Codec<Item>, // the schema, if any, checks the rest
    schema: options.schema,
    previous: new Map(previous),
    ...(options.partitionBy && { partitionBy: options.partitionBy }),
    ...(options.allow && { allow: options.allow }),
    sensitive: options.sensitive ?? false,
  };
}

/**
 * Validates an item of a stream.
 *
 * @throws `INVALID_VALUE`.
 */
export function validateItem<Item>(
  { schema, codec, name }: StreamDefinition<Item, never>,
  item: unknown,
): PreparedValue<Item> {
  try {
    return prepareValue(schema, codec, item);
  } catch (cause) {
    throw invalidItem(name, item, cause);
  }
}

function invalidItem(stream: string, item: unknown, cause: unknown): MosaikError {
  const why = isMosaikError(cause) ? `: ${cause.message}` : "";
  const message = `the item does not match the schema or codec of the stream "${stream}"${why}`;
  return new MosaikError("INVALID_VALUE", message, { cause, data: { item } });
}

/**
 * Encodes an item of a stream after validating it.
 *
 * @throws `INVALID_VALUE` or `TOO_LARGE`.
 */
export function encodeItem<Item, Input>(
  definition: StreamDefinition<Item, Input>,
  item: Input,
): Uint8Array {
  return encodeValidItem(definition, validateItem(definition, item));
}

/**
 * Encodes an item of a stream that {@link validateItem} returned. With `borrowed`, the caller must copy the bytes at
 * once, see `encodeBorrowed`.
 *
 * @throws `INVALID_VALUE` or `TOO_LARGE`.
 */
export function encodeValidItem<Item>(
  { codec, name }: StreamDefinition<Item, never>,
  { value: item, encodedInput }: PreparedValue<Item>,
  bytesAre: "owned" | "borrowed" = "owned",
): Uint8Array {
  let bytes: Uint8Array;
  try {
    bytes =
      encodedInput ?? (bytesAre === "borrowed" ? encodeBorrowed(codec, item) : codec.encode(item));
  } catch (cause) {
    throw invalidItem(name, item, cause);
  }
  if (bytes.byteLength <= itemBytesMax) return bytes;
  const data = { item, bytes: bytes.byteLength };
  const message = `the encoded item has ${data.bytes} bytes; at most ${itemBytesMax} are allowed`;
  throw new MosaikError("TOO_LARGE", message, { data });
}

/**
 * Decodes an item of a stream and validates it. `version`: that of the item, if it is an earlier one.
 *
 * @throws MosaikError of the codec, or with `INVALID_VALUE`; errors of the function that reads the version.
 */
export function decodeItem<Item>(
  definition: StreamDefinition<Item, never>,
  bytes: Uint8Array,
  version: number = definition.version,
): Item {
  const { codec, schema } = definition;
  const decoded = codec.decode(bytes);
  if (!decoded.ok) throw decoded.error;
  const read = version === definition.version ? undefined : definition.previous.get(version)?.read;
  const item = read === undefined ? decoded.value : read(decoded.value as never); // it has that version
  return schema === undefined ? (item as Item) : parse(schema, item);
}

/** Encoded items in earlier versions, for the consumers that a producer has. */
export interface Translation {
  /** The versions that the producer writes in addition to its own. */
  readonly versions: readonly number[];
  /** An encoded item in an earlier version. */
  translate(item: Uint8Array, version: number): Uint8Array;
  /** Hash of an item's key. 0 if the stream is not partitioned, or if `partitionBy` throws. */
  keyOf(item: unknown): number;
  /** The same for an encoded item of a version. */
  keyOfEncoded(item: Uint8Array, version: number): number;
}

/** Bytes that codecs of structured items refuse: the consumer gets a gap of one. */
const unreadable = Uint8Array.of(0xc1);

/**
 * The translation of a stream's items to its earlier versions. `log`: returns the log for the first item that cannot be
 * converted.
 */
export function translationOf<Item>(
  definition: StreamDefinition<Item, never>,
  log: () => Logger,
): Translation {
  const { codec, previous } = definition;
  const convert = (item: Uint8Array, version: number): Uint8Array => {
    const decoded = codec.decode(item);
    if (!decoded.ok) throw decoded.error;
    const written = previous.get(version)?.write?.(decoded.value);
    const bytes = codec.encode(written as Item); // an item of another version, in the same codec
    if (bytes.byteLength <= itemBytesMax) return bytes;
    throw new RangeError(
      `the converted item has ${bytes.byteLength} bytes; at most ${itemBytesMax} are allowed`,
    );
  };
  let hasFailed = false;
  let hasNoKey = false;
  const keyOf = (item: unknown): number => {
    try {
      // A producer has only items of its definition.
      return definition.partitionBy ? hashText(String(definition.partitionBy(item as Item))) : 0;
    } catch (error) {
      const message =
        "`partitionBy` threw an error; consumer groups treat all such items as having the same key";
      if (!hasNoKey) log().error(message, { error });
      hasNoKey = true;
      return 0;
    }
  };
  return {
    versions: [...previous].flatMap(([version, { write }]) => (write === undefined ? [] : version)),
    translate: (item, version) => {
      try {
        return convert(item, version);
      } catch (error) {
        const message =
          "an item cannot be converted to an earlier version; its consumers get a gap";
        if (!hasFailed) log().warn(message, { version, error });
        hasFailed = true;
        return unreadable;
      }
    },
    keyOf,
    keyOfEncoded: (item, version) => {
      if (definition.partitionBy === undefined) return 0;
      try {
        return keyOf(decodeItem(definition, item, version));
      } catch {
        // The schema of this node may be older than the producer's, while the key is where it always was.
        const decoded = codec.decode(item);
        return decoded.ok ? keyOf(decoded.value) : 0;
      }
    },
  };
}

/** The encoded items in frames. */
export function splitFrames(frames: Uint8Array): Uint8Array[] {
  const items: Uint8Array[] = [];
  for (let at = 0; at < frames.byteLength; ) {
    const start = at + frameHeaderBytes;
    const length = frameLength(frames, at);
    items.push(new Uint8Array(frames.buffer, frames.byteOffset + start, length));
    at = start + length;
  }
  return items;
}

/** Framed items of a producer or a history, in an earlier version. */
export function translateFrames(
  { translate }: Pick<Translation, "translate">,
  frames: Uint8Array,
  version: number,
): Uint8Array {
  const translated = splitFrames(frames).map((item) =>
    frame(frameKinds.data, translate(item, version)),
  );
  return concatBytes(...translated);
}

/** True for a whole definition, which can convert items: not only the identity of a stream. */
export function isDefinition(stream: StreamIdentity): stream is StreamDefinition<unknown> {
  return "previous" in stream;
}

/** The earlier versions of a stream that a consumer with its definition reads. */
export function versionsRead({ previous }: Pick<StreamDefinition<unknown>, "previous">): number[] {
  return [...previous].flatMap(([version, { read }]) => (read === undefined ? [] : version));
}

function parse<Item>(schema: Schema<Item>, value: unknown): Item {
  const result = validate(schema, value);
  if (!result.ok) throw result.error;
  return result.value;
}
