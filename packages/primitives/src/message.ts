import { concatBytes, encodeUtf8 } from "./bytes.ts";
import { cborCodec } from "./codec/cbor.ts";
import { fail, MosaikError, ok, type Result, type Schema } from "./error.ts";
import { decodeId, encodeId, type PeerId } from "./identity/ids.ts";
import type { Ed25519, Identity } from "./identity/keys.ts";
import { checkDefineArguments, type OptionNames } from "./options.ts";
import { readValue } from "./values/read-value.ts";

/**
 * A type of message between peers. It is encoded as canonical CBOR, and has a schema and a maximum
 * size.
 */
export interface MessageDefinition<Value> {
  /**
   * The name of the type, 1 to 255 bytes of UTF-8. It appears in errors, and signatures cover it.
   */
  readonly name: string;
  /** The maximum encoded size, in bytes. Larger messages are neither written nor read. */
  readonly maxBytes: number;
  /**
   * Encodes a value. It does not check the schema: the compiler and the receiver do.
   *
   * @throws `TOO_LARGE` if the result exceeds `maxBytes`, or `INVALID_VALUE` if CBOR cannot express
   * the value.
   */
  encode(value: Value): Uint8Array;
  /** Decodes bytes and checks the schema. Never throws. */
  decode(bytes: Uint8Array): Result<Value, MosaikError>;
}

/** Options of {@link defineMessage}. */
export interface MessageOptions<Value> {
  readonly maxBytes: number;
  readonly schema: Schema<Value>;
}

const messageOptions: OptionNames<MessageOptions<never>> = { schema: true, maxBytes: true };

/**
 * Defines a type of message for a protocol. Let the schema ignore unknown fields, so that a later
 * release can add an optional field and earlier releases can still read the message. A schema that
 * transforms values must accept its own output.
 *
 * @throws `RangeError` if the name is empty or longer than 255 bytes.
 * @example
 * ```ts
 * import { defineMessage } from "mosaik/advanced";
 *
 * const Ping = defineMessage("ping", { maxBytes: 64, schema: z.object({ at: z.number() }) });
 * console.log(Ping.decode(Ping.encode({ at: 1 }))); // { ok: true, value: { at: 1 } }
 * ```
 */
export function defineMessage<Value>(
  name: string,
  options: MessageOptions<Value>,
): MessageDefinition<Value> {
  checkDefineArguments("defineMessage", name, options, messageOptions);
  const { maxBytes, schema } = options;
  const nameBytes = encodeUtf8(name).byteLength;
  if (nameBytes < 1 || nameBytes > 255) {
    throw new RangeError(`the name of a message must have 1 to 255 bytes, got ${nameBytes}`);
  }
  const tooLarge = (bytes: number): MosaikError =>
    new MosaikError("TOO_LARGE", `${name} has ${bytes} bytes, at most ${maxBytes} are allowed`);
  return {
    name,
    maxBytes,
    encode(value) {
      const bytes = cborCodec.encode(value);
      if (bytes.byteLength > maxBytes) throw tooLarge(bytes.byteLength);
      return bytes;
    },
    decode(bytes) {
      if (bytes.byteLength > maxBytes) return fail(tooLarge(bytes.byteLength));
      const decoded = cborCodec.decode(bytes);
      if (!decoded.ok) {
        const cause = decoded.error;
        return fail(
          new MosaikError("INVALID_VALUE", `${name}: ${cause.message}`, {
            detail: "malformed",
            cause,
          }),
        );
      }
      const checked = readValue(schema, decoded.value);
      if (checked.ok) return ok(checked.value);
      const cause = checked.error;
      return fail(
        new MosaikError("INVALID_VALUE", `${name}: ${cause.message}`, { detail: "schema", cause }),
      );
    },
  };
}

/** A message with the signature of its author. */
export interface Signed<Value> {
  readonly value: Value;
  /** The author. */
  readonly signer: PeerId;
  /**
   * The signer (32 bytes), the signature (64 bytes) and the message. Forward these bytes unchanged.
   */
  readonly bytes: Uint8Array;
}

const headBytes = 32 + 64;

/**
 * Signs a value. The signature covers the name of the message type, so it is not valid for any
 * other type.
 *
 * @throws `TOO_LARGE` if the message exceeds `maxBytes`, or `INVALID_VALUE` if CBOR cannot express
 * the value.
 */
export function signMessage<Value>(
  message: MessageDefinition<Value>,
  value: Value,
  identity: Identity,
): Signed<Value> {
  const payload = message.encode(value);
  const signature = identity.sign(signedBytes(message.name, payload));
  return {
    value,
    signer: identity.peer,
    bytes: concatBytes(encodeId(identity.peer), signature, payload),
  };
}

/** Verifies the signature, then decodes. Never throws. */
export function openSigned<Value>(
  message: MessageDefinition<Value>,
  bytes: Uint8Array,
  ed25519: Ed25519,
): Result<Signed<Value>, MosaikError> {
  const size = `${bytes.byteLength} bytes are not a signed ${message.name}`;
  if (bytes.byteLength < headBytes)
    return fail(new MosaikError("INVALID_VALUE", size, { detail: "malformed" }));
  if (bytes.byteLength > headBytes + message.maxBytes) {
    return fail(new MosaikError("TOO_LARGE", size));
  }
  const signer = decodeId<PeerId>(bytes.subarray(0, 32));
  const payload = bytes.subarray(headBytes);
  const covered = signedBytes(message.name, payload);
  if (!ed25519.verify(signer, covered, bytes.subarray(32, headBytes))) {
    return fail(
      new MosaikError("VERIFICATION_FAILED", `the signature of ${message.name} is not valid`),
    );
  }
  const decoded = message.decode(payload);
  return decoded.ok ? ok({ value: decoded.value, signer, bytes }) : decoded;
}

function signedBytes(domain: string, payload: Uint8Array): Uint8Array {
  const name = encodeUtf8(domain);
  return concatBytes(Uint8Array.of(name.byteLength), name, payload);
}
