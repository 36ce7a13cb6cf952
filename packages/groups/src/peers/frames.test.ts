import { digest } from "@mosaik/primitives";
import { adoptBytes, freeBytes, ownsBytes } from "@mosaik/primitives/internal";
import { frameHeaderBytes, frameLength } from "@mosaik/transport/internal";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { frameBytesMax, offerChunksMax, offerHashesMax } from "../config.ts";
import { noData } from "../raft/log.ts";
import { configuration, type InstanceId, type MemberKind, memberId } from "../raft/membership.ts";
import type { InstallSnapshot, Message } from "../raft/messages.ts";
import { decodeFrame, decodeFrames, encodeFrame, type Frame } from "./frames.ts";

const position = fc.integer({ min: 0, max: Number.MAX_SAFE_INTEGER - 100 });
const bytes = fc.uint8Array({ maxLength: 60 });
const kind = fc.constantFrom<MemberKind>("data", "observer");
const member = fc.record({
  id: fc.nat(30).map((at) => memberId("ab".repeat(32), `${at}`)),
  kind,
  voting: fc.boolean(),
});
const members = fc.uniqueArray(member, { maxLength: 6, selector: ({ id }) => id });
const config = members.map(configuration);
const own = "0mjuohs0-14a2a8a5bf9f798f53ffba91" as InstanceId; // as instanceName() writes it
const hash = Number.MAX_SAFE_INTEGER;
const instance = fc.string({ maxLength: 20 }).map((text) => text as InstanceId); // any short text
const meta = fc.record({
  index: position,
  term: position,
  configurationIndex: position,
  configuration: config,
});
const content = fc.oneof(
  fc.record({
    kind: fc.constantFrom("command" as const, "noop" as const),
    data: bytes,
    configuration: fc.constant(undefined),
  }),
  fc.record({
    kind: fc.constant("configuration" as const),
    data: fc.constant(noData),
    configuration: config,
  }),
);
const entriesAfter = (after: number) =>
  fc
    .array(fc.record({ content, term: position }), { maxLength: 5 })
    .map((all) =>
      all.map(({ content: rest, term }, at) => ({ index: after + 1 + at, term, ...rest })),
    );
const flag = fc.boolean();
const ballot = fc.record({ number: position, proposer: member.map(({ id }) => id) });
const genesis = fc.record({ instance, term: position, members: config.map((it) => it.members) });
const of = (name: Message["kind"], fields: Record<string, fc.Arbitrary<unknown>>) =>
  fc
    .record({ kind: fc.constant(name), instance, term: position, ...fields })
    .map((message) => message as unknown as Message); // the fields of that kind, by the list below
const messages = fc.oneof(
  of("vote-request", { pre: flag, forced: flag, lastIndex: position, lastTerm: position }),
  of("vote-reply", { pre: flag, granted: flag, ballot: position }),
  position.chain((prevIndex) =>
    of("append", {
      prevIndex: fc.constant(prevIndex),
      prevTerm: position,
      entries: entriesAfter(prevIndex),
      commit: position,
      answered: flag,
    }),
  ),
  of("append-reply", { accepted: flag, index: position, hintIndex: position, hintTerm: position }),
  of("heartbeat", { commit: position, round: position }),
  of("heartbeat", { commit: position, round: position, lag: position.filter((lag) => lag > 0) }),
  of("heartbeat-reply", { round: position, isSlow: flag }),
  of("timeout-now", { unlessSlow: flag }),
  of("hello", {
    memberKind: kind,
    founders: fc.nat(7),
    founderNames: fc.constantFrom("", "0123456789abcdef"),
    founder: fc.nat(7),
    founded: flag,
    answer: flag,
    isVolatile: flag,
    mayBootstrap: flag,
    isLed: flag,
    voting: flag,
    isCopy: flag,
    isReplaced: flag,
    lastIndex: position,
    lastTerm: position,
  }),
  of("bootstrap", {
    step: fc.constantFrom("prepare" as const, "accept" as const, "chosen" as const),
    ballot,
    genesis: fc.option(genesis, { nil: undefined }),
  }),
  of("bootstrap-reply", {
    step: fc.constantFrom("prepare" as const, "accept" as const),
    ballot,
    granted: flag,
    latest: position,
    accepted: fc.option(fc.record({ ballot, genesis }), { nil: undefined }),
  }),
  of("checkpoint", {
    fromIndex: position,
    ranges: fc.array(
      fc.record({
        index: position,
        bytes: position,
        digest: fc.string().map((text) => digest(text)),
      }),
      { maxLength: 4 },
    ),
    providers: fc.array(
      member.map(({ id }) => id as string),
      { maxLength: 4 },
    ),
  }),
  of("fetch", { fromIndex: position, toIndex: position }),
  position.chain((after) =>
    of("fetch-reply", { fromIndex: fc.constant(after + 1), entries: entriesAfter(after) }),
  ),
);
const frames: fc.Arbitrary<Frame> = fc.oneof(
  { weight: 4, arbitrary: messages.map((message): Frame => ({ kind: "raft", message })) },
  fc
    .record({ id: position, instance, entries: fc.array(bytes, { maxLength: 5 }) })
    .map((rest): Frame => ({ kind: "submit", ...rest })),
  fc
    .record({
      id: position,
      index: position,
      refusal: fc.constantFrom(undefined, "not-leader" as const, "halted" as const),
    })
    .map((rest): Frame => ({ kind: "submitted", ...rest })),
  position.map((id): Frame => ({ kind: "read", id, instance: own, term: id + 1 })),
  fc
    .constantFrom("stays" as const, "retired" as const, "removed" as const)
    .map((wish): Frame => ({ kind: "leave", wish, instance: own })),
  fc.constant<Frame>({ kind: "ended", instance: own }),
  fc.constant<Frame>({ kind: "left", instance: own }),
  member.map(({ id }): Frame => ({ kind: "transfer", to: id })),
  fc
    .record({ id: position, index: position, ok: flag })
    .map((rest): Frame => ({ kind: "read-answer", ...rest })),
  position.map(
    (at): Frame => ({ kind: "state-hash", subject: "states", position: at, hash, instance: own }),
  ),
  fc
    .record({ message: of("snapshot", { meta }), count: fc.nat(3) })
    .map(({ message, count }): Frame => {
      const hashes = new Uint8Array(32 * count).fill(7);
      const sizes = { bytes: 1_000 * count, chunks: count + 2, firstChunk: 1 };
      return { kind: "snapshot-offer", message: message as InstallSnapshot, ...sizes, hashes }; // made as one
    }),
  fc
    .record({ index: position, term: position, chunk: fc.nat() })
    .map((rest): Frame => ({ kind: "snapshot-fetch", ...rest })),
  fc
    .record({ index: position, term: position, chunk: fc.nat(), bytes })
    .map((rest): Frame => ({ kind: "snapshot-chunk", ...rest })),
  fc
    .record({ index: position, term: position })
    .map((rest): Frame => ({ kind: "snapshot-gone", ...rest })),
  fc
    .record({ index: position, term: position, ok: flag })
    .map((rest): Frame => ({ kind: "snapshot-progress", ...rest })),
);

