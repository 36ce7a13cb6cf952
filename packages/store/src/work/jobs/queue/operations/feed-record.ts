import { type Layout, layout } from "@mosaik/primitives/internal";
import { type CollectionRef, collectionLayout, keyLayout } from "../../../../engine/operation.ts";
import type { Key } from "../../../../engine/table.ts";
import { counterLayout } from "./fields.ts";

/** What the queue of a consumer group knows about its log. */
export interface FeedRecord {
  readonly log: CollectionRef;
  /** The offset of the next event that the group takes. */
  cursor: number;
  /** The number of events that the retention has removed before the cursor came to them. */
  missed: number;
  /** What the loans and the unfinished jobs count together. */
  heldBytes: number;
  /** In the order of their offsets. */
  loans: Loan[];
  /** It is set while a move is still removing jobs; see event-log/operations/group-move.ts. */
  sweep: MoveSweep | null;
}

/** The jobs that a move of a group has yet to remove. */
interface MoveSweep {
  /** The jobs from this offset on go, because the group will take their events from the log again. */
  readonly fromOffset: number;
  /** Whether all other unfinished jobs go too, because the group has skipped forward. */
  readonly skips: boolean;
  /** The id at which the search goes on. */
  readonly next: Key;
}

/** The first run of an event, for which no job is stored; see event-log/operations/feed.ts. */
export interface Loan {
  readonly offset: number;
  readonly token: number;
  readonly worker: number;
  /** 0 if the event has no key. */
  readonly keyHash: number;
  /** What the event counts while the group holds it. */
  readonly bytes: number;
}

/** What the job of an event knows about that event, apart from its offset, which is its id. */
export interface EventFacts {
  readonly atMs: number;
  /** What it counts while the group holds it. */
  readonly bytes: number;
  readonly id?: Key | undefined;
  readonly key?: Key | undefined;
  /** If it is set, the job stands for the missed events from its id up to this offset, which is excluded. */
  readonly gapEnd?: number | undefined;
  /** Whether a transaction of its run has committed, so that the job completes however the run ends. */
  readonly isAcknowledged?: boolean | undefined;
}

/** The layout of a {@link FeedRecord}. */
export const feedLayout: Layout<FeedRecord> = layout.struct({
  log: collectionLayout,
  cursor: counterLayout,
  missed: counterLayout,
  heldBytes: counterLayout,
  sweep: layout.nullable(
    layout.struct({ fromOffset: counterLayout, skips: layout.flag, next: keyLayout }),
  ),
  loans: {
    write(writer, loans: Loan[]) {
      writer.u16(loans.length);
      for (const { offset, token, worker, keyHash, bytes } of loans)
        writer.position(offset).position(token).position(worker).u32(keyHash).u16(bytes);
    },
    read: (reader) =>
      Array.from({ length: reader.u16() }, () => ({
        offset: reader.position(),
        token: reader.position(),
        worker: reader.position(),
        keyHash: reader.u32(),
        bytes: reader.u16(),
      })),
  },
});

/** The layout of {@link EventFacts}. */
export const eventFactsLayout: Layout<EventFacts> = layout.struct({
  atMs: layout.uint64,
  bytes: counterLayout,
  id: layout.optional(keyLayout),
  key: layout.optional(keyLayout),
  gapEnd: layout.optional(counterLayout),
  isAcknowledged: layout.optional(layout.flag),
});

/** Where a reader or a group begins. */
export type Start =
  | { readonly kind: "first" | "latest" }
  | { readonly kind: "offset"; readonly offset: number }
  | { readonly kind: "time"; readonly sinceMs: number }
  /** The first event that was appended after this version of the key space. */
  | { readonly kind: "version"; readonly version: number }
  /** This offset, provided that the events before it are still those that the log had at this version. */
  | { readonly kind: "resume"; readonly offset: number; readonly version: number };

/** The layout of a {@link Start}. */
export const startLayout: Layout<Start> = layout.variant("kind", {
  first: {},
  latest: {},
  offset: { offset: counterLayout },
  time: { sinceMs: counterLayout },
  resume: { offset: counterLayout, version: counterLayout },
  version: { version: counterLayout },
});
