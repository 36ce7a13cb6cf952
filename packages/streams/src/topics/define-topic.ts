import { checkPolicy } from "@mosaik/discovery/internal";
import {
  type Codec,
  type CodecOption,
  digest,
  isMosaikError,
  MosaikError,
  type Schema,
  type SchemaOption,
  superjsonCodec,
} from "@mosaik/primitives";
import {
  checkDefineArguments,
  checkSchemas,
  encodeBorrowed,
  type OptionNames,
  type PackedForm,
  packedFormOf,
  prepareValue,
  readValue,
} from "@mosaik/primitives/internal";
import { itemBytesMax } from "../config.ts";
import type { TopicIdentity, TopicPolicy } from "./rights.ts";

/** How the values of a topic are checked and encoded. */
export interface TopicFormat<Value> extends Pick<TopicIdentity, "kind" | "name"> {
  readonly codec: Codec<Value>;
  /** Validates values on both sides. If undefined, values are what the codec returns. */
  readonly schema: Schema<Value> | undefined;
}

/**
 * A typed topic. Publishers send an `Input` and subscribers get a `Value`; the two differ if the schema has defaults or
 * transforms.
 */
export interface TopicDefinition<Value, Input = Value> extends TopicIdentity, TopicFormat<Value> {
  readonly kind: "topic";
  readonly codec: Codec<Value>;
  /** Exists only for the compiler, to carry the type that publishers send. */
  "~publish"?(value: Input): void;
}

/** Options of {@link defineTopic}. */
export interface TopicOptions<Value, Input = Value> {
  /**
   * A schema from any Standard Schema library, such as Zod. Both the publisher and the subscribers
   * validate each value, so it must accept its own output unchanged. Default: no validation.
   */
  readonly schema?: SchemaOption<Value, Input>;
  /** The encoding of the values. Default: superjson. */
  readonly codec?: CodecOption<Value, Input>;
  /** Rules for the peers that may publish and subscribe. Default: all nodes of the network. */
  readonly allow?: TopicPolicy;
}

const topicOptions: OptionNames<TopicOptions<never>> = { schema: true, codec: true, allow: true };

/**
 * Defines a pub/sub topic. A topic has any number of subjects, such as one for each chat room,
 * whose messages all have the same type. Defining a topic starts nothing. Import the same
 * definition in publishers and subscribers.
 *
 * @throws `RangeError` if the name is empty, is longer than 128 characters, or contains `/` or `*`.
 * @example
 * ```ts
 * export const Chat = defineTopic("chat", {
 *   schema: z.object({ from: z.string(), text: z.string() }),
 * });
 * ```
 */
export function defineTopic<Value = unknown, Input = Value>(
  name: string,
  options: TopicOptions<Value, Input> = {},
): TopicDefinition<Value, Input> {
  checkDefineArguments("defineTopic", name, options, topicOptions);
  checkPolicy("allow", options.allow, { publish: true, subscribe: true });
  checkSchemas(`the topic "${name}"`, options, ["schema"]);
  return {
    kind: "topic",
    name,
    id: identify("topic", name),
    codec: (options.codec ?? superjsonCodec) as Codec<Value>, // the schema, if any, checks the rest
    schema: options.schema,
    allow: options.allow,
  };
}

/**
 * The id of a topic.
 *
 * @throws `RangeError` if the name is not valid.
 */
export function identify(kind: TopicIdentity["kind"], name: string): TopicIdentity["id"] {
  if (/^[^/*]{1,128}$/.test(name)) return digest(`mosaik/${kind}`, name);
  throw new RangeError(
    `invalid ${kind} name "${name}": expected 1 to 128 characters without "/" and "*", which have a meaning in grants`,
  );
}

/** The packed form of a topic's values, if they have one. Presence keeps the bytes of its entries, so it has none. */
export function packedFormOfTopic<Value>(
  topic: Pick<TopicIdentity, "kind" | "codec"> & { readonly schema?: Schema<Value> | undefined },
): PackedForm<Value> | undefined {
  // Compared by identity: a codec that wraps the default one, for example to encrypt, must not be bypassed.
  if (topic.kind !== "topic" || topic.codec !== superjsonCodec) return undefined;
  return topic.schema && packedFormOf(topic.schema);
}

/**
 * Validates and encodes a value. The bytes may be overwritten by the next call, see `encodeBorrowed`.
 *
 * @throws `INVALID_VALUE` or `TOO_LARGE`.
 */
export function encodeTopicValue<Value>(format: TopicFormat<Value>, input: unknown): Uint8Array {
  let bytes: Uint8Array;
  try {
    const value = prepareValue(format.schema, format.codec, input);
    bytes = encodeBorrowed(format.codec, value);
  } catch (cause) {
    const why = isMosaikError(cause) ? `: ${cause.message}` : "";
    const message = `the value does not match the schema or codec of the ${format.kind} "${format.name}"${why}`;
    throw new MosaikError("INVALID_VALUE", message, { cause });
  }
  if (bytes.byteLength <= itemBytesMax) return bytes;
  const message = `the encoded value has ${bytes.byteLength} bytes; at most ${itemBytesMax} are allowed`;
  throw new MosaikError("TOO_LARGE", message, { data: { bytes: bytes.byteLength } });
}

/**
 * Decodes and validates a value.
 *
 * @throws `INVALID_VALUE`.
 */
export function decodeTopicValue<Value>(
  { codec, schema }: TopicFormat<Value>,
  bytes: Uint8Array,
): Value {
  const decoded = codec.decode(bytes);
  const result = decoded.ok && schema !== undefined ? readValue(schema, decoded.value) : decoded;
  if (!result.ok) throw result.error;
  return result.value;
}
