import type { PeerId } from "@mosaik/primitives";
import {
  defineCustomMachine,
  type Group,
  type Groups,
  type GroupTimings,
  type GroupTuning,
  lanTimings,
} from "../src/index.ts";
import type { SnapshotMeta } from "../src/raft/log.ts";
import { memoryStorage } from "../src/storage/memory/index.ts";
import type { GroupLog, LogStorage, SnapshotSource } from "../src/storage/port.ts";
import { testKey } from "./cluster.ts";

const recordBytes = 64 * 1_024;

/** Snapshots are due at its multiples, unless the state is large. */
export const snapshotEntries = 20;

function* firstOf(records: readonly Uint8Array[], count: number): Generator<Uint8Array> {
  for (const record of records.slice(0, count)) yield record;
}

/** A machine whose state grows by a number of records with each command. */
const Grower = defineCustomMachine("grower", {
  create: () => {
    const records: Uint8Array[] = [];
    return {
      records,
      snapshot: () => firstOf(records, records.length),
      restore: (chunk: Uint8Array) => void records.push(chunk),
    };
  },
  apply: {
    grow: ({ records }, count: number) => {
      for (let left = count; left > 0; left--) {
        const at = records.length;
        records.push(new Uint8Array(recordBytes).fill(at, at % 1_000));
      }
      return records.length;
    },
  },
  query: { records: ({ records }) => records },
});
/** A handle to a group of growers. */
export type GrowerGroup = Group<typeof Grower>;

/** Options of a member in a test's group. */
export interface GrowerInit {
  readonly timings?: GroupTimings;
  readonly tuning?: GroupTuning;
}

/** A member that counts the reads of snapshot chunks from its storage. */
export class Member<Node extends { readonly peer: PeerId; readonly groups: Groups }> {
  readonly node: Node;
  reads = 0;
  /** Snapshots of its own state that are in force or were. */
  saved = 0;
  /** Of the snapshot that was read from last. */
  chunks = 0;
  /** Replaces a read. `count` is the number of the read. */
  instead: (read: () => Promise<Uint8Array>, count: number) => Promise<Uint8Array> = (read) =>
    read();
  #group: GrowerGroup | undefined;

  constructor(node: Node) {
    this.node = node;
  }

  get group(): GrowerGroup {
    if (this.#group === undefined) throw new Error("it has not joined");
    return this.#group;
  }

  async join(founders: number, { timings = lanTimings, tuning }: GrowerInit = {}): Promise<void> {
    const storage = memoryStorage();
    const watched: LogStorage = {
      ...storage,
      open: async (opening) => this.#watched(await storage.open(opening)),
    };
    this.#group = await this.node.groups.join(Grower, {
      participation: "normal",
      key: testKey(),
      storage: watched,
      timings,
      founders,
      tuning: { snapshotEntries, snapshotTrailing: 2, ...tuning },
    });
  }

  /** Its whole local state. */
  async records(): Promise<readonly Uint8Array[]> {
    return (await this.group.query("records")).value;
  }

  #watched(log: GroupLog): GroupLog {
    const openSnapshot = async (): Promise<SnapshotSource | undefined> => {
      const source = await log.openSnapshot();
      if (source === undefined) return undefined;
      this.chunks = source.chunks;
      return {
        ...source,
        read: (chunk) => this.instead(() => source.read(chunk), ++this.reads),
      };
    };
    const saveSnapshot = async (meta: SnapshotMeta): Promise<boolean> => {
      const isSaved = await log.saveSnapshot(meta);
      if (isSaved) this.saved++;
      return isSaved;
    };
    return new Proxy(log, {
      get(target, name) {
        if (name === "saveSnapshot") return saveSnapshot;
        if (name === "openSnapshot") return openSnapshot;
        const value: unknown = Reflect.get(target, name, target);
        return typeof value === "function" ? value.bind(target) : value;
      },
    });
  }
}
