import { MosaikError, type PeerId } from "@mosaik/primitives";
import type { PackedForm } from "@mosaik/primitives/internal";
import { decodeTopicValue, packedFormOfTopic, type TopicFormat } from "../define-topic.ts";

/** Why a subscription has missed messages. */
export type TopicGapReason =
  /** The application did not read the subscription fast enough, and its oldest messages were dropped. */
  | "buffer-full"
  /** This node, or its connection, was too slow for the publisher, which dropped messages. */
  | "slow-node"
  /**
   * The link to the publisher was down for a while. It may not have published anything for this
   * subscription in that time.
   */
  | "disconnected"
  /** The publisher sends nothing for this pattern, because this node has no right to it. */
  | "not-allowed"
  /** A message did not fit this node's schema or codec. */
  | "unreadable";

/** A notice that a subscription has missed messages. */
export interface TopicGap {
  /** How many messages were missed, or `undefined` if that is unknown. */
  readonly count: number | undefined;
  readonly reason: TopicGapReason;
  /** The node that published them. */
  readonly publisher: PeerId;
}

/** Whatever takes the messages of a pattern. Its methods must not throw. */
export interface Receiver {
  receive(message: Incoming): void;
  miss(loss: TopicGap): void;
}

/** A message that has arrived at this node. All receivers share it, but each decodes a value of its own. */
export class Incoming {
  readonly publisher: PeerId;
  readonly subject: string;
  /** The encoded value. Until `compact()`, it may be a view of everything that arrived with it. */
  bytes: Uint8Array;
  /** True if it has several receivers. */
  isShared = false;
  /** The form of the bytes, if they are packed. */
  readonly #form: PackedForm<unknown> | undefined;

  constructor(publisher: PeerId, subject: string, bytes: Uint8Array, form?: PackedForm<unknown>) {
    this.#form = form;
    this.publisher = publisher;
    this.subject = subject;
    this.bytes = bytes;
  }

  /** @throws `INVALID_VALUE`. */
  decode<Value>(format: TopicFormat<Value>): Value {
    if (this.#form !== undefined) return this.#unpack(this.#form, format);
    // A codec may return a view of the bytes, through which one receiver could change the message for the others.
    return decodeTopicValue(format, this.isShared ? new Uint8Array(this.bytes) : this.bytes);
  }

  /** Lets go of all memory but the message's own bytes, for a message that has to wait. */
  compact(): void {
    const { bytes } = this;
    if (bytes.byteLength < bytes.buffer.byteLength) this.bytes = new Uint8Array(bytes);
  }

  /** The subscriptions of a node share its links, so a receiver's schema may have another form than the bytes. */
  #unpack<Value>(form: PackedForm<unknown>, format: TopicFormat<Value>): Value {
    const own = packedFormOfTopic(format);
    if (own?.id !== form.id) return decodeTopicValue(format, convert(form, this.bytes));
    const result = own.decode(this.bytes);
    if (!result.ok) throw result.error;
    return result.value;
  }
}

/** @throws `INVALID_VALUE` if a peer's bytes are not in this form. */
function convert(form: PackedForm<unknown>, bytes: Uint8Array): Uint8Array {
  try {
    return form.toSuperjson(bytes);
  } catch (cause) {
    throw new MosaikError("INVALID_VALUE", "the bytes are not a packed value", { cause });
  }
}
