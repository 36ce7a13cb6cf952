import { fail, ok, type Result, type Span } from "@mosaik/primitives";
import { checkOptions, type Layout, layout } from "@mosaik/primitives/internal";
import type { KeyspaceClient } from "../client/client.ts";
import { checkCollectionName } from "../client/definition.ts";
import { thrownMessage } from "../client/thrown-message.ts";
import { collectionNameMax } from "../config.ts";
import { areValidBounds, type Bounds, boundsLayout } from "../engine/bounds.ts";
import { type Call, type CollectionRef, call } from "../engine/operation.ts";
import { checkSpace, defaultSpace } from "../engine/spaces/names.ts";
import type { Key } from "../engine/table.ts";
import { encodedText } from "../items/fields.ts";
import { itemLimits } from "../items/limits.ts";
import { withSpanContext } from "../items/span-context.ts";
import type { JobOptions, JobOrId } from "../jobs/queue/job.ts";
import {
  decodeJobId,
  encodeJobId,
  idOfJob,
  jobOptions,
  queueFormats,
} from "../jobs/queue/job-format.ts";
import { type SentSignal, signalFields } from "../jobs/queue/operations/records/fields.ts";
import {
  addManyJobs,
  type NewJob,
  newJobLayout,
} from "../jobs/queue/operations/transitions/adding.ts";
import { jobIdAttribute } from "../jobs/spans.ts";
import { encodeSignal, type SignalDefinition } from "../jobs/workflow/define-signal.ts";
import { signalJob } from "../jobs/workflow/operations/step-operations.ts";
import { logFormats } from "../replay/event-log/define-event-log.ts";
import type { EventOptions } from "../replay/event-log/event-api.ts";
import { eventOptions } from "../replay/event-log/event-format.ts";
import {
  appendEvents,
  type NewEvent,
  newEventLayout,
} from "../replay/event-log/operations/log-operations.ts";

/** A job, an event or a signal, with everything that is needed to add it. Its first fields are those of its target's definition. */
export type OutboxEntry = {
  readonly name: string;
  readonly codec: string;
  readonly space: string;
  readonly bounds?: Bounds | undefined;
} & (
  | { readonly kind: "queue"; readonly job: NewJob }
  | { readonly kind: "event-log"; readonly event: NewEvent }
  | { readonly kind: "signal"; readonly sent: { readonly id: Key } & SentSignal }
);

/** An entry that is ready to be stored. */
export interface PreparedEntry {
  readonly bytes: Uint8Array;
  /** Entries with the same target and key must be added in order. The key of a signal is the id of its job. */
  readonly key: string | undefined;
  /** The id of the job that the entry adds, if it is a job. */
  readonly id?: string;
  /** The name of the signal, if it is a signal. */
  readonly signal?: string;
  /** The span whose context the entry carries. The caller must end it. */
  readonly span: Span | undefined;
}

/** The first byte of an entry. Entries outlive a deploy, so a change of their layout after a release must raise it. */
const formatVersion = 1;

const target = {
  name: layout.text(collectionNameMax),
  codec: layout.text(),
  space: layout.text(),
  bounds: layout.optional(boundsLayout),
};

// An entry cannot name an arbitrary operation. Whoever can write to the outbox table can therefore only add jobs and
// events, send signals, and raise the bounds of a target.
const entryLayout: Layout<readonly [version: number, OutboxEntry]> = layout.tuple(
  layout.uint(),
  layout.variant("kind", {
    queue: { ...target, job: newJobLayout },
    "event-log": { ...target, event: newEventLayout },
    signal: {
      ...target,
      sent: layout.struct({ id: encodedText(itemLimits.idLength), ...signalFields }),
    },
  }),
);

/** Checks and encodes a job as `queue.add` does, and throws the same errors. */
export function prepareJob(
  { context }: KeyspaceClient,
  queue: CollectionRef,
  value: unknown,
  options: JobOptions | undefined,
): PreparedEntry & { readonly id: string } {
  const format = queueFormats.get(queue);
  if (format === undefined)
    throw new TypeError("the queue of add() must be a definition made by defineQueue()");
  checkOptions("add()", options, jobOptions);
  // Even a generated id gets a duplicate window, by which `follow` and `signal` tell an ended job from one that is to come.
  const job = { ...format.newJob(value, options, context), opensWindow: true };
  const id = decodeJobId(job.id);
  const span = context.tracer?.start(format.spans.addInTransaction);
  span?.set(jobIdAttribute, id);
  const { name, codec, space = defaultSpace, bounds } = queue;
  const bytes = encodeEntry({
    kind: "queue",
    name,
    codec,
    space,
    bounds,
    job: withSpanContext(job, span),
  });
  // Replacements of one job are ordered by its id, because otherwise an older value could replace a newer value.
  return { id, bytes, key: options?.key ?? (job.replace ? id : undefined), span };
}