const payloadOf = (frame: Frame): Uint8Array => encodeFrame(frame).subarray(frameHeaderBytes);

describe("frames", () => {
  it("are equal after encoding and decoding, and their header has the length", () => {
    fc.assert(
      fc.property(frames, (frame) => {
        const encoded = encodeFrame(frame);
        expect(frameLength(encoded, 0)).toBe(encoded.byteLength - frameHeaderBytes);
        expect(decodeFrame(encoded.subarray(frameHeaderBytes))).toEqual(frame);
      }),
      { numRuns: 500 },
    );
  });

  it("that are truncated are refused, and fields that a later release added are ignored", () => {
    fc.assert(
      fc.property(frames, fc.nat(), (frame, cut) => {
        const payload = payloadOf(frame);
        expect(decodeFrame(payload.subarray(0, cut % payload.byteLength))).toBeUndefined();
        expect(decodeFrame(Uint8Array.of(...payload, cut % 256))).toEqual(frame);
      }),
    );
  });

  it("of changed or random bytes never make the decoder throw", { tags: "slow" }, () => {
    fc.assert(
      fc.property(
        frames,
        fc.nat(),
        fc.nat(255),
        fc.uint8Array({ maxLength: 80 }),
        (frame, at, byte, noise) => {
          const payload = payloadOf(frame).slice();
          payload[at % payload.byteLength] = byte;
          decodeFrame(payload);
          decodeFrame(noise);
        },
      ),
      { numRuns: 2_000 },
    );
  });

  it("that claim a larger content than they have are refused before memory is allocated", () => {
    const submit = payloadOf({
      kind: "submit",
      id: 1,
      instance: "i" as InstanceId,
      entries: [],
    }).slice();
    submit.set([0x3f, 0xff], submit.byteLength - 2);
    expect(decodeFrame(submit)).toBeUndefined();
  });

  it("that offer a snapshot have complete hashes, and at most as many as a snapshot can have chunks", () => {
    const message: InstallSnapshot = {
      kind: "snapshot",
      instance: "i" as InstanceId, // any short text
      term: 3,
      meta: { index: 5, term: 2, configurationIndex: 1, configuration: configuration([]) },
    };
    const offer = (bytes: number, chunks = offerChunksMax): Uint8Array => {
      const hashes = new Uint8Array(bytes);
      return payloadOf({
        kind: "snapshot-offer",
        message,
        bytes: 0,
        chunks,
        firstChunk: 0,
        hashes,
      });
    };
    const largest = offer(32 * offerHashesMax);
    expect(decodeFrame(largest)?.kind).toBe("snapshot-offer");
    expect(largest.byteLength).toBeLessThan(frameBytesMax / 2 + 1_024);
    expect(decodeFrame(offer(33))).toBeUndefined();
    expect(decodeFrame(offer(64, 1))).toBeUndefined();
    expect(decodeFrame(offer(64, offerChunksMax + 1))).toBeUndefined();
    expect(decodeFrame(offer(32 * offerHashesMax + 32))).toBeUndefined();
    const bare: Frame = { kind: "raft", message };
    expect(decodeFrame(payloadOf(bare))).toBeUndefined();
  });
});

it("gives the buffer of an append to its last command, and not to a configuration that follows", () => {
  const entries = [
    { index: 1, term: 1, kind: "command", data: new Uint8Array(50_000), configuration: undefined },
    { index: 2, term: 1, kind: "configuration", data: noData, configuration: configuration([]) },
  ] as const;
  const position = { prevIndex: 0, prevTerm: 0, commit: 0, answered: true };
  const message = { kind: "append", instance: own, term: 1, entries, ...position } as const;
  const received = adoptBytes(new Uint8Array(encodeFrame({ kind: "raft", message })));
  const [frame] = decodeFrames(received, 1) as unknown as [{ message: typeof message }];
  const [command, last] = frame.message.entries;
  expect([ownsBytes(command.data), ownsBytes(last.data)]).toEqual([true, false]);
  freeBytes(noData); // as any member does when an earlier configuration leaves its log
  expect(command.data).toHaveLength(50_000);
});
