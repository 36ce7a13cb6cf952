import {
  checkDefineArguments,
  checkInteger,
  decodeUtf8,
  encodeUtf8,
  type MessageDefinition,
  type OptionNames,
  type PeerId,
} from "@mosaik/primitives";

/** The reason for which a link ended. */
export interface CloseReason {
  /** The number that is sent over the wire. */
  readonly code: number;
  /** The name of the code; `unknown` where the protocol does not have it. */
  readonly name: string;
  /** Details, at most 256 bytes. */
  readonly text: string;
  /** The end that closed the link. `transport`: neither, the connection was lost. */
  readonly by: "local" | "remote" | "transport";
}

/** The reasons that all protocols have. Services define their own from 100 on, and never reuse a number. */
export const commonReasons = {
  done: 0,
  cancelled: 1,
  "going-away": 2,
  "protocol-violation": 3,
  "frame-too-large": 4,
  timeout: 5,
  overloaded: 6,
  internal: 7,
  /** The connection under the link was lost. Never sent. */
  lost: 8,
  "different-network": 9,
  "wrong-secret": 10,
  incompatible: 11,
  "not-admitted": 12,
  idle: 13,
} as const;

/** The name of a reason that all protocols have. */
export type CommonReason = keyof typeof commonReasons;

/** The reasons of a protocol beside the common ones: names and numbers. */
export type ReasonTable = Readonly<Record<string, number>>;

/** A typed protocol between two peers. */
export interface Protocol<Value, Reasons extends ReasonTable = ReasonTable> {
  /** The id on the wire of the newest version: `/mosaik/<name>/<version>`. */
  readonly id: string;
  /** The newest version that this end speaks. */
  readonly version: number;
  /** The ids of all versions that this end speaks, newest first. Two peers use the newest that both speak. */
  readonly ids: readonly string[];
  /** The type of its messages. */
  readonly message: MessageDefinition<Value>;
  /** Larger data frames are neither sent nor accepted. */
  readonly dataBytesMax: number;
  /** True where links may run through a relay that limits bytes or time. */
  readonly runOnLimitedConnection: boolean;
  /** Its own close reasons. */
  readonly reasons: Reasons;
}

/** Options of {@link defineProtocol}. */
export interface ProtocolOptions<Value, Reasons extends ReasonTable> {
  /**
   * The version, starting at 1. Raise it for a change that nodes which are already deployed cannot read, and set
   * `oldest` to their version. An optional field needs no new version if the schema ignores unknown fields.
   */
  readonly version: number;
  /** The oldest version that is still spoken; `link.version` tells which version a link uses. Default: `version`. */
  readonly oldest?: number;
  readonly message: MessageDefinition<Value>;
  /** Default: 0, no data frames. */
  readonly dataBytesMax?: number;
  /**
   * Allows links to run through a relay that limits bytes or time, because they send little.
   * Default: `false`, links need another connection.
   */
  readonly runOnLimitedConnection?: boolean;
  /** Default: none of its own. */
  readonly reasons?: Reasons;
}

const protocolOptions: OptionNames<ProtocolOptions<never, never>> = {
  version: true,
  message: true,
  oldest: true,
  dataBytesMax: true,
  runOnLimitedConnection: "boolean",
  reasons: true,
};

/**
 * Declares a protocol: length-framed messages of one schema, optionally beside frames of raw data.
 *
 * @throws `RangeError` where the name is not lower-case words, where `oldest` is later than `version`, or
 * the number of a reason is not from 100 to 65535.
 * @example
 * ```ts
 * import { defineMessage } from "@mosaik/primitives";
 * import { defineProtocol } from "@mosaik/transport";
 * import * as v from "valibot";
 *
 * const Echo = defineProtocol("example/echo", {
 *   version: 1,
 *   message: defineMessage("echo", { bytesMax: 1024, schema: v.string() }),
 * });
 * console.log(Echo.id); // /mosaik/example/echo/1
 * ```
 */
export function defineProtocol<Value, const Reasons extends ReasonTable = Record<never, number>>(
  name: string,
  options: ProtocolOptions<Value, Reasons>,
): Protocol<Value, Reasons> {
  checkDefineArguments("defineProtocol", name, options, protocolOptions);
  if (!/^[a-z0-9-]+(\/[a-z0-9-]+)*$/.test(name)) {
    throw new RangeError(
      `invalid protocol name "${name}": expected lower-case words with slashes between them`,
    );
  }
  const reasons = options.reasons ?? ({} as Reasons); // the default of the type parameter
  for (const [name, code] of Object.entries(reasons)) {
    checkInteger(`the code of close reason "${name}"`, code, 100, 0xffff);
  }
  const { version, oldest = version } = options;
  checkInteger("version", version, 1, 0xffff);
  checkInteger("oldest", oldest, 1, version);
  const ids = Array.from({ length: version - oldest + 1 }, (_, ago) => version - ago).map(
    (spoken) => `/mosaik/${name}/${spoken}`,
  );
  return {
    id: `/mosaik/${name}/${version}`,
    version,
    ids,
    message: options.message,
    dataBytesMax: options.dataBytesMax ?? 0,
    runOnLimitedConnection: options.runOnLimitedConnection ?? false,
    reasons,
  };
}

