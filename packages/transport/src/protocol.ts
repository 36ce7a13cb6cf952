import type { MessageDefinition, PeerId } from "@mosaik/primitives";
import {
  checkDefineArguments,
  checkInteger,
  decodeUtf8,
  encodeUtf8,
  type OptionNames,
} from "@mosaik/primitives/internal";

/** Why a link ended. */
export interface CloseReason {
  /** The number that is sent over the wire. */
  readonly code: number;
  /** The name of the code, or `unknown` if the protocol does not define it. */
  readonly name: string;
  /** A description of at most 256 bytes. */
  readonly text: string;
  /** Which end closed the link. `transport` means that neither did, and the connection was lost. */
  readonly by: "local" | "remote" | "transport";
}

/**
 * The close reasons that all protocols share. A protocol numbers its own reasons from 100, and must
 * never reuse a number.
 */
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

/** The close reasons that a protocol adds to the common reasons: their numbers, by name. */
export type ReasonTable = Readonly<Record<string, number>>;

/** A typed protocol between two peers. Create it with {@link defineProtocol}. */
export interface Protocol<Value, Reasons extends ReasonTable = ReasonTable> {
  /** The id of the newest version on the wire: `/mosaik/<name>/<version>`. */
  readonly id: string;
  /** The newest version that this end speaks. */
  readonly version: number;
  /** The ids of all versions that this end speaks, newest first. Two peers use the newest that both speak. */
  readonly ids: readonly string[];
  /** The type of its messages. */
  readonly message: MessageDefinition<Value>;
  /** The maximum size of a data frame, in bytes. Larger frames are neither sent nor accepted. */
  readonly maxDataBytes: number;
  /** True if links may run through a relay that limits bytes or time. */
  readonly runOnLimitedConnection: boolean;
  /** The protocol's own close reasons. */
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
  /** The type of the protocol's messages, from `defineMessage()`. */
  readonly message: MessageDefinition<Value>;
  /**
   * The maximum size of a raw data frame, in bytes. Default: 0, so the protocol has no data frames.
   */
  readonly maxDataBytes?: number;
  /**
   * Allows links to run through a relay that limits bytes or time. Set it only for protocols that
   * send little. Default: `false`.
   */
  readonly runOnLimitedConnection?: boolean;
  /** Additional close reasons, by name, with numbers from 100 to 65535. Default: none. */
  readonly reasons?: Reasons;
}

const protocolOptions: OptionNames<ProtocolOptions<never, never>> = {
  version: true,
  message: true,
  oldest: true,
  maxDataBytes: true,
  runOnLimitedConnection: "boolean",
  reasons: true,
};

/**
 * Defines a protocol for a service of your own. A protocol carries messages of one schema, and
 * optionally frames of raw data. Serve it with {@link ServiceContext.serve}, and connect to it with
 * {@link ServiceContext.open}.
 *
 * @throws `RangeError` if the name is not lower-case words, `oldest` is greater than `version`, or
 * the number of a reason is not from 100 to 65535.
 * @example
 * ```ts
 * import { defineMessage, defineProtocol } from "mosaik/advanced";
 *
 * const Echo = defineProtocol("shop/echo", {
 *   version: 1,
 *   message: defineMessage("echo", { maxBytes: 1024, schema: z.string() }),
 * });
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
    maxDataBytes: options.maxDataBytes ?? 0,
    runOnLimitedConnection: options.runOnLimitedConnection ?? false,
    reasons,
  };
}

/** The version in the id of a protocol. */
export function versionOf(id: string): number {
  return Number(id.slice(id.lastIndexOf("/") + 1));
}

/**
 * A two-way channel to a peer that carries the messages and data frames of one protocol, in order.
 * Its listener is called synchronously, and never after `closed`.
 */
