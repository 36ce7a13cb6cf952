import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { discovery } from "@mosaik/discovery";
import { encodeId, peerId } from "@mosaik/primitives";
import { MemoryDisk } from "@mosaik/primitives/storage/memory";
import { systemClock } from "@mosaik/primitives/system";
import { type Producer, streams } from "@mosaik/streams";
import { waitFor } from "@mosaik/testing";
import { composeNode } from "@mosaik/transport";
import { libp2pTransport } from "@mosaik/transport/libp2p";
import { describe, expect, it } from "vitest";
import { history } from "../../index.ts";
import { blockFiles } from "../../retention/block-files.ts";
import { openSegmentLog } from "../../retention/segment-log.ts";
import { Account, Bytes, numbered } from "./account.ts";
import { type Cluster, inCluster, type Node } from "./cluster.ts";
import { on, sha256 } from "./on-disk.ts";

async function send(producer: Producer<Uint8Array>, to: number): Promise<void> {
  for (let n = producer.position.sequence; n < to; n++) await producer.send(numbered(n));
}

/** A producer, and the disk of a killed node that stored a part of the items. */
async function killed(cluster: Cluster, disk: MemoryDisk, crash?: "dropped" | "torn") {
  const source = await cluster.node();
  const secretKey = new Uint8Array(32).fill(9);
  const storeNode = await cluster.node({ secretKey });
  const store = await storeNode.history.retain(Bytes, { storage: on(disk) });
  const producer = source.streams.produce(Bytes);
  await send(producer, 3_000);
  await cluster.until(() => store.status.value.items === 3_000);
  await store.flush();
  await send(producer, 3_050);
  await cluster.until(() => store.status.value.durableItems === 3_050);
  await send(producer, 3_100); // these are not synced yet
  await cluster.sleep(50);
  cluster.kill(storeNode);
  if (crash === undefined) disk.kill();
  else disk.crash(crash);
  return { source, producer, secretKey };
}

async function restarted(cluster: Cluster, disk: MemoryDisk, secretKey: Uint8Array) {
  const node: Node = await cluster.node({ secretKey });
  return node.history.retain(Bytes, { storage: on(disk) });
}

describe("a history on a disk", () => {
  it.each(["dropped", "torn", undefined] as const)(
    "continues after a crash (%s) and has a gap for the items in between",
    (crash) =>
      inCluster(async (cluster) => {
        const disk = new MemoryDisk();
        const { source, producer, secretKey } = await killed(cluster, disk, crash);
        const store = await restarted(cluster, disk, secretKey);
        expect(store.status.value).toMatchObject({ durability: "fsync", damagedBlocks: 0 });
        const kept = store.position.get(source.peer)?.sequence ?? 0;
        expect(kept).toBeGreaterThanOrEqual(3_000);
        const isBack = () => producer.consumers.every(({ items }) => items === 0);
        await cluster.until(() => producer.online && isBack(), 60_000);
        const { sequence } = producer.position;
        await send(producer, 3_200);
        const node = await cluster.node();
        const account = new Account(node.history.consume(Bytes));
        await cluster.until(() => account.next(source.peer) === 3_200, 20_000);
        expect(account.faults).toEqual([]);
        expect(account.missed).toBe(sequence - kept);
        expect(account.items).toBe(3_200 - account.missed);
      }),
  );

  it("detects a changed byte, reports it, and has a gap in place of the block", () =>
    inCluster(async (cluster) => {
      const disk = new MemoryDisk();
      const { source, secretKey } = await killed(cluster, disk);
      const [file] = disk.files(Bytes.id).filter(({ name }) => name.startsWith("segment-"));
      disk.flip(Bytes.id, file?.name ?? "", 5_000);
      const store = await restarted(cluster, disk, secretKey);
      const node = await cluster.node();
      const account = new Account(node.history.consume(Bytes));
      await cluster.until(() => (account.next(source.peer) ?? 0) >= 3_000, 20_000);
      expect(account.faults).toEqual([]);
      expect(account.missed).toBeGreaterThan(0);
      expect(store.status.value.damagedBlocks).toBe(1);
    }));

  it("finds the blocks after a changed header", () =>
    inCluster(async (cluster) => {
      const disk = new MemoryDisk();
      const { source, secretKey } = await killed(cluster, disk);
      const [file] = disk.files(Bytes.id).filter(({ name }) => name.startsWith("segment-"));
      disk.flip(Bytes.id, file?.name ?? "", 50);
      const store = await restarted(cluster, disk, secretKey);
      expect(store.status.value.damagedBlocks).toBe(1);
      expect(store.status.value.items).toBeGreaterThan(1_000);
      expect(store.position.get(source.peer)?.sequence).toBeGreaterThanOrEqual(3_000);
    }));

  it("in a later format is refused, and is not taken for damaged or overwritten", async () => {
    const disk = new MemoryDisk();
    const open = () => openSegmentLog(disk.open(Bytes.id), Bytes.id, sha256);
    const header = {
      producer: peerId(new Uint8Array(32)),
      incarnation: "00".repeat(8),
      sequence: 0,
      items: 1,
      bytes: 3,
      fromMs: 1,
      toMs: 2,
      version: 7,
    };
    const written = await open();
    await written.append([{ header, frames: Uint8Array.of(1, 2, 3) }]);
    await written.close();
    const setFormat = async (format: number): Promise<void> => {
      const directory = disk.open(Bytes.id);
      const file = await directory.open("segment-0", "buffered");
      const bytes = Buffer.from(await file.read(0, 128));
      bytes.writeUInt16BE(format, 4);
      const place = new Uint8Array(16); // segment 0, offset 0
      const hash = sha256(Buffer.concat([bytes.subarray(0, 116), encodeId(Bytes.id), place]));
      bytes.set(hash.subarray(0, 12), 116);
      await file.write(0, bytes);
      await file.close();
      await directory.close();
    };

    await setFormat(2);
    await expect(open()).rejects.toMatchObject({
      code: "INCOMPATIBLE",
      message: expect.stringContaining("has format 2, and this release reads format 1"),
    });
    await setFormat(1);
    const reopened = await open();
    expect(reopened.takeFound()).toMatchObject({ records: [{ header }], damaged: 0 });
    await reopened.close();
  });

  it("fails with the reason if the disk is full, and the stream continues", () =>
    inCluster(async (cluster) => {
      let isFull = false;
      const disk = new MemoryDisk({
        onCall: ({ kind }) => (isFull && kind === "write" ? "full" : "done"),
      });
      const [source, storeNode] = [await cluster.node(), await cluster.node()];
      const store = await storeNode.history.retain(Bytes, { storage: on(disk) });
      const producer = source.streams.produce(Bytes, { onlineWhen: { atLeast: 0 } });
      await cluster.until(() => producer.consumers.length === 1);
      isFull = true;
      await send(producer, 2_000);
      await cluster.until(() => store.status.value.state === "failed");
      expect(store.status.value.error).toMatchObject({ code: "ENOSPC" });
      await expect(store.flush()).rejects.toMatchObject({ code: "STORAGE_FAILED" });
      await send(producer, 2_100);
      await store.close();
    }));

  it("deletes dropped blocks from the disk", () =>
    inCluster(async (cluster) => {
      const disk = new MemoryDisk();
      const node = await cluster.node();
      const bytes = 24 * 1024 * 1024;
      const store = await node.history.retain(Bytes, { storage: on(disk), bytes });
      const producer = node.streams.produce(Bytes, { lag: { policy: "wait" } });
      for (let n = 0; n < 1_000; n++) await producer.send(numbered(n, 60_000));
      await cluster.until(() => producer.consumers[0]?.items === 1_000);
      await store.flush();
      await cluster.sleep(3_000);
      const stored = disk.files(Bytes.id).reduce((sum, file) => sum + file.bytes, 0);
      expect(store.status.value.bytes).toBeLessThanOrEqual(bytes);
      expect(stored).toBeLessThan(bytes + 20 * 1024 * 1024);
    }));
});