/** Checks and encodes an event as `log.append` does, and throws the same errors. */
export function prepareEvent(
  { context }: KeyspaceClient,
  log: CollectionRef,
  input: unknown,
  options: EventOptions | undefined,
): PreparedEntry {
  const format = logFormats.get(log);
  if (format === undefined)
    throw new TypeError("the log of append() must be a definition made by defineEventLog()");
  checkOptions("append()", options, eventOptions);
  const event = format.newEvent(input, options);
  const span = context.tracer?.start(format.transactionSpan);
  const { name, codec, space = defaultSpace, bounds } = log;
  const bytes = encodeEntry({
    kind: "event-log",
    name,
    codec,
    space,
    bounds,
    event: withSpanContext(event, span),
  });
  return { bytes, key: options?.key, span };
}

/** Checks and encodes a signal as `queue.signal` does, and throws the same errors. */
export function prepareSignal<Value, Input>(
  queue: CollectionRef,
  job: JobOrId,
  signal: SignalDefinition<Value, Input>,
  value: unknown,
  options: { readonly id?: string | undefined } | undefined,
): PreparedEntry {
  const id = idOfJob(job);
  if (!queueFormats.has(queue))
    throw new TypeError("the queue of signal() must be a definition made by defineQueue()");
  checkOptions("signal()", options, { id: true });
  const { name, codec, space = defaultSpace, bounds } = queue;
  const sent = {
    id: encodeJobId(id),
    ...encodeSignal("signal()", name, id, signal, value, options),
  };
  const bytes = encodeEntry({ kind: "signal", name, codec, space, bounds, sent });
  return { bytes, key: id, signal: sent.signal, span: undefined };
}

/** The queue or log to which an entry is delivered. */
export function targetOfEntry({ kind, name, codec, space, bounds }: OutboxEntry): CollectionRef {
  return { name, kind: kind === "signal" ? "queue" : kind, codec, space, bounds };
}

function encodeEntry(entry: OutboxEntry): Uint8Array {
  return layout.encode(entryLayout, [formatVersion, entry]);
}

/**
 * Decodes an entry, or says why the bytes are not an entry.
 *
 * @param ageMs - how long ago the entry was prepared. That much of a job's delay has passed.
 */
export function decodeOutboxEntry(bytes: Uint8Array, ageMs: number): Result<OutboxEntry, string> {
  const [version = 0] = bytes;
  if (version < 1 || version > formatVersion)
    return fail("the payload was not written by mosaik, or by a newer release than the relay's");
  let entry: OutboxEntry;
  try {
    [, entry] = layout.decode(entryLayout, bytes);
    checkCollectionName(entry.name);
    checkSpace(entry.space);
  } catch (error) {
    return fail(`the payload is not a job, an event or a signal: ${thrownMessage(error)}`);
  }
  if (!areValidBounds(targetOfEntry(entry).kind, entry.bounds ?? {}))
    return fail("the payload has settings that its queue or log cannot have");
  if (entry.kind !== "queue" || entry.job.delayMs === undefined) return ok(entry);
  return ok({ ...entry, job: { ...entry.job, delayMs: Math.max(0, entry.job.delayMs - ageMs) } });
}

/** The calls that add up to 256 entries, in their order within each kind and target. */
export function callsOfEntries(entries: readonly OutboxEntry[]): Call[] {
  const groups = Map.groupBy(entries, ({ kind, name, codec }) =>
    JSON.stringify([kind, name, codec]),
  );
  return [...groups.values()].flatMap((group): Call[] => {
    const [first] = group as [OutboxEntry]; // no group is empty
    const target = targetOfEntry(first);
    if (first.kind === "signal")
      return group.flatMap((entry) =>
        "sent" in entry ? [call(target, signalJob, entry.sent)] : [],
      );
    if (first.kind === "queue") {
      const jobs = group.flatMap((entry) => ("job" in entry ? [entry.job] : []));
      return [call(target, addManyJobs, jobs)];
    }
    const events = group.flatMap((entry) => ("event" in entry ? [entry.event] : []));
    return [call(target, appendEvents, events)];
  });
}
