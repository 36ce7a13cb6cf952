import type { PeerId } from "@mosaik/primitives";
import type { ProducerPosition } from "../items/start.ts";
import type { StreamGap } from "../losses/gap.ts";
import type { Consumer } from "./consumer.ts";
import type { RunDelivery } from "./inbox.ts";
import type { ConsumeOptions } from "./raw-consumer.ts";

/** Options of {@link Streams.record}. */
export interface RecordOptions extends Pick<ConsumeOptions, "peers"> {
  /**
   * Is told of items that the log will never have, because their producer no longer had them or the
   * log did not accept them. A gap can be reported more than once. Default: the node has a problem
   * for five minutes, or logs a warning if the log does not count those items.
   */
  readonly onGap?: ((gap: StreamGap) => unknown) | undefined;
  /**
   * What happens to the fields of an item that the schema of the stream or the log strips, such as those of a newer
   * producer. There is no default, because one choice can lose data and the other can leak it.
   *
   * `"drop"` stores what the schemas return. Choose it if they omit a field on purpose, or if you do not trust the
   * producers, and deploy the recorder before a feed gets a new field.
   *
   * `"keep"` stores the fields as they were sent, at any depth. No schema has checked them, so a later schema must accept
   * them in that form. An item is still stored without them if the log would reject the event with them or read it
   * differently, or if they are in a list in which a schema changes values, because the schema may have sorted it. The
   * first such item is logged as a warning. If a schema changes the length of a list, the fields that it strips inside
   * that list are neither noticed nor kept.
   *
   * A default, a changed value and a conversion by `previous` strip nothing. A schema that renames a field seems to
   * strip the old name, so list that name in `convertedFields` of the log.
   *
   * `"keep"` costs next to nothing if the log stores an item as it was sent. If a schema adds or changes a value, or the
   * log has another codec, the recorder decodes each item a second time, which can more than double its work.
   */
  readonly unknownFields: "keep" | "drop";
  /**
   * Permits recording a stream with `allow.consume`, or of a zone, into a log that every peer can read. Without it, such
   * a recorder appends nothing, and the node has a problem. Default: false.
   */
  readonly public?: boolean | undefined;
  /** Begins the graceful `close()` of the recorder when it aborts. */
  readonly signal?: AbortSignal | undefined;
}

/** @throws `TypeError` unless the option `unknownFields` of `record()` is valid. */
export function checkUnknownFields(value: unknown): void {
  if (value === "keep" || value === "drop") return;
  const given = typeof value === "string" ? `, not "${value}"` : "";
  throw new TypeError(
    `record() needs the option unknownFields: "keep" or "drop"${given}. "keep" stores the fields of an item that the schemas of this node lack, such as those of a newer producer. "drop" leaves them out, such as a secret that a schema omits`,
  );
}

/** Records a stream into an event log. Created by {@link Streams.record}. */
export interface Recorder extends AsyncDisposable {
  /**
   * Appends the items that have arrived, for at most 25 seconds, and stops. `node.close()` calls
   * this method for you. It is safe to call more than once.
   */
  close(): Promise<void>;
}

/** What an event log needs to record a stream. */
export interface Recording<Item> extends Pick<RecordOptions, "onGap" | "unknownFields" | "signal"> {
  readonly consumer: Consumer<Item>;
  /** True if the recorder has no option `peers`. */
  readonly recordsAll: boolean;
  /** True if the items must not get into a log that every peer can read. */
  readonly isRestricted: boolean;
  /** Reads the consumer until it is closed. */
  deliveries(): AsyncIterable<RunDelivery<Item>>;
  /** Returns a received item as the codec encodes it, even if it has arrived packed. */
  unpack(encoded: Uint8Array): Uint8Array;
  /** Decodes the result of {@link unpack}, in the present version of the stream but without its schema. */
  decodeWithoutSchema(encoded: Uint8Array, version: number): unknown;
  /** Says that the log has appended or skipped all items of a run before a number. */
  confirm(producer: PeerId, incarnation: string, sequence: number): void;
  /** Returns the position of this node's own producer of the stream, if it has one. */
  ownPosition(): ProducerPosition | undefined;
}

/** An event log, as `node.open` returns it. This package cannot import its type. */
export interface RecordingLog<Item> {
  readonly name: string;
  /** The log must accept the items of the stream. */
  readonly append: (event: Item) => Promise<{ readonly offset: number }>;
  /** @internal */
  readonly "~record": (recording: Recording<Item>) => Recorder;
}