describe("a history in files, over sockets", () => {
  it("is complete after a restart, and detects bytes that were changed in the meantime", async () => {
    const folder = await mkdtemp(join(tmpdir(), "mosaik-history-"));
    const keeperKey = { secretKey: new Uint8Array(32).fill(1) };
    const start = (seeds: string[], key = {}) =>
      composeNode({
        ...key,
        network: "history",
        seeds,
        transport: libp2pTransport({ listen: ["/ip4/127.0.0.1/tcp/0"] }),
        services: { discovery: discovery(), streams: streams(), history: history() },
      });
    const wait = (holds: () => boolean) => waitFor(holds, { clock: systemClock, withinMs: 20_000 });
    const source = await start([]);
    const invite = source.invite();
    let storeNode = await start([invite], keeperKey);
    let store = await storeNode.history.retain(Bytes, { storage: blockFiles(folder) });
    const producer = source.streams.produce(Bytes);
    await send(producer, 5_000);
    await wait(() => store.position.get(source.peer)?.sequence === 5_000);
    const second = await start([invite]);
    await expect(
      second.history.retain(Bytes, { storage: blockFiles(folder) }),
    ).rejects.toMatchObject({
      code: "STORAGE_LOCKED",
    });
    await storeNode.close();
    storeNode = await start([invite], keeperKey);
    store = await storeNode.history.retain(Bytes, { storage: blockFiles(folder) });
    expect(store.status.value).toMatchObject({ items: 5_000, damagedBlocks: 0 });
    await wait(() => producer.online);
    await send(producer, 5_500);
    const account = new Account(second.history.consume(Bytes));
    await wait(() => account.next(source.peer) === 5_500);
    expect(account.story).toEqual(["items 0 to 5499"]);
    await storeNode.close();
    const [stream = ""] = await readdir(folder);
    const first = "segment-0";
    const content = await readFile(join(folder, stream, first));
    content[10_000] = (content[10_000] ?? 0) ^ 1;
    await writeFile(join(folder, stream, first), content);
    storeNode = await start([invite], keeperKey);
    store = await storeNode.history.retain(Bytes, {
      storage: blockFiles(folder),
      peers: { serve: () => false },
    });
    const later = new Account(second.history.consume(Bytes));
    await wait(() => later.next(source.peer) === 5_500);
    expect(later.faults).toEqual([]);
    expect(later.missed).toBeGreaterThan(0);
    expect(store.status.value.damagedBlocks).toBe(1);
    await Promise.all([source, storeNode, second].map((node) => node.close()));
    await rm(folder, { recursive: true, force: true });
  });
});
