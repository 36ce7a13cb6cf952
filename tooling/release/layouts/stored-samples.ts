// What the hand-written encoders of stored formats give for fixed samples. All numbers of a sample differ, so that two
// fields cannot swap unnoticed. Never change a sample: its line would change.
import { outboxSql } from "../../../packages/adapters/src/postgres/table.ts";
import { joinSnapshots } from "../../../packages/cli/src/commands/data/backup-file.ts";
import { issueTicket } from "../../../packages/discovery/src/tickets/issue-ticket.ts";
import { encodeCall } from "../../../packages/groups/src/machine/named-call.ts";
import { encodeState } from "../../../packages/groups/src/machine/plain-state/encode.ts";
import { formatMark } from "../../../packages/groups/src/machine/plain-state/format.ts";
import { encodeStart } from "../../../packages/groups/src/machine/versioned-command.ts";
import { encodeCommandFrames } from "../../../packages/groups/src/peers/frames.ts";
import { ownRecords } from "../../../packages/groups/src/replica/replica.ts";
import { encodeResultsNote } from "../../../packages/groups/src/replica/results-note.ts";
import { encodeRecord } from "../../../packages/groups/src/replica/stored-state.ts";
import { encodeHead, framed } from "../../../packages/groups/src/snapshots/snapshot-file.ts";
import { firstChain, sealMark, sealRecord } from "../../../packages/groups/src/storage/records.ts";
import { encodeTraceContext } from "../../../packages/mosaik/src/opentelemetry/trace-context.ts";
import { cborCodec, jsonCodec, superjsonCodec } from "../../../packages/primitives/src/index.ts";
import { layout, sha256 } from "../../../packages/primitives/src/internal.ts";
import { boundsLayout } from "../../../packages/store/src/engine/bounds.ts";
import { EntryBlock } from "../../../packages/store/src/engine/disk/block.ts";
import { encodeKey } from "../../../packages/store/src/engine/encoding/key-format.ts";
import * as values from "../../../packages/store/src/engine/encoding/value-format.ts";
import { joinParts } from "../../../packages/store/src/engine/frames.ts";
import { definedCollectionLayout } from "../../../packages/store/src/engine/operation.ts";
import { writeChunks } from "../../../packages/store/src/engine/snapshot.ts";
import { counterKey } from "../../../packages/store/src/engine/table.ts";
import { idempotencyKeyOf } from "../../../packages/store/src/jobs/idempotency-key.ts";
import { feedLayout } from "../../../packages/store/src/jobs/queue/operations/records/feed-record.ts";
import { cursorRecordLayout } from "../../../packages/store/src/replay/consumer-groups/operations/key-cursors.ts";
import { formatInvite } from "../../../packages/transport/src/invite.ts";
import type { Shape } from "./lines.ts";
import { bytes, collection, entries, hex, meta, session } from "./sample-values.ts";
import { binding, type Sources } from "./sources.ts";

const entry = { value: bytes, version: 1, expiresAt: 2 };
const richValue = {
  at: new Date(1),
  big: 2n,
  map: new Map([["a", 3]]),
  set: new Set([-4.5]),
  bytes,
};

