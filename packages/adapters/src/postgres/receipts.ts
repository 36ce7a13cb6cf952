import {
  type Call,
  type CollectionDefinition,
  type CollectionRef,
  call,
  callsOfEntries,
  checkReads,
  defineAttachedMap,
  deleteEntries,
  encodeKey,
  encodeValue,
  followDefinitions,
  inBatches,
  type Key,
  type KeyspaceClient,
  type OutboxEntry,
  pageEntriesMax,
  receiptsName,
  type SharedMap,
  storeReceipt,
  superjsonCodec,
  targetOfEntry,
} from "mosaik/internal/adapters";
import * as v from "valibot";
import { RowId } from "./rows.ts";

/**
 * The key of a receipt is `[outbox, id of its first row]`, and its value lists the ids of its rows. The entry `[outbox,
 * ""]` is the claim.
 */
export type ReceiptMap = CollectionDefinition<SharedMap<[string, string], string[]>>;

const receiptSchemas = { key: v.tuple([v.string(), v.string()]), schema: v.array(RowId) };

/**
 * The receipts of all outboxes for one queue or log. They move with it to another space.
 *
 * @throws `RangeError` if the name of the target is too long.
 */
export function receiptMapOf(target: Pick<CollectionRef, "name" | "space">): ReceiptMap {
  return defineAttachedMap(target, receiptsName, receiptSchemas);
}

/** Whose receipts they are, and where they are kept. */
export interface ReceiptsInit {
  readonly client: KeyspaceClient;
  readonly map: ReceiptMap;
  readonly outbox: string;
  readonly signal: AbortSignal;
}

/**
 * A relay's fenced writes to one target. Each write stores a receipt, which says that its rows have been added and may
 * still be in the table.
 *
 * A relay claims a target by overwriting one entry in the map of receipts. The version of that entry is its fencing
 * token: each later write requires the entry to be unchanged. No write under an earlier claim can be applied any more,
 * so the receipts that the relay reads next are complete.
 *
 * The relay deletes the rows of those receipts, skips any that it cannot delete yet, and claims again whenever the
 * outcome of a write is unknown. A row that it reads has therefore never been added, and needs no lookup.
 */
export class Receipts {
  readonly #init: ReceiptsInit;
  readonly #fence: Call;
  /** The receipts of this outbox, each with its rows. */
  readonly #own = new Map<Key, readonly string[]>();

  /**
   * Claims a target, and returns the rows that were added under earlier claims. They include those of other outboxes,
   * because a database that has moved to another server counts as another outbox, but still has its rows.
   */
  static async claim(init: ReceiptsInit): Promise<{ receipts: Receipts; added: string[] }> {
    const { client, map, outbox, signal } = init;
    const claim = encodeKey([outbox, ""]);
    const { version } = await client.write([store(map, claim, [])], { signal, isInternal: true });
    const fence = call(map, checkReads, { version, present: [claim], absent: [], ranges: [] });
    const receipts = new Receipts(init, fence);
    const added: string[] = [];
    for await (const [key, ids] of map.createHandle(client).entries({ signal })) {
      if (key[0] === outbox && ids.length > 0) receipts.#own.set(encodeKey(key), ids);
      added.push(...ids);
    }
    return { receipts, added };
  }

  private constructor(init: ReceiptsInit, fence: Call) {
    this.#init = init;
    this.#fence = fence;
  }

  /**
   * Adds the jobs, events or signals of some rows, and stores their receipt in the same write.
   *
   * @throws `CONFLICT` if the claim has ended.
   */
  async add(ids: readonly string[], entries: readonly OutboxEntry[]): Promise<void> {
    const { client, map, outbox, signal } = this.#init;
    // During a deploy, the rows of one batch come from different definitions.
    const following = followDefinitions(client, entries.map(targetOfEntry), { signal });
    if (following !== undefined) await following;
    const key = encodeKey([outbox, ids[0] ?? ""]);
    await this.#write([store(map, key, ids), ...callsOfEntries(entries)]);
    this.#own.set(key, ids);
  }

  /**
   * The receipts of this outbox that list none of the `undeleted` rows. PostgreSQL must have confirmed the deletion of
   * all other delivered rows.
   */
  obsolete(undeleted: readonly string[]): Key[] {
    const kept = new Set(undeleted);
    return [...this.#own].flatMap(([key, ids]) =>
      kept.size > 0 && ids.some((id) => kept.has(id)) ? [] : [key],
    );
  }

  /** Removes receipts that are {@link obsolete}. */
  async remove(obsolete: readonly Key[]): Promise<void> {
    for (const key of obsolete) this.#own.delete(key);
    for (const keys of inBatches(obsolete, { itemsMax: pageEntriesMax })) {
      await this.#write([call(this.#init.map, deleteEntries, keys)]);
    }
  }

  #write(calls: readonly Call[]): Promise<unknown> {
    const { client, signal } = this.#init;
    return client.write([this.#fence, ...calls], { signal, isInternal: true });
  }
}

function store(map: ReceiptMap, key: Key, ids: readonly string[]): Call {
  return call(map, storeReceipt, { key, value: encodeValue(superjsonCodec, ids) });
}