export interface Link<Value, Reasons extends ReasonTable = ReasonTable> {
  /** The authenticated peer at the other end. */
  readonly peer: PeerId;
  /** The version of the protocol: the newest that both ends speak. */
  readonly version: number;
  /** The smoothed round-trip time of the underlying connection, in milliseconds. */
  readonly rttMs: number;
  /**
   * The shortest of the last few round trips, in milliseconds. It shows how distant the peer is, even after a stall.
   * @internal
   */
  readonly minRttMs: number;
  /** `outbound` if this node opened the link, and `inbound` if the peer did. */
  readonly direction: "inbound" | "outbound";
  /**
   * True while the send buffers are full. This is the link's backpressure: wait for `drained`
   * before you send much more.
   */
  readonly full: boolean;
  /**
   * How long ago this end's bytes last made progress, in milliseconds: some of them left or began to wait, or the
   * connection was delivering a backlog in which they may wait. Count a timeout from then, so that a slow link is not
   * taken for a stuck peer. It is `Infinity` until something has been sent.
   */
  readonly stalledMs: number;
  /** True once the link has ended. */
  readonly closed: boolean;
  /**
   * Sends a message. Messages from one turn of the event loop are sent together. After the link has
   * ended, it does nothing.
   *
   * @returns `false` if the buffers are now full. The message is accepted all the same, but a link
   * with more than 16 MiB waiting is closed as `overloaded`.
   * @throws `TOO_LARGE` if the message exceeds the `maxBytes` of its definition.
   */
  send(value: Value): boolean;
  /**
   * Like {@link send}, but sends data frames that already have their headers (see
   * `writeFrameHeader`). The frame of a message may precede them, which saves a write.
   *
   * @param frames - Several links may share these bytes. Do not change them until `sent` has been
   * called.
   * @param sent - Called when the link no longer reads the bytes. Not every link calls it.
   */
  sendData(frames: Uint8Array, sent?: () => void): boolean;
  /**
   * Sets the listener. Call it once, in the same turn of the event loop in which the link was
   * opened or accepted.
   */
  listen(listener: LinkListener<Value>): void;
  /**
   * Sends everything that is waiting, followed by the reason, and then ends the link. Calling it
   * again does nothing.
   */
  close(reason?: CommonReason | (keyof Reasons & string), text?: string): void;
}

/** The callbacks of a link. */
export interface LinkListener<Value> {
  /**
   * @internal Makes a large message, or a large data frame, the owner of the buffer that it has arrived in, so that the
   * listener can free it with `freeBytes`. The messages must be objects.
   */
  readonly freesBytes?: boolean;
  /**
   * @internal True while the peer can do without this link. A node at its limit of connections closes a connection that
   * has only such links, instead of refusing another peer. Default: false.
   */
  isExpendable?(): boolean;
  /** Called for each message that arrives. */
  message(value: Value): void;
  /**
   * Called when `count` complete data frames have arrived. They lie one after another in `frames`,
   * each with its 4-byte header (see `frameLength`). Without this callback, a data frame is a
   * protocol violation.
   */
  data?(frames: Uint8Array, count: number): void;
  /**
   * Called for the parts of a large message or data frame as they arrive. On a slow link, this shows that the peer is
   * alive long before the frame is complete.
   */
  receiving?(): void;
  /** Called when the buffers have room again after a send returned `false`. */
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
  /** Called exactly once when the link has ended, even if this node closed it. */
  closed(reason: CloseReason): void;
}

/** The maximum length of a close reason's text, in bytes of UTF-8. */
export const closeTextBytesMax = 256;

/**
 * Encodes the payload of a close frame: the code in two bytes, followed by the text, which is
 * truncated if it is too long.
 */
export function encodeClose(code: number, text: string): Uint8Array {
  const cut = encodeUtf8(text.slice(0, closeTextBytesMax));
  const bytes = cut.byteLength > closeTextBytesMax ? encodeUtf8(text.slice(0, 64)) : cut;
  const payload = new Uint8Array(2 + bytes.byteLength);
  payload[0] = code >>> 8;
  payload[1] = code;
  payload.set(bytes, 2);
  return payload;
}

/**
 * Decodes a close frame from the other end. It never throws, and treats an invalid frame as a
 * `protocol-violation`.
 */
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
