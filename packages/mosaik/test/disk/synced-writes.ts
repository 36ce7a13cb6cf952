import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { archiveDirectory, openDirectory, openIdentity } from "@mosaik/primitives/storage/node";
import { FileLogBackend } from "../../../groups/src/storage/backend.ts";
import { fileStorage } from "../../../groups/src/storage/node/file-storage.ts";
import { markBytes } from "../../../groups/src/storage/records.ts";
import { SqliteRows } from "../../../store/src/engine/disk/node/sqlite-rows.ts";
import {
  blankFile,
  readNodeFile,
  writeNodeFile,
} from "../../../store/src/server/placement/node-file.ts";
import { openDataFolder } from "../../src/nodejs/data-folder.ts";

/** A write that promises to be durable. Nothing may follow it in its folder, or a later sync could hide a missing one. */
interface SyncedWrite {
  write(path: string): Promise<unknown>;
  /** Reads it back in another process. */
  read(path: string): unknown;
  readonly expected: unknown;
}

const bytes = Uint8Array.of(1, 2, 3);
const mark = new Uint8Array(markBytes).fill(7);
const secretKey = new Uint8Array(32).fill(9);
const nodeFile = { ...blankFile, held: [{ space: "orders", group: "a", isBlank: false }] };

/** The writes on which a data node relies, by what they store. */
export const syncedWrites: Readonly<Record<string, SyncedWrite>> = {
  "a new folder with its parents": {
    write: (path) => openDirectory(join(path, "outer", "inner")),
    read: (path) => readdirSync(join(path, "outer")),
    expected: ["inner"],
  },
  "the new name of an archived folder": {
    write: async (path) => {
      await (await openDirectory(join(path, "group"))).close();
      await archiveDirectory(join(path, "group"), "damaged");
    },
    read: (path) => readdirSync(path),
    expected: ["group.damaged"],
  },
  "the key of a node": {
    write: (path) => openIdentity(path, secretKey),
    read: (path) => closing(openIdentity(path), (identity) => identity.secretKey),
    expected: secretKey,
  },
  "the network of a folder that has data": {
    write: async (path) => writeNodeFile((await openDataFolder(path, "shop")).groups, nodeFile),
    read: (path) => readFileSync(join(path, "network"), "utf8"),
    expected: "shop\n",
  },
  "the list of a data node's replicas": {
    write: (path) => writeNodeFile(fileStorage(path), nodeFile),
    read: (path) => readNodeFile(fileStorage(path)),
    expected: nodeFile,
  },
  "the first marks and the origin of a journal": {
    write: async (path) => (await openJournal(path)).begin(mark),
    read: (path) =>
      closing(openJournal(path), async (journal) => ({
        marks: await journal.marksFound(),
        isCopy: await journal.isCopy(),
      })),
    expected: { marks: [mark, mark], isCopy: false },
  },
  "a record in a new segment": {
    write: async (path) =>
      (await openJournal(path)).append(1, bytes, { isSegmentStart: true, inBackground: true }),
    read: (path) => closing(openJournal(path), (journal) => journal.recordsOf(1)),
    expected: [{ sequence: 1, bytes }],
  },
  "a recovered record that a killed process had not synced": {
    write: async (path) => {
      const journal = await openJournal(path);
      writeFileSync(join(path, "log-1"), Uint8Array.of(0, 0, 0, bytes.length, ...bytes));
      await Readable.from(journal.records()).toArray();
      await journal.resume(1, 1);
    },
    read: (path) => closing(openJournal(path), (journal) => journal.recordsOf(1)),
    expected: [{ sequence: 1, bytes }],
  },
  "a snapshot": {
    write: async (path) => {
      const journal = await openJournal(path);
      await journal.writeChunk(1, 0, bytes);
      await journal.syncSnapshot(1);
    },
    read: (path) => closing(openJournal(path), (journal) => journal.readChunk(1, 0)),
    expected: bytes,
  },
  "a commit that an open view keeps in SQLite's log": {
    write: async (path) => {
      const directory = await openDirectory(path);
      const rows = openRows(path);
      await rows.commit([{ id: 1, bytes }]);
      await directory.sync();
      rows.view();
      await rows.commit([{ id: 2, bytes }]);
    },
    read: (path) => closing(openRows(path), (rows) => [rows.read(1), rows.read(2)]),
    expected: [bytes, bytes],
  },
  "a database that was loaded and then committed": {
    write: async (path) => {
      const directory = await openDirectory(path);
      const rows = openRows(path);
      await rows.load([{ id: 1, bytes }]);
      await rows.commit([{ id: 2, bytes }]);
      await directory.sync();
    },
    read: (path) => closing(openRows(path), (rows) => [rows.read(1), rows.read(2)]),
    expected: [bytes, bytes],
  },
};

async function openJournal(path: string): Promise<FileLogBackend> {
  return new FileLogBackend(await openDirectory(path), 1_024);
}

function openRows(path: string): SqliteRows {
  return new SqliteRows(join(path, "state-1"));
}

async function closing<Resource extends { close(): Promise<void> }>(
  opening: Resource | Promise<Resource>,
  read: (resource: Resource) => unknown,
): Promise<unknown> {
  const resource = await opening;
  try {
    return await read(resource);
  } finally {
    await resource.close();
  }
}
