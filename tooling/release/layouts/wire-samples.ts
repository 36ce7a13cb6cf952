// What the hand-written encoders of wire formats give for fixed samples. All numbers of a sample differ, so that two
// fields cannot swap unnoticed. Never change a sample: its line would change.
import { z } from "zod";
import { encodeServerMessage } from "../../../packages/adapters/src/socket.io/wire.ts";
import { encodeEntryIds } from "../../../packages/discovery/src/catalog/entry.ts";
import { encodeNotes } from "../../../packages/discovery/src/catalog/offer-notes.ts";
import { encodeCallFrame } from "../../../packages/functions/src/frames.ts";
import { encodeFrame } from "../../../packages/groups/src/peers/frames.ts";
import { rangeDigest } from "../../../packages/groups/src/raft/log.ts";
import { digest, MosaikError } from "../../../packages/primitives/src/index.ts";
import {
  layout,
  packedFormOf,
  sha256,
  writeBytes,
} from "../../../packages/primitives/src/internal.ts";
import type { Call } from "../../../packages/store/src/engine/operation.ts";
import * as requests from "../../../packages/store/src/engine/requests.ts";
import { withTrace } from "../../../packages/streams/src/items/item-trace.ts";
import { encodeAnnouncement } from "../../../packages/streams/src/presence/entry-table.ts";
import { writeMessageFrame } from "../../../packages/streams/src/topics/frames.ts";
import { encodeCoordinate } from "../../../packages/transport/src/connections/coordinates.ts";
import { frame, frameKinds } from "../../../packages/transport/src/framing.ts";
import { encodeClose } from "../../../packages/transport/src/protocol.ts";
import { choice, type Shape } from "./lines.ts";
import { bytes, collection, entries, hex, members, meta, settings } from "./sample-values.ts";
import { binding, type Sources } from "./sources.ts";

/** The fields of all kinds of a format in one object. Each kind takes those that it has. */
type Fields = Readonly<Record<string, unknown>>;

const id = digest("sample");
const ballot = { number: 41, proposer: "proposer" };
const genesis = { instance: "genesis", term: 42, members };

/** Gives each name a number that depends only on its place. Add new names at the end. */
function numbered(names: string): Fields {
  return Object.fromEntries(names.split(" ").map((name, at) => [name, at + 1]));
}

const raftFields: Fields = {
  ...numbered(
    "term lastIndex lastTerm prevIndex prevTerm commit index hintIndex hintTerm round lag founder founders " +
      "latest fromIndex toIndex silentMs observers",
  ),
  instance: "instance",
  leader: "leader",
  founderNames: "names",
  memberKind: "observer",
  step: "accept",
  want: "further",
  providers: ["provider"],
  ranges: [{ index: 43, bytes: 44, digest: id }],
  ballot,
  genesis,
  entries,
  meta,
};

/** The kinds that give a name of `raftFields` another type. */
const raftExceptions: Readonly<Record<string, Fields>> = {
  "vote-reply": { ballot: 45 },
  "bootstrap-reply": { accepted: { ballot: { ...ballot, number: 46 }, genesis } },
};

const raftFlags =
  "pre forced granted answered accepted isSlow unlessSlow founded answer isVolatile mayBootstrap isLed voting isCopy isReplaced";

const groupFields: Fields = {
  ...numbered("id index term position hash chunk chunks firstChunk"),
  instance: "instance",
  to: "member",
  refusal: "overloaded",
  subject: "states",
  wish: "retired",
  ok: true,
  entries: [bytes],
  hashes: sha256(bytes),
  message: { ...raftFields, kind: "snapshot" },
  settings,
};

const callFields: Fields = {
  ...numbered("call slot timeoutMs deadline bytes"),
  code: "code",
  reason: "not-allowed",
  trace: Uint8Array.of(0xb1),
  value: bytes,
};

