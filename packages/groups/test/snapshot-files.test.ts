import { discovery } from "@mosaik/discovery";
import { concatBytes, decodeUtf8, encodeUtf8 } from "@mosaik/primitives/internal";
import { World } from "@mosaik/testing";
import type { DiagnosticsClient } from "@mosaik/transport";
import { composeNode, diagnostics } from "@mosaik/transport";
import { createMemoryNetwork } from "@mosaik/transport/memory";
import { expect, test } from "vitest";
import { captureIdleMs, capturesMax } from "../src/config.ts";
import { defineMachine, downloadSnapshot, type Group, groups, readSnapshot } from "../src/index.ts";
import { GroupSnapshotSection } from "../src/internal.ts";
import { memoryStorage } from "../src/storage/memory/index.ts";
import { Counter, testKey } from "./cluster.ts";

/** Texts that fill several chunks. */
const Notes = defineMachine("notes", {
  create: () => {
    const notes: string[] = [];
    return {
      notes,
      snapshot: () => notes.map(encodeUtf8),
      restore: (chunk: Uint8Array) => void notes.push(decodeUtf8(chunk)),
    };
  },
  apply: { add: ({ notes }, note: string) => notes.push(note) },
  query: { all: ({ notes }) => [...notes] },
});
const notes = ["a", "b", "c", "d"].map((letter) => letter.repeat(150_000));

type NotesGroup = Group<typeof Notes>;

/** Runs a test with a node that leads its own group, and an inspection of it. */
async function withGroup(
  script: (world: World, group: NotesGroup, inspection: DiagnosticsClient) => Promise<void>,
): Promise<void> {
  const world = new World({ seed: 1 });
  const system = { clock: world.clock(), random: world.random("network") };
  const memory = createMemoryNetwork(system);
  const run = async (): Promise<void> => {
    const node = await composeNode({
      network: "test",
      transport: memory.transport({ address: "/memory/1" }),
      services: { discovery: discovery(), groups: groups(), diagnostics: diagnostics() },
      tuning: { system: { clock: world.clock(), random: world.random("node") } },
    });
    const init = { key: testKey(), founders: 1, storage: memoryStorage() };
    const group = await node.groups.join(Notes, init);
    await world.within(20_000, group.when.online());
    await script(world, group, await node.diagnostics.inspect(node.peer));
    await node.close();
  };
  await world.settle(run(), { withinMs: 300_000 });
}

async function collect(parts: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  let all: Uint8Array = new Uint8Array();
  for await (const part of parts) all = concatBytes(all, part);
  return all;
}

test("a snapshot file has the state at the time of the request, and restores a machine", () =>
  withGroup(async (_, group, inspection) => {
    for (const note of notes) await group.execute("add", note);
    const download = downloadSnapshot(inspection, group.id);
    const first = await download.next();
    if (first.done) throw new Error("there is more");
    await group.execute("add", "too late"); // while it is read
    const file = concatBytes(first.value, await collect(download));
    for (const size of [1_000, file.byteLength]) {
      const parts = Array.from({ length: Math.ceil(file.byteLength / size) }, (_, at) =>
        file.subarray(at * size, (at + 1) * size),
      );
      const { head, query } = await readSnapshot(Notes, parts);
      expect(head).toMatchObject({ group: group.id, machine: "notes" });
      expect(query("all")).toEqual(notes);
    }
  }));

test("a file in a later format is refused with both formats", () =>
  withGroup(async (_, group, inspection) => {
    await group.execute("add", "a note");
    const file = Buffer.from(await collect(downloadSnapshot(inspection, group.id)));
    file.write("mosaik/snapshot/2", file.indexOf("mosaik/snapshot/1"));
    await expect(readSnapshot(Notes, [file])).rejects.toMatchObject({
      code: "INCOMPATIBLE",
      message:
        "the snapshot has the format mosaik/snapshot/2, and this release reads mosaik/snapshot/1: install the release that wrote it",
    });
  }));

test("a file that is truncated, changed, from another machine or not a snapshot is rejected", () =>
  withGroup(async (_, group, inspection) => {
    for (const note of notes) await group.execute("add", note);
    const file = await collect(downloadSnapshot(inspection, group.id));
    const changed = Uint8Array.from(file);
    changed[200_000] = 0;
    const wrong = { code: "CORRUPT_DATA" };
    for (const cut of [0, 3, 100, 300_000, file.byteLength - 36, file.byteLength - 1]) {
      await expect(readSnapshot(Notes, [file.subarray(0, cut)])).rejects.toMatchObject(wrong);
    }
    await expect(readSnapshot(Notes, [changed])).rejects.toMatchObject(wrong);
    await expect(readSnapshot(Notes, [encodeUtf8("some text")])).rejects.toMatchObject(wrong);
    await expect(readSnapshot(Counter, [file])).rejects.toMatchObject({
      ...wrong,
      message: "the snapshot is of 'notes'",
    });
  }));

test("a node holds few states for readers, releases unused ones, and sends their chunks in order", () =>
  withGroup(async (world, { id: group }, inspection) => {
    const read = (chunk: number, name?: string) =>
      inspection.read(GroupSnapshotSection, {
        query: { group, chunk, ...(name === undefined ? {} : { name }) },
      });
    const held = await Promise.all(Array.from({ length: capturesMax }, () => read(0)));
    const [first] = held;
    await expect(read(0)).rejects.toMatchObject({
      message: "2 snapshots are already being read: try again later",
    });
    await expect(read(2, first?.name)).rejects.toMatchObject({
      message: "expected a request for chunk 1",
    });
    await world.sleep(captureIdleMs / 2);
    expect(await read(1, first?.name)).toMatchObject({ hash: expect.any(String) });
    await read(0); // in place of the one that is read
    await world.sleep(captureIdleMs);
    await expect(read(1, held[1]?.name)).rejects.toMatchObject({
      message: "the capture has expired: start again without a name",
    });
    await Promise.all(held.map(() => read(0)));
  }));
