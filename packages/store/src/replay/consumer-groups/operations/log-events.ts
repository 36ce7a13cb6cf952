import { invariant } from "@mosaik/primitives/internal";
import type { ReadonlyTable } from "../../../engine/table.ts";
import type { EventFacts } from "../../../jobs/queue/operations/records/feed-record.ts";
import {
  type Block,
  decodeBlock,
  type StoredEvent,
  withId,
} from "../../event-log/operations/blocks.ts";
import { logLimits } from "../../event-log/operations/limits.ts";
import { findBlock } from "../../event-log/operations/log-layout.ts";

/** An event, with what its run or its job has to know about it. */
export interface FoundEvent {
  readonly offset: number;
  readonly event: StoredEvent;
  readonly facts: EventFacts;
}

/** The events of a log, as one write reads them by their offsets. */
export class LogEvents {
  /** The size of the blocks that it has decoded. */
  readBytes = 0;
  readonly #log: ReadonlyTable;
  /** The blocks that were read last, newest first. The cursors of several keys often go through the same blocks. */
  readonly #blocks: Block[] = [];

  constructor(log: ReadonlyTable) {
    this.#log = log;
  }

  /** The event at an offset that the log has. */
  at(offset: number): FoundEvent {
    const block = this.#blockOf(offset);
    const stored = block.events[offset - block.firstOffset];
    invariant(stored !== undefined, "a log keeps all events that are in flight or in a cursor");
    const event = withId(stored);
    const bytes = event.value.length + logLimits.overheadBytes;
    return { offset, event, facts: { atMs: block.atMs, bytes, id: event.id, key: event.key } };
  }

  #blockOf(offset: number): Block {
    for (const block of this.#blocks) {
      if (offset >= block.firstOffset && offset < block.firstOffset + block.events.length)
        return block;
    }
    const { value } = findBlock(this.#log, offset);
    this.readBytes += value.length;
    const block = decodeBlock(value);
    if (this.#blocks.unshift(block) > logLimits.cachedBlocks) this.#blocks.pop();
    return block;
  }
}