/** The version in the id of a protocol. */
export function versionOf(id: string): number {
  return Number(id.slice(id.lastIndexOf("/") + 1));
}

/**
 * A link: ordered messages and data frames of one protocol, in both directions. Its listener is called
 * synchronously, in order, and never after `closed`.
 */
export interface Link<Value, Reasons extends ReasonTable = ReasonTable> {
  /** The authenticated peer at the other end. */
  readonly peer: PeerId;
  /** The version of the protocol: the newest that both ends speak. */
  readonly version: number;
  /** Smoothed round-trip time of the connection under it, milliseconds. */
  readonly rttMs: number;
  /** The end that opened it. */
  readonly direction: "inbound" | "outbound";
  /** True while the buffers are full: wait for `drained` before sending large amounts. */
  readonly full: boolean;
  /** True once the link has ended. */
  readonly closed: boolean;
  /**
   * Sends a message. Messages of one turn of the event loop are sent together. Always accepted;
   * returns `false` where the buffers are full now. Ignored once the link has ended.
   *
   * @throws `TOO_LARGE`.
   */
  send(value: Value): boolean;
  /**
   * Sends data frames with their headers (see `writeFrameHeader`). Several links may share the bytes,
   * which must not change afterwards, or not before the call of `sent`: the link has written them and
   * reads them no more. Not every link calls it. The frame of a message may come before them, which
   * saves a write. Otherwise like `send`.
   */
  sendData(frames: Uint8Array, sent?: () => void): boolean;
  /** Sets the listener; called once, in the turn in which the link was opened or accepted. */
  listen(listener: LinkListener<Value>): void;
  /** Sends everything that waits and the reason, then ends the link. Idempotent. */
  close(reason?: CommonReason | (keyof Reasons & string), text?: string): void;
}

/** The callbacks of a link. */
export interface LinkListener<Value> {
  /** A message arrived. */
  message(value: Value): void;
  /**
   * `count` complete data frames arrived, one after the other in `frames`, each with its 4-byte header
   * (see `frameLength`). Without this callback, data frames are a protocol violation.
   */
  data?(frames: Uint8Array, count: number): void;
  /** The buffers have room again, after a send that returned `false`. */
  drained?(): void;
  /**
   * The connection under the link has timed out, at this end or at the other: the peer is gone, or one of the two
   * processes is blocked. The node treats the connection as lost, but keeps it open for links that return `true`
   * here, so that they can still finish their work. Such a link should start no new work, and close when it is done.
   *
   * Called again at each ping interval. `silentMs` is how long the peer has been silent, or 0 while it answers.
   * Default: the link ends as `lost`.
   */
  retired?(silentMs: number): boolean;
  /** The link has ended. Called exactly once, also after our own `close`. */
  closed(reason: CloseReason): void;
}

/** The maximum length of a close reason's text, in bytes of UTF-8. */
export const closeTextBytesMax = 256;

/** The payload of a close frame: the code in two bytes, then the text, cut where it is too long. */
export function encodeClose(code: number, text: string): Uint8Array {
  const cut = encodeUtf8(text.slice(0, closeTextBytesMax));
  const bytes = cut.byteLength > closeTextBytesMax ? encodeUtf8(text.slice(0, 64)) : cut;
  const payload = new Uint8Array(2 + bytes.byteLength);
  payload[0] = code >>> 8;
  payload[1] = code;
  payload.set(bytes, 2);
  return payload;
}

/** Decodes a close frame of the other end. Never throws: an invalid one is a `protocol-violation`. */
export function decodeClose(payload: Uint8Array, reasons: ReasonTable): CloseReason {
  const code = ((payload[0] ?? 0) << 8) | (payload[1] ?? 0);
  let text: string;
  try {
    text = decodeUtf8(payload.subarray(2));
  } catch {
    text = "";
  }
  if (payload.byteLength < 2) return closeReason("protocol-violation", reasons, "remote", text);
  return { code, name: reasonName(code, reasons), text, by: "remote" };
}

/** Creates a close reason from its name. */
export function closeReason(
  name: string,
  reasons: ReasonTable,
  by: CloseReason["by"],
  text = "",
): CloseReason {
  const common: ReasonTable = commonReasons;
  return { code: reasons[name] ?? common[name] ?? commonReasons.internal, name, text, by };
}

function reasonName(code: number, reasons: ReasonTable): string {
  for (const table of [commonReasons, reasons]) {
    for (const [name, number] of Object.entries(table)) if (number === code) return name;
  }
  return "unknown";
}