/** The samples by name. A format with kinds has a line for each kind that its source lists. */
export function wireSamples(sources: Sources): [string, Shape][] {
  const get = <Value>(file: string, name: string): Value => binding(sources, file, name);
  const kinds = (file: string, name: string, sample: (kind: string) => string): Shape => {
    const parts = get<string[]>(file, name).map((kind) => [choice(kind), { text: sample(kind) }]);
    return { text: "kinds", parts: Object.fromEntries(parts) };
  };
  const only = (...pieces: Uint8Array[]): Shape => ({ text: hex(...pieces) });

  const operation = { name: "operation", input: layout.rest, output: layout.rest };
  const call = { collection, operation, input: bytes } as unknown as Call;
  const point = { version: 1, committedAt: 2, readAt: 3 };
  const version = { epoch: 1, sequence: 2 };
  const entry = { id: "01".repeat(12), key: "key", metadata: bytes };
  const target = { namespace: "/", rooms: ["room"], except: ["except"] };
  const catalogEntry = get<(entry: Fields, gone: boolean) => Fields>(
    "discovery/src/catalog/entry.ts",
    "toWire",
  )(
    {
      networkId: id,
      version,
      at: new Date(3),
      addresses: [],
      tags: [],
      tickets: [],
      offers: new Map([["kind", new Set([id])]]),
      more: new Map([["more", { count: 4, revision: 5, changes: "06" }]]),
    },
    false,
  );
  const topicFrame = new Uint8Array(12);
  writeMessageFrame(topicFrame, 0, "a.b", bytes);
  const tuples = [catalogEntry["version"], catalogEntry["offers"], catalogEntry["more"]];

  // The casts to `never` pass an object that has the fields of all kinds.
  const samples: Record<string, Shape> = {
    frame: only(frame(frameKinds.data, bytes), encodeClose(258, "why")),
    coordinate: only(encodeCoordinate({ position: [1, 2], height: 4, adjustment: 5, error: 6 })),
    "catalog entry ids": only(encodeEntryIds([{ peer: id as never, version }])),
    "notes of offers": only(encodeNotes([[id, digest("note").slice(0, 48)]])),
    "catalog entry tuples": {
      text: JSON.stringify(tuples, (_, value) =>
        value instanceof Uint8Array ? hex(value) : value,
      ),
    },
    "raft message": kinds("groups/src/raft/codec.ts", "messageKinds", sampleRaftMessage),
    "raft range digest": { text: rangeDigest(entries, sha256) },
    "group frame": kinds("groups/src/peers/frames.ts", "kinds", (kind) =>
      hex(
        encodeFrame({
          ...groupFields,
          kind,
          bytes: kind === "snapshot-chunk" ? bytes : 9,
        } as never),
      ),
    ),
    "function frame": kinds("functions/src/frames.ts", "kinds", (kind) =>
      hex(encodeCallFrame({ ...callFields, kind } as never)),
    ),
    presence: kinds("streams/src/presence/entry-table.ts", "kinds", (kind) =>
      hex(encodeAnnouncement({ kind, entry } as never)),
    ),
    "stream item": only(withTrace(bytes, undefined), withTrace(bytes, Uint8Array.of(0xb1))),
    "packed value": { text: samplePackedValue() },
    "topic message": only(topicFrame),
    "store request": only(
      requests.encodeWrite([call]),
      requests.encodeRead(call, undefined),
      requests.encodeRead(call, point),
      requests.encodeRead(call, "new-snapshot"),
    ),
    "store outcome": only(
      writeBytes((writer) => requests.beginWriteOutcome(writer, 1)),
      requests.encodeReadOutcome(call.operation, point, bytes),
      requests.encodeFailure(new MosaikError("TOO_LARGE", "why", { data: { bytes: 1 } })),
    ),
    "socket.io broadcast": only(
      encodeServerMessage(1, 2, {
        kind: "broadcast",
        target,
        parts: ["text", bytes],
        id: "id",
      } as never),
    ),
  };
  return Object.entries(samples).map(([name, shape]) => [`wire ${name}`, shape]);
}

/** Ends with the same id read each other's bytes, so other bytes need another id. The schema has every kind of part. */
function samplePackedValue(): string {
  const schema = z.object({
    text: z.string(),
    numbers: z.array(z.number()).max(9),
    bigints: z.set(z.bigint()),
    scalars: z.tuple([z.boolean(), z.date(), z.enum(["a", "b"]), z.instanceof(Uint8Array)]),
    missing: z.string().optional(),
    empty: z.string().nullable(),
    defaulted: z.string().default("default"),
    map: z.map(z.string(), z.union([z.string(), z.number()])),
    record: z.record(z.string(), z.unknown()),
    choice: z.discriminatedUnion("is", [
      z.object({ is: z.literal("a") }),
      z.object({ is: z.literal("b") }),
    ]),
  });
  const value = {
    text: "é",
    numbers: [1, -2.5],
    bigints: new Set([3n, 2n ** 64n]),
    scalars: [true, new Date(4), "b", bytes],
    empty: null,
    map: new Map([["key", 5]]),
    record: { json: [6], date: new Date(7) },
    choice: { is: "b" },
  };
  const form = packedFormOf(schema);
  const packed = form?.encodeBorrowed(value, Number.POSITIVE_INFINITY);
  if (form === undefined || packed === undefined) throw new Error("the sample is not packed");
  return `${form.id} ${hex(packed)}`;
}

/** Flags have only two values, so the sample also says which byte each of them changes. */
function sampleRaftMessage(kind: string): string {
  const encode = (flags: Fields): Uint8Array => {
    const message = { ...raftFields, ...flags, ...raftExceptions[kind], kind };
    return encodeFrame({ kind: "raft", message } as never);
  };
  const plain = encode({});
  const places = raftFlags.split(" ").flatMap((flag) => {
    const at = encode({ [flag]: true }).findIndex((byte, index) => byte !== plain[index]);
    return at < 0 ? [] : `${flag}@${at}`;
  });
  return [hex(plain), ...places].join(" ");
}
