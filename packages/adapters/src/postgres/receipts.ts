import { inBatches, superjsonCodec } from "@mosaik/primitives";
import {
  type Call,
  type CollectionDefinition,
  call,
  defineMap,
  deleteEntries,
  encodeKey,
  encodeValue,
  type Key,
  type KeyspaceClient,
  type Leadership,
  pageEntriesMax,
  type SharedMap,
  setEntries,
} from "@mosaik/store";
import * as v from "valibot";
import { RowId } from "./rows.ts";

/** The receipts of all outboxes. A key is the outbox and the first row of a write, and its value lists the rows. */
const ReceiptMap: CollectionDefinition<SharedMap<[string, string], string[]>> = defineMap(
  "outbox.receipts",
  { key: v.tuple([v.string(), v.string()]), schema: v.array(RowId) },
);

/**
 * The writes of a relay in one term. A receipt says that its rows have been added and may still be in the table.
 *
 * A term begins by deleting the rows of all receipts, and ends at the first doubt about a write or a deletion. No write
 * of an earlier term can be applied after that beginning, because each is fenced. A row that cannot be deleted yet
 * is not read. So a row that the relay reads has never been added, and the relay need not look for its receipt.
 */
export class Receipts {
  readonly #client: KeyspaceClient;
  readonly #outbox: string;
  readonly #leadership: Leadership;
  /** The receipts of this outbox, each with its rows. */
  readonly #own = new Map<Key, readonly string[]>();

  constructor(client: KeyspaceClient, outbox: string, leadership: Leadership) {
    this.#client = client;
    this.#outbox = outbox;
    this.#leadership = leadership;
  }

  get size(): number {
    return this.#own.size;
  }

  /**
   * Returns the rows that earlier terms have added. It includes those of other outboxes, because a database that has
   * moved to another server counts as another outbox, but still has its rows.
   */
  async load(): Promise<string[]> {
    const { signal } = this.#leadership;
    const rows: string[] = [];
    for await (const [key, ids] of ReceiptMap.createHandle(this.#client).entries({ signal })) {
      if (key[0] === this.#outbox) this.#own.set(encodeKey(key), ids);
      rows.push(...ids);
    }
    PLANTED: if (globalThis.plantedBug === "no-receipt") return [];
    return rows;
  }

  /** Carries out the calls that add some rows, and stores their receipt in the same write. */
  async add(ids: readonly string[], calls: readonly Call[]): Promise<void> {
    const key = encodeKey([this.#outbox, ids[0] ?? ""]);
    const entries = [[key, encodeValue(superjsonCodec, ids)]] as const;
    await this.#write([call(ReceiptMap, setEntries, { entries, lifetime: "forever" }), ...calls]);
    this.#own.set(key, ids);
  }

  /** Removes the receipts of this outbox, except those of some rows. PostgreSQL must have confirmed the deletion of all others. */
  async clear(undeleted: readonly string[]): Promise<void> {
    const kept = new Set(undeleted);
    const spent = [...this.#own].flatMap(([key, ids]) =>
      ids.some((id) => kept.has(id)) ? [] : [key],
    );
    for (const key of spent) this.#own.delete(key);
    PLANTED: if (globalThis.plantedBug === "leaks-receipts") spent.shift();
    for (const keys of inBatches(spent, { itemsMax: pageEntriesMax })) {
      await this.#write([call(ReceiptMap, deleteEntries, keys)]);
    }
  }

  #write(calls: readonly Call[]): Promise<unknown> {
    const { lease, signal } = this.#leadership;
    PLANTED: if (globalThis.plantedBug === "unfenced-relay") return this.#client.write(calls);
    return this.#client.write([lease.check, ...calls], { signal });
  }
}
