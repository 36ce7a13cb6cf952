import { defineMessage } from "@mosaik/primitives";
import { itemBytesMax, NamedKeepers, versionsMax } from "@mosaik/streams/advanced";
import { defineProtocol, type Link } from "@mosaik/transport";
import * as v from "valibot";

const count = (min: number) =>
  v.pipe(v.number(), v.safeInteger(), v.minValue(min), v.maxValue(Number.MAX_SAFE_INTEGER));
const time = v.pipe(v.number(), v.finite(), v.minValue(0), v.maxValue(Number.MAX_SAFE_INTEGER));
const bytes = (min: number, max: number) =>
  v.pipe(
    v.custom<Uint8Array>((input) => input instanceof Uint8Array, "not bytes"),
    v.minLength(min),
    v.maxLength(max),
  );
const producer = bytes(32, 32);
const incarnation = bytes(8, 8);
const version = v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(0xffff));
/** A reader's signed catalog entry. */
const entry = bytes(1, 32 * 1024);

/** Reader to server: the given number of bytes was taken from the window. */
const Credit = v.object({ kind: v.literal("credit"), bytes: count(1) });

/** Reader to history, the first message: the stream that it reads. */
const OpenReplay = v.object({
  kind: v.literal("open"),
  stream: bytes(32, 32),
  codec: v.pipe(v.string(), v.minLength(1), v.maxLength(64)),
  version,
  /** Further versions that the reader reads. */
  alsoReads: v.optional(v.pipe(v.array(version), v.maxLength(versionsMax))),
  /** Bytes that may be in flight or wait at the reader. */
  window: v.pipe(v.number(), v.integer(), v.minValue(1_024), v.maxValue(1024 * 1024 * 1024)),
  entry,
});

/** Reader to history: list what is retained. `since`: also find the first item of that age or newer. */
const List = v.object({ kind: v.literal("list"), since: v.optional(time) });

/** Reader to history: send the items of a producer's run in order, up to `to` (exclusive). */
const Fetch = v.object({
  kind: v.literal("fetch"),
  producer,
  incarnation,
  from: count(0),
  to: count(0),
});

/** Reader to producer: send the initial state. */
const FetchInitialState = v.object({ kind: v.literal("fetch-initial-state") });

const RetainedRun = v.object({
  producer,
  incarnation,
  first: count(0),
  end: count(0),
  since: v.optional(count(0)),
  older: v.optional(count(0)),
});

/** Largest number of producer runs in one `holdings` message. */
export const runsPerMessage = 128;

/**
 * History to reader, in reply to `list`: the retained items of each run. A run that ends at 0 means
 * that the history is subscribed to its producer and will add nothing from earlier runs. `more`
 * means that another message follows. `keepers` lists the keepers that the history knows, including
 * itself if it has a disk.
 */
const Holdings = v.object({
  kind: v.literal("holdings"),
  runs: v.pipe(v.array(RetainedRun), v.maxLength(runsPerMessage)),
  keepers: v.optional(NamedKeepers),
  more: v.boolean(),
});

/** History to reader: this number of data frames follows. `at`: when the items were first retained. */
const Block = v.object({
  kind: v.literal("block"),
  items: count(1),
  at: time,
  /** Version of the items, if it is not the one in `version` of `open`. */
  version: v.optional(version),
});

/** History to reader, the last message in reply to `fetch`: no item before `to` is retained. */
const Gap = v.object({ kind: v.literal("gap"), to: count(1) });

/** History to reader: the reply is complete. */
const End = v.object({ kind: v.literal("end") });

/** Producer to reader: blocks follow that replace all its items before `sequence`. */
const InitialState = v.object({
  kind: v.literal("initial-state"),
  incarnation,
  sequence: count(0),
});

/** Largest number of producers in one `group` message. */
export const offsetsPerMessage = 256;

const offsets = v.pipe(
  v.array(v.object({ producer, incarnation, sequence: count(0) })),
  v.maxLength(offsetsPerMessage),
);

/** Keeper to keeper: send a `group` for each consumer group, then `end`, and another `group` whenever one advances. */
const FollowGroups = v.object({ kind: v.literal("follow-groups") });

/** Keeper to keeper: a consumer group has finished all items before these offsets. */
const Group = v.object({
  kind: v.literal("group"),
  name: v.pipe(v.string(), v.minLength(1), v.maxLength(128)),
  /** When the group last had members, in wall-clock milliseconds. */
  usedAtMs: time,
  offsets,
});

const HistoryMessage = v.variant("kind", [
  FollowGroups,
  Group,
  OpenReplay,
  List,
  Fetch,
  FetchInitialState,
  Credit,
  Holdings,
  Block,
  Gap,
  End,
  InitialState,
]);

/** A message between a reader and a history. Items travel as data frames. */
export type HistoryMessage = v.InferOutput<typeof HistoryMessage>;
/** The first message of a reader of history. */
export type OpenReplay = v.InferOutput<typeof OpenReplay>;

/** The protocol between a reader and a node that retains a stream. The reader opens the link. */
export const HistoryProtocol = defineProtocol("history", {
  version: 1,
  message: defineMessage<HistoryMessage>("mosaik/history", {
    bytesMax: 36 * 1024,
    schema: HistoryMessage,
  }),
  dataBytesMax: itemBytesMax,
  reasons: { "not-found": 200, "not-allowed": 201, "no-capacity": 202 },
});

/** A link of the history protocol. */
export type HistoryLink = Link<HistoryMessage, (typeof HistoryProtocol)["reasons"]>;
