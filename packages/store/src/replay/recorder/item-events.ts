import { digest, type Logger } from "@mosaik/primitives";
import { detached } from "@mosaik/primitives/internal";
import type { StreamDefinition } from "@mosaik/streams";
import type { RunDelivery } from "@mosaik/streams/internal";
import { itemLimits } from "../../items/limits.ts";
import type { EventFormat } from "../event-log/event-format.ts";
import type { ItemEvent } from "../event-log/operations/record-operations.ts";
import type { RecorderNames } from "./round-writer.ts";
import type { StrippedFields } from "./stripped-fields.ts";

/** Turns the items of a stream into the events of a log. */
export class ItemEvents<Item> {
  readonly #stream: StreamDefinition<Item, never>;
  readonly #format: EventFormat<unknown>;
  readonly #stripped: StrippedFields<Item>;
  readonly #names: RecorderNames;
  readonly #log: Logger;
  #hasRefused = false;

  constructor(
    stream: StreamDefinition<Item, never>,
    format: EventFormat<unknown>,
    stripped: StrippedFields<Item>,
    names: RecorderNames,
    log: Logger,
  ) {
    this.#stream = stream;
    this.#format = format;
    this.#stripped = stripped;
    this.#names = names;
    this.#log = log;
  }

  /** Returns `undefined` for an item that the log does not accept. */
  eventOf(delivery: RunDelivery<Item> & { readonly kind: "item" }): ItemEvent | undefined {
    try {
      const { item } = delivery;
      const event = this.#format.newEvent(item, { key: this.#keyOf(item) });
      const value = this.#stripped.valueToStore(delivery, event.value);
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
