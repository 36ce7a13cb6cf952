import {
  checkType,
  concatBytes,
  type Digest,
  decodeHex,
  deriveKey,
  digest,
  encodeHex,
  equalBytes,
  type GroupId,
  MosaikError,
  stretchKey,
} from "@mosaik/primitives";

/** Length of a new key: 128 random bits cannot be guessed. */
const keyBytes = 16;
const prefix = "mosaik-key:";
/** Length of the keys from which the ids of a group follow. */
const originBytes = 64;

/**
 * The shared secret of a group. **Every node that has it can join, read and write.** Prints as
 * `[group key]`; only {@link formatGroupKey} reveals it.
 */
export class GroupKey {
  readonly #bytes: Uint8Array;
  readonly #origin: Uint8Array;

  private constructor(bytes: Uint8Array, origin: Uint8Array | undefined) {
    this.#bytes = bytes.slice();
    this.#origin = origin ?? originOf(bytes);
  }

  /**
   * A key from random bytes of your own.
   *
   * @param origin - The {@link GroupKey.originOf} of the key that it replaces. Default: a new group.
   * @throws `RangeError` unless there are 16 to 64 of them.
   */
  static of(bytes: Uint8Array, origin?: Uint8Array): GroupKey {
    if (bytes.byteLength < keyBytes || bytes.byteLength > 64) {
      throw new RangeError("a group key has 16 to 64 bytes");
    }
    return new GroupKey(bytes, origin);
  }

  /** The secret bytes: for deriving keys, never for sending. */
  static bytesOf(key: GroupKey): Uint8Array {
    return key.#bytes;
  }

  /** The bytes from which the ids of the group follow: equal for all keys that a group ever had. */
  static originOf(key: GroupKey): Uint8Array {
    return key.#origin;
  }

  /** Hides the key. */
  toString(): string {
    return "[group key]";
  }

  /** Hides the key. */
  toJSON(): string {
    return "[group key]";
  }
}

/** A new key, from the platform's cryptographic randomness. */
export function createGroupKey(): GroupKey {
  return GroupKey.of(globalThis.crypto.getRandomValues(new Uint8Array(keyBytes)));
}

function originOf(secret: Uint8Array): Uint8Array {
  const [id, announced] = ["mosaik/group/id/1", "mosaik/group/announce/1"];
  return concatBytes(deriveKey(secret, id), deriveKey(secret, announced));
}

/**
 * A new key for the same group, to replace one that others may know. Members accept both while they are
 * given `key: [next, present]`.
 */
export function renewGroupKey(key: GroupKey): GroupKey {
  const bytes = globalThis.crypto.getRandomValues(new Uint8Array(keyBytes));
  return GroupKey.of(bytes, GroupKey.originOf(key));
}

/**
 * A key from a passphrase, stretched to make guessing expensive: takes about a tenth of a second,
 * synchronously. A random key is better: **anyone who can guess the passphrase can join the
 * group.**
 *
 * @param salt - distinguishes groups with the same passphrase, for example the network's name.
 * @throws `RangeError` where the passphrase is shorter than 8 characters.
 */
export function stretchGroupKey(passphrase: string, salt: string): GroupKey {
  if (passphrase.length < 8) throw new RangeError("a passphrase has at least 8 characters");
  return GroupKey.of(stretchKey(passphrase, `mosaik/group-key/1/${salt}`));
}

/**
 * The key as one line of text: `mosaik-key:` and hexadecimal digits; a renewed key has a second part
 * after a dot. Keep it secret: it lets its reader join.
 */
export function formatGroupKey(key: GroupKey): string {
  const [secret, origin] = [GroupKey.bytesOf(key), GroupKey.originOf(key)];
  const isFirst = equalBytes(origin, originOf(secret));
  return prefix + encodeHex(secret) + (isFirst ? "" : `.${encodeHex(origin)}`);
}

/**
 * The key from the text of {@link formatGroupKey}.
 *
 * @throws `INVALID_CONFIG`; the error does not contain the text.
 */
export function parseGroupKey(text: string): GroupKey {
  const trimmed = text.trim();
  const [, secret, , origin] =
    /^mosaik-key:(([0-9a-f]{2}){16,64})(?:\.([0-9a-f]{128}))?$/.exec(trimmed) ?? [];
  if (secret === undefined) {
    throw new MosaikError("INVALID_CONFIG", "this is not a group key, or a part of it is missing", {
      detail: "group-key",
    });
  }
  return GroupKey.of(decodeHex(secret), origin === undefined ? undefined : decodeHex(origin));
}

/** The options that identify a group: its id follows from key and signature. */
export interface GroupAgreement {
  /** The keys of one group: the first proves membership, all are accepted. */
  readonly key: GroupKey | readonly GroupKey[];
  /** The signature of the state machine. */
  readonly signature: string;
}

/** Ids and keys derived from an agreement. */
export interface GroupIdentity {
  /** The id of the group. Only members learn it. */
  readonly id: GroupId;
  /**
   * The id in the catalog. Without the key it cannot be linked to the group. A guessed key could be
   * checked against it, so keys are random or stretched.
   */
  readonly announced: Digest;
  /** The keys with which members authenticate each other: the first proves, all are accepted. */
  readonly bondKeys: readonly [Uint8Array, ...Uint8Array[]];
}

/**
 * The ids and keys of a group.
 *
 * @throws `RangeError` where there is no key, or they belong to different groups.
 */
export function groupIdentity(agreement: GroupAgreement): GroupIdentity {
  const { signature } = agreement;
  const keys = [agreement.key].flat();
  const expected = "a GroupKey: createGroupKey() makes one, parseGroupKey() reads one";
  for (const key of keys) checkType("key", expected, key, key instanceof GroupKey);
  const [first, ...others] = keys;
  if (first === undefined) throw new RangeError("key is an empty list: expected the group's key");
  const origin = GroupKey.originOf(first);
  if (!others.every((other) => equalBytes(GroupKey.originOf(other), origin))) {
    const remedy = "create the next key with renewGroupKey, or mosaik keygen --renew";
    throw new RangeError(`key is a list of keys of different groups: ${remedy}`);
  }
  const bondKeyOf = (key: GroupKey): Uint8Array =>
    deriveKey(GroupKey.bytesOf(key), "mosaik/bond/1");
  const half = originBytes / 2;
  const id = digest("mosaik/group", origin.subarray(0, half), signature) as GroupId; // branded by its domain
  return {
    id,
    announced: digest("mosaik/group/announced", origin.subarray(half), id),
    bondKeys: [bondKeyOf(first), ...others.map(bondKeyOf)],
  };
}
