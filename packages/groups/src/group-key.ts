import { type Digest, digest, type GroupId, MosaikError } from "@mosaik/primitives";
import {
  checkType,
  concatBytes,
  decodeHex,
  deriveKey,
  encodeHex,
  equalBytes,
} from "@mosaik/primitives/internal";

/** Length of a new key: 128 random bits cannot be guessed. */
const keyBytes = 16;
const prefix = "mosaik-key:";
/** Length of the keys from which the ids of a group follow. */
const originBytes = 64;

/**
 * The shared secret of a group. **Every node that has it can join, read and write.** It prints as
 * `[group key]`, so that it does not end up in logs. Use {@link formatGroupKey} to get its text.
 */
export class GroupKey {
  readonly #bytes: Uint8Array;
  readonly #origin: Uint8Array;

  private constructor(bytes: Uint8Array, origin: Uint8Array | undefined) {
    this.#bytes = new Uint8Array(bytes); // `slice` would not copy a `Buffer`
    this.#origin = origin ?? originOf(bytes);
  }

  /**
   * Creates a key from your own random bytes.
   *
   * @param origin - To replace the key of an existing group, that key's {@link GroupKey.originOf}.
   * Default: the key starts a new group.
   * @throws `RangeError` unless there are 16 to 64 bytes.
   * @internal
   */
  static of(bytes: Uint8Array, origin?: Uint8Array): GroupKey {
    if (bytes.byteLength < keyBytes || bytes.byteLength > 64) {
      throw new RangeError("a group key has 16 to 64 bytes");
    }
    return new GroupKey(bytes, origin);
  }

  /** @internal Returns the secret bytes. Use them to derive other keys, and never send them. */
  static bytesOf(key: GroupKey): Uint8Array {
    return key.#bytes;
  }

  /**
   * Returns the bytes from which the group's ids are derived. They are the same for all keys that a
   * group has ever had.
   * @internal
   */
  static originOf(key: GroupKey): Uint8Array {
    return key.#origin;
  }

  /** Returns `[group key]` instead of the secret. */
  toString(): string {
    return "[group key]";
  }

  /** Returns `[group key]` instead of the secret. */
  toJSON(): string {
    return "[group key]";
  }
}

/**
 * Creates a random 128-bit key for a new group.
 *
 * @example
 * ```ts
 * const key = createGroupKey();
 * const secret = formatGroupKey(key); // store this text in your secret manager
 * ```
 */
export function createGroupKey(): GroupKey {
  return GroupKey.of(globalThis.crypto.getRandomValues(new Uint8Array(keyBytes)));
}

function originOf(secret: Uint8Array): Uint8Array {
  const [id, announced] = ["mosaik/group/id/1", "mosaik/group/announce/1"];
  return concatBytes(deriveKey(secret, id), deriveKey(secret, announced));
}

/**
 * Creates a new key for the same group, to replace a key that may have leaked.
 * {@link JoinOptions.key} describes how to switch without downtime.
 *
 * @example
 * ```ts
 * const next = renewGroupKey(key);
 * await node.groups.join(Counter, { key: [key, next] });
 * ```
 */
export function renewGroupKey(key: GroupKey): GroupKey {
  const bytes = globalThis.crypto.getRandomValues(new Uint8Array(keyBytes));
  return GroupKey.of(bytes, GroupKey.originOf(key));
}

/**
 * Returns the key as one line of text, which {@link parseGroupKey} reads. The text is `mosaik-key:`
 * followed by hexadecimal digits, and a renewed key has a second part after a dot. Keep it secret,
 * because anyone who reads it can join the group.
 */
export function formatGroupKey(key: GroupKey): string {
  const [secret, origin] = [GroupKey.bytesOf(key), GroupKey.originOf(key)];
  const isFirst = equalBytes(origin, originOf(secret));
  return prefix + encodeHex(secret) + (isFirst ? "" : `.${encodeHex(origin)}`);
}

/**
 * Reads a key from the text that {@link formatGroupKey} returned. Surrounding whitespace is
 * ignored.
 *
 * @throws `INVALID_CONFIG` if the text is not a complete key. The error does not contain the text.
 * @example
 * ```ts
 * import { readFile } from "node:fs/promises";
 *
 * const readKey = async () => parseGroupKey(await readFile("/run/secrets/group-key", "utf8"));
 * ```
 */
export function parseGroupKey(text: string): GroupKey {
  const trimmed = text.trim();
  const [, secret, , origin] =
    /^mosaik-key:(([0-9a-f]{2}){16,64})(?:\.([0-9a-f]{128}))?$/i.exec(trimmed) ?? [];
  if (secret === undefined) {
    throw new MosaikError("INVALID_CONFIG", "this is not a group key, or a part of it is missing", {
      detail: "group-key",
    });
  }
  return GroupKey.of(decodeHex(secret), origin === undefined ? undefined : decodeHex(origin));
}

/** The options that identify a group: its id follows from key and name. */
export interface GroupAgreement {
  /** The keys of one group: the first proves membership, all are accepted. */
  readonly key: GroupKey | readonly GroupKey[];
  /** The name of the state machine. Its version is left out, so that incompatible releases meet and notice it. */
  readonly name: string;
}

/** Ids and keys derived from an agreement. */
export interface GroupIdentity {
  /** The id of the group. Only members learn it. */
  readonly id: GroupId;
  /**
   * The id in the catalog. Without the key it cannot be linked to the group. A guessed key could be
   * checked against it, so keys are random.
   */
  readonly announced: Digest;
  /** The keys with which members authenticate each other: the first proves, all are accepted. */
  readonly bondKeys: readonly [Uint8Array, ...Uint8Array[]];
}

/**
 * Derives the ids and keys of a group.
 *
 * @throws `RangeError` if there is no key, or the keys belong to different groups.
 */
export function groupIdentity(agreement: GroupAgreement): GroupIdentity {
  const { name } = agreement;
  const keys = [agreement.key].flat();
  const expected = "a GroupKey: createGroupKey() makes one, parseGroupKey() reads one";
  for (const key of keys) checkType("key", expected, key, key instanceof GroupKey);
  const [first, ...others] = keys;
  if (first === undefined) throw new RangeError("key is an empty list: expected the group's key");
  const origin = GroupKey.originOf(first);
  if (!others.every((other) => equalBytes(GroupKey.originOf(other), origin))) {
    const remedy = "create the next key with renewGroupKey, or mosaik keygen --renew FILE";
    throw new RangeError(`key is a list of keys of different groups: ${remedy}`);
  }
  const bondKeyOf = (key: GroupKey): Uint8Array =>
    deriveKey(GroupKey.bytesOf(key), "mosaik/bond/1");
  const half = originBytes / 2;
  const id = digest("mosaik/group", origin.subarray(0, half), name) as GroupId; // branded by its domain
  return {
    id,
    announced: digest("mosaik/group/announced", origin.subarray(half), id),
    bondKeys: [bondKeyOf(first), ...others.map(bondKeyOf)],
  };
}
