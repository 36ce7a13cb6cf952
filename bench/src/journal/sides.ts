import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import type { HardState, RaftEntry } from "@mosaik/groups";
import { fileStorage } from "@mosaik/groups/node";
import { digest, type GroupId, type PeerId } from "@mosaik/primitives";
import { ClassicLevel } from "classic-level";

/** A log on disk: an append resolves when its entries are synced. */
export interface DurableLog {
  append(entries: readonly RaftEntry[]): Promise<void>;
  close(): Promise<void>;
}

/** The storages that are compared, by name; each opens a log in an empty folder. */
export const sides = {
  ours: openJournal,
  sqlite: openSqlite,
  leveldb: openLevel,
} as const satisfies Record<string, (folder: string) => Promise<DurableLog>>;

const hard: HardState = { instance: "bench", term: 1, vote: undefined, commit: 0 };

async function openJournal(folder: string): Promise<DurableLog> {
  const group = digest("bench", "journal") as GroupId; // of a group that no node joins
  const peer = digest("bench", "journal") as string as PeerId; // of a node that never runs
  const log = await fileStorage(folder).open({ group, peer, freshIncarnation: "bench" });
  return {
    append: (entries) =>
      log.append({
        hard,
        snapshot: undefined,
        truncateFrom: undefined,
        entries,
        compactTo: undefined,
      }),
    close: () => log.close(),
  };
}

/** A row an entry, a transaction a batch; what SQLite's manual says for durable transactions in WAL mode. */
async function openSqlite(folder: string): Promise<DurableLog> {
  const database = new DatabaseSync(join(folder, "log.sqlite"));
  database.exec("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL");
  database.exec("CREATE TABLE log (position INTEGER PRIMARY KEY, term INTEGER, data BLOB)");
  const insert = database.prepare("INSERT INTO log VALUES (?, ?, ?)");
  return {
    async append(entries) {
      database.exec("BEGIN");
      for (const { index, term, data } of entries) insert.run(index, term, data);
      database.exec("COMMIT");
    },
    async close() {
      database.close();
    },
  };
}

/** A key an entry, a synced batch a batch. */
async function openLevel(folder: string): Promise<DurableLog> {
  const database = new ClassicLevel<string, Uint8Array>(join(folder, "level"), {
    valueEncoding: "view",
  });
  await database.open();
  return {
    append: (entries) =>
      database.batch(
        entries.map(({ index, term, data }) => ({
          type: "put",
          key: `${String(index).padStart(16, "0")}:${term}`,
          value: data,
        })),
        { sync: true },
      ),
    close: () => database.close(),
  };
}