/** The samples by name. A name ends in the version that the format's marker has, or in 1 if it has no marker. */
export async function storedSamples(sources: Sources): Promise<[string, Shape][]> {
  const get = <Value>(file: string, name: string): Value => binding(sources, file, name);
  const versionIn = (file: string, name: string): string | undefined =>
    /\d+(?=\s*$)/.exec(String(get(file, name)))?.[0];
  const journal = versionIn("groups/src/storage/records.ts", "logFormat");
  const snapshot = versionIn("groups/src/snapshots/snapshot-file.ts", "format");
  const state = versionIn("groups/src/replica/replica.ts", "format");
  const engine = versionIn("store/src/engine/disk/disk-engine.ts", "format");
  const backup = versionIn("cli/src/commands/data/backup-file.ts", "mark");
  const outbox = versionIn("store/src/outbox/entries.ts", "formatVersion");

  const chain = firstChain("group", sha256);
  const change = { commit: 1, truncateFrom: 2, entries };
  const head = { group: "g", machine: "m", signature: "s", position: 1, term: 2 };
  const frame = { session, sequence: 3, settled: 2, sentAfterPosition: 1, commands: [bytes] };
  const answers = [{ sequence: 3, position: 4, outcomes: [bytes] }];
  const sessionRecords = get<(sessions: unknown) => Iterable<Uint8Array>>(
    "groups/src/replica/sessions.ts",
    "written",
  )([[session, { last: 1, usedAt: 2, answers }]]);
  const replicated = {
    position: 1,
    hash: { words: [2, 3] },
    sessions: { capture: () => ({ size: 4, horizon: 5, records: [] }) },
  } as never; // it has only what `ownRecords` reads
  const keys = ["text\0é", -1.5, 2n, true, ["a", 3]] as const;
  const sqlite = sources.code.get("store/src/engine/disk/node/sqlite-writer.ts") ?? "";

  const samples = {
    [`journal record version ${journal}`]: hex(sealRecord(change, 3, chain, sha256).record),
    [`journal mark version ${journal}`]: hex(sealMark({ sequence: 1, chain }, sha256)),
    "journal command version 1": hex(
      ...encodeCommandFrames([frame, { ...frame, isSentOnce: true }]),
    ),
    "named command version 1": hex(encodeCall(Buffer.from("name"), bytes)),
    "trace context version 1": hex(
      encodeTraceContext({ traceId: "01".repeat(16), spanId: "02".repeat(8), traceFlags: 3 }),
    ),
    "start of a machine version 1": hex(encodeStart(2)),
    [`snapshot head version ${snapshot}`]: hex(framed(encodeHead(head))),
    [`group state version ${state}`]: hex(...ownRecords(replicated), ...sessionRecords),
    "results note version 1": hex(encodeResultsNote({ position: 1, term: 2, hash: 3 })),
    "checkpoint version 1": hex(encodeRecord({ meta } as never, [bytes], sha256)), // its head is in the report as a type
    [`plain state version ${formatMark.at(-1)}`]: hex(
      ...encodeState({ ...richValue, list: [null, undefined, true, false, Number.NaN, "é\ud800"] }),
    ),
    [`engine block version ${engine}`]: hex(sampleBlock()),
    [`engine table version ${engine}`]: (sqlite.match(/CREATE [^;]+;/g) ?? []).join(" "),
    "store snapshot version 1": hex(...writeChunks([], [["key", entry]])),
    "store parts version 1": hex(joinParts([bytes, bytes])),
    "store key version 1": hex(...keys.map((key) => Buffer.from(encodeKey(key), "latin1"))),
    "store counter key version 1": hex(Buffer.from(counterKey(258), "latin1")),
    "store value version 1": hex(
      values.encodeValue(superjsonCodec, richValue),
      values.encodeValue(cborCodec, { bytes, list: [1, "a"] }),
      values.encodeValue(jsonCodec, ["a"]),
      values.encodeNumberValue(1.5),
      values.encodeNothing(),
      values.encodeUnstored("why"),
    ),
    "priority queue item version 1": sampleItem(
      get("store/src/collections/priority-queue/operations.ts", "store"),
    ),
    "bounds version 1": hex(layout.encode(boundsLayout, { "limit.entries": 1 })),
    "defined collection version 1": hex(layout.encode(definedCollectionLayout, collection)),
    "events in flight version 1": sampleEventsInFlight(sources),
    "cursor with pages version 1": sampleCursor(),
    "job fingerprint version 1": String(
      get<(value: Uint8Array) => number>("store/src/items/fingerprints.ts", "hashBytes")(chain),
    ),
    "idempotency key version 1": idempotencyKeyOf(["queue", 1]),
    [`backup version ${backup}`]: await sampleBackup(),
    [`outbox entry version ${outbox}`]: "the version, and then the layout",
    "outbox table version 1": (outboxSql().match(/CREATE TABLE[\s\S]+?\);/g) ?? [])
      .join(" ")
      .replace(/--.*/g, "")
      .replace(/\s+/g, " "),
    "invite version 1": formatInvite({ network: "shop", seeds: ["/ip4/192.0.2.1/tcp/4001"] }),
    "ticket version 1": await ticketFields(chain),
  };
  return Object.entries(samples).map(([name, text]) => [`stored ${name}`, { text }]);
}

function sampleBlock(): Uint8Array {
  const buffers = { take: (length: number) => new Uint8Array(length), give: () => {} };
  const block = new EntryBlock(3, "a", "z", buffers);
  block.insert(block.recordsEnd, "inline", entry, bytes);
  block.insert(
    block.recordsEnd,
    "large",
    { ...entry, value: new Uint8Array(8).fill(7) },
    { id: 4, checksum: 5, bytes: 6 },
  );
  return block.seal(0, ({ length }) => length);
}

function sampleItem(store: (table: unknown, ...item: unknown[]) => void): string {
  const written: Uint8Array[] = [];
  const put = (key: string, value: Uint8Array) => written.push(Buffer.from(key, "latin1"), value);
  store({ get: () => undefined, put }, "key", 1.5, bytes, 0);
  return hex(...written);
}

function sampleEventsInFlight({ definitions }: Sources): string {
  const fields = definitions.get(feedLayout)?.args[0] as { inFlight: layout.Layout<unknown> };
  const event = { offset: 1, token: 9, worker: 2, keyHash: 3, bytes: 4, batch: 5, isAwaited: true };
  return hex(layout.encode(fields.inFlight, [event]));
}

function sampleCursor(): string {
  const head = [
    { from: 9, to: 10 },
    { from: 15, to: 21 },
  ];
  const paged = { count: 300, pages: 4, head, tail: [{ from: 700, to: 702 }] };
  const cursor = { offsets: [1], overflow: null, readyOrder: 3, gap: null, paged };
  return hex(layout.encode(cursorRecordLayout, cursor));
}

async function sampleBackup(): Promise<string> {
  const pieces: Uint8Array[] = [];
  for await (const piece of joinSnapshots([part(1), part(2)])) pieces.push(piece);
  return hex(...pieces);
}

async function* part(length: number): AsyncGenerator<Uint8Array, void> {
  yield bytes.subarray(0, length);
}

/** A ticket has a time and a random id, so only the names of its fields are fixed. */
async function ticketFields(secretKey: Uint8Array): Promise<string> {
  const { ticket } = await issueTicket({
    secretKey,
    peer: "any",
    network: "shop",
    grants: ["add:queue:emails"],
    limits: { maxLeaseMs: 60_000 },
  });
  const namesIn = (part: string): string[] =>
    Object.keys(JSON.parse(Buffer.from(part, "base64url").toString())).sort();
  return ticket.split(".").slice(0, 2).map(namesIn).join(" ");
}
