import { silentLogger } from "@mosaik/primitives";
import { systemSha256 } from "@mosaik/primitives/system";
import { World } from "@mosaik/testing";
import { expect, test } from "vitest";
import { offerChunksMax, offerHashesMax, snapshotChunksPerMember } from "../config.ts";
import type { Frame } from "../peers/frames.ts";
import { type InstanceId, memberId } from "../raft/membership.ts";
import type { InstallSnapshot } from "../raft/messages.ts";
import { VolatileLog } from "../storage/memory/memory-storage.ts";
import { SnapshotReceiver, SnapshotSender } from "./snapshot-transfer.ts";

const leader = memberId("a", "1");
const message: InstallSnapshot = {
  kind: "snapshot",
  instance: "one" as InstanceId, // any text is one
  term: 1,
  meta: { index: 10, term: 1, configuration: { members: [] }, configurationIndex: 1 },
};

test("an offer of a snapshot that the member has is answered again, since the first reply may be lost", () => {
  const installed: unknown[] = [];
  const receiver = new SnapshotReceiver({
    storage: new VolatileLog("1", () => {}),
    clock: new World({ seed: 1 }).clock(),
    hash: systemSha256,
    log: silentLogger,
    send: () => {},
    providers: () => [],
    isNeeded: () => false,
    mayOffer: () => true,
    install: (from, offered) => installed.push([from, offered]),
    storageFailed: () => {},
  });
  const sizes = { bytes: 100, chunks: 1, firstChunk: 0 };
  receiver.offered(leader, {
    kind: "snapshot-offer",
    message,
    ...sizes,
    hashes: new Uint8Array(32),
  });
  expect(installed).toEqual([[leader, message]]);
});

test("a snapshot of 9 GiB is offered in several frames as the link has room, without reading a chunk", async () => {
  const chunks = 2.25 * offerHashesMax;
  const bytes = chunks * 256 * 1_024;
  const digest = new Uint8Array(32);
  const common = { clock: new World({ seed: 1 }).clock(), hash: systemSha256, log: silentLogger };
  const sent: Frame[] = [];
  const offering = Promise.withResolvers<void>();
  let room = 1;
  const sender = new SnapshotSender({
    ...common,
    storage: new VolatileLog("1", () => {}),
    exportSnapshot: async () => ({
      meta: message.meta,
      chunks,
      bytes,
      read: () => Promise.reject(new Error("a chunk was read")),
      digestOf: () => digest,
      close: async () => {},
    }),
    isFull: () => sent.length >= room,
    send: (_, frame) => {
      sent.push(frame);
      offering.resolve();
    },
    post: () => {},
  });
  sender.offer(memberId("b", "1"), message);
  await offering.promise;
  expect(sent).toHaveLength(1);
  room = 10;
  sender.serve();

  const receiver = new SnapshotReceiver({
    ...common,
    storage: new VolatileLog("1", () => {}),
    send: () => {},
    providers: () => [leader],
    isNeeded: () => true,
    mayOffer: () => true,
    install: () => {},
    storageFailed: () => {},
  });
  const downloads = sent.map((frame) => {
    if (frame.kind === "snapshot-offer") receiver.offered(leader, frame);
    return receiver.download;
  });
  expect(downloads).toEqual([undefined, undefined, { phase: "download", done: 0, total: bytes }]);
});

test("a snapshot that is too large for any receiver is not offered, and the sender says why", async () => {
  const world = new World({ seed: 1 });
  const said: unknown[] = [];
  const sender = new SnapshotSender({
    clock: world.clock(),
    hash: systemSha256,
    log: { ...silentLogger, warn: (_, facts) => void said.push(String(facts?.["error"])) },
    storage: new VolatileLog("1", () => {}),
    exportSnapshot: async () => ({
      meta: message.meta,
      chunks: offerChunksMax + 1,
      bytes: 2 ** 40,
      read: () => Promise.reject(new Error("a chunk was read")),
      close: async () => {},
    }),
    isFull: () => false,
    send: (_, frame) => void said.push(frame),
    post: () => {},
  });
  sender.offer(memberId("b", "1"), message);
  await world.run(1);
  expect(said).toEqual([expect.stringContaining("larger than 1 TiB")]);
});

test("a sender whose reads each take 10 ms sends 16 chunks in order, in the time of two reads", async () => {
  const world = new World({ seed: 1 });
  const clock = world.clock();
  const chunks = Array.from({ length: snapshotChunksPerMember }, (_, chunk) => chunk);
  const sent: Frame[] = [];
  const sender = new SnapshotSender({
    clock,
    hash: systemSha256,
    log: silentLogger,
    storage: new VolatileLog("1", () => {}),
    exportSnapshot: async () => ({
      meta: message.meta,
      chunks: chunks.length,
      bytes: chunks.length,
      read: (chunk) => world.sleep(10).then(() => Uint8Array.of(chunk)),
      digestOf: () => new Uint8Array(32),
      close: async () => {},
    }),
    isFull: () => false,
    send: (_, frame) => void sent.push(frame),
    post: () => {},
  });
  const member = memberId("b", "1");
  sender.offer(member, message);
  await world.run(1);
  const { index, term } = message.meta;
  for (const chunk of chunks) sender.fetch(member, { kind: "snapshot-fetch", index, term, chunk });
  await world.run(25);
  const bytes = sent.flatMap((frame) => (frame.kind === "snapshot-chunk" ? [...frame.bytes] : []));
  expect(bytes).toEqual(chunks);
});

test("a snapshot with a chunk that cannot be read is exported anew for the next offer", async () => {
  const world = new World({ seed: 1 });
  const sent: Frame[] = [];
  let exports = 0;
  const sender = new SnapshotSender({
    clock: world.clock(),
    hash: systemSha256,
    log: silentLogger,
    storage: new VolatileLog("1", () => {}),
    exportSnapshot: async () => {
      const isDamaged = ++exports === 1;
      return {
        meta: message.meta,
        chunks: 1,
        bytes: 1,
        read: async () => (isDamaged ? Promise.reject(new Error("damaged")) : Uint8Array.of(7)),
        digestOf: () => new Uint8Array(32),
        close: async () => {},
      };
    },
    isFull: () => false,
    send: (_, frame) => void sent.push(frame),
    post: () => {},
  });
  const member = memberId("b", "1");
  const { index, term } = message.meta;
  for (let attempt = 1; attempt <= 2; attempt++) {
    sender.offer(member, message);
    await world.run(1);
    sender.fetch(member, { kind: "snapshot-fetch", index, term, chunk: 0 });
    await world.run(1);
  }
  const kinds = sent.map(({ kind }) => kind);
  expect(kinds).toEqual(["snapshot-offer", "snapshot-gone", "snapshot-offer", "snapshot-chunk"]);
});
