import { type Layout, layout } from "@mosaik/primitives/internal";
import { collectionLayout, type EngineRef, keyLayout } from "../../../../engine/operation.ts";
import type { Key } from "../../../../engine/table.ts";
import { counterLayout } from "../../../../items/fields.ts";

/** What the queue of a consumer group knows about its log. */
export interface FeedRecord {
  readonly log: EngineRef;
  /** The offset of the next event that the group takes. */
  cursor: number;
  /** The number of events that the retention has removed before the group could handle them. */
  missed: number;
  /**
   * The bytes that are charged for unfinished events. Jobs with `isSaved` count as `savedBytes`. All other jobs and the
   * in-flight events count as `heldBytes`.
   */
  heldBytes: number;
  savedBytes: number;
  /** The number of gaps that wait for their keys. Those that begin before `closedBefore` must not be extended. */
  waitingGaps: number;
  closedBefore: number;
  /** In the order of their tokens. */
  inFlight: InFlightEvent[];
  readonly cursors: CursorCounts;
  /** The log's place in the line of cursors that are ready to dispatch. The lowest order goes first. */
  logOrder: number;
  /** It is set while a seek is still removing jobs; see consumer-groups/operations/group-seek.ts. */
  seek: PendingSeek | null;
}

/** What a group knows about the events that wait for their keys; see consumer-groups/operations/key-cursors.ts. */
export interface CursorCounts {
  /** The number of those events. */
  events: number;
  /** The number of all cursors, of the cursors with an overflow range, and of the cursors that are ready. */
  keys: number;
  overflows: number;
  ready: number;
}

/** The jobs and the waiting events that a seek of a group has yet to remove. */
interface PendingSeek {
  /** The jobs from this offset on go, because the group will take their events from the log again. */
  readonly fromOffset: number;
  /** Whether all other unfinished jobs go too, because the group has skipped forward. */
  readonly skips: boolean;
  /** The key at which the search for cursors goes on; `null` once it is done. */
  readonly nextKey: Key | null;
  /** The id at which the search for jobs goes on. */
  readonly next: Key;
}

/** The first run of an event, for which no job is stored; see consumer-groups/operations/feed.ts. */
export interface InFlightEvent {
  readonly offset: number;
  readonly token: number;
  readonly worker: number;
  /** 0 if the event has no key. */
  readonly keyHash: number;
  /** The bytes that are charged for the event until it is finished. */
  readonly bytes: number;
  /** The first token of the batch in which it was dispatched; 0 if it was dispatched alone. */
  readonly batch: number;
  /** Whether the cursor of its key becomes ready when it completes. */
  isAwaited: boolean;
}

/** What the job of an event knows about that event, apart from its offset, which is its id. */
export interface EventFacts {
  readonly atMs: number;
  /** The bytes that are charged for the event until it is finished. */
  readonly bytes: number;
  readonly id?: Key | undefined;
  readonly key?: Key | undefined;
  /**
   * If it is set, the job stands for the missed events from its id up to this offset, which is excluded. With a `key`, it
   * stands only for the events of that key.
   */
  readonly gapEnd?: number | undefined;
  /** Set while the event runs in a batch of its key: the first of the consecutive tokens of that batch. */
  readonly batch?: number | undefined;
  /** Whether the job was made because the retention came to an event that was waiting for its key. */
  readonly isSaved?: boolean | undefined;
  /** Whether a transaction of its run has committed, so that the job completes however the run ends. */
  readonly isAcknowledged?: boolean | undefined;
}

/** The layout of a {@link FeedRecord}. */
export const feedLayout: Layout<FeedRecord> = layout.struct({
  log: collectionLayout,
  cursor: counterLayout,
  missed: counterLayout,
  heldBytes: counterLayout,
  savedBytes: counterLayout,
  waitingGaps: counterLayout,
  closedBefore: counterLayout,
  cursors: layout.struct({
    events: counterLayout,
    keys: counterLayout,
    overflows: counterLayout,
    ready: counterLayout,
  }),
  logOrder: counterLayout,
  seek: layout.nullable(
    layout.struct({
      fromOffset: counterLayout,
      skips: layout.flag,
      nextKey: layout.nullable(keyLayout),
      next: keyLayout,
    }),
  ),
  inFlight: {
    write(writer, inFlight: InFlightEvent[]) {
      writer.u16(inFlight.length);
      for (const { offset, token, worker, keyHash, bytes, batch, isAwaited } of inFlight) {
        writer.position(offset).position(token).position(worker).u32(keyHash).u16(bytes);
        // Every write stores all in-flight events, so the place in the batch and the flag share two bytes.
        const place = batch === 0 ? 0 : token - batch + 1;
        writer.u16(2 * place + Number(isAwaited));
      }
    },
    read: (reader) =>
      Array.from({ length: reader.u16() }, () => {
        const offset = reader.position();
        const token = reader.position();
        const worker = reader.position();
        const keyHash = reader.u32();
        const bytes = reader.u16();
        const bits = reader.u16();
        const place = bits >> 1;
        const batch = place === 0 ? 0 : token - place + 1;
        return { offset, token, worker, keyHash, bytes, batch, isAwaited: bits % 2 === 1 };
      }),
  },
});

/** The layout of {@link EventFacts}. */
export const eventFactsLayout: Layout<EventFacts> = layout.struct({
  atMs: layout.uint64,
  bytes: counterLayout,
  id: layout.optional(keyLayout),
  key: layout.optional(keyLayout),
  gapEnd: layout.optional(counterLayout),
  batch: layout.optional(counterLayout),
  isSaved: layout.optional(layout.flag),
  isAcknowledged: layout.optional(layout.flag),
});
