import { digest, type Logger } from "@mosaik/primitives";
import { detached } from "@mosaik/primitives/internal";
import type { StreamDefinition } from "@mosaik/streams";
import type { Recording, RunDelivery } from "@mosaik/streams/internal";
import { itemLimits } from "../../items/limits.ts";
import type { EventFormat } from "../event-log/event-format.ts";
import type { ItemEvent } from "../event-log/operations/record-operations.ts";
import type { RecorderNames } from "./round-writer.ts";
import { StrippedFields } from "./stripped-fields.ts";

/** Turns the items of a stream into the events of a log. */
export class ItemEvents<Item> {
  readonly #stream: StreamDefinition<Item, never>;
  readonly #format: EventFormat<unknown>;
  /** Only a recorder that keeps unknown fields has one. */
  readonly #stripped: StrippedFields<Item> | undefined;
  readonly #names: RecorderNames;
  readonly #log: Logger;
  #hasRefused = false;

  constructor(
    recording: Recording<Item>,
    format: EventFormat<unknown>,
    names: RecorderNames,
    log: Logger,
  ) {
    this.#stream = recording.consumer.definition;
    this.#format = format;
    if (recording.unknownFields === "keep")
      this.#stripped = new StrippedFields(recording, format, names, log);
    this.#names = names;
    this.#log = log;
  }

  /** Returns `undefined` for an item that the log does not accept. */
  eventOf(delivery: RunDelivery<Item> & { readonly kind: "item" }): ItemEvent | undefined {
    try {
      const { item } = delivery;
      const event = this.#format.newEvent(item, { key: this.#keyOf(item) });
      const value = this.#stripped?.valueToStore(delivery, event.value) ?? event.value;
      return value === event.value ? event : { ...event, value };
    } catch (error) {
      const message = "an item cannot be recorded; such items are reported as gaps";
      if (!this.#hasRefused) this.#log.error(message, { ...this.#names, error });
      this.#hasRefused = true;
      return undefined;
    }
  }

  #keyOf(item: Item): string | undefined {
    const { partitionBy } = this.#stream;
    if (partitionBy === undefined) return undefined;
    const key = String(detached(() => partitionBy(item)));
    return key.length > 0 && key.length <= itemLimits.keyLength ? key : digest("mosaik/key", key);
  }
}
