import { superjsonCodec } from "@mosaik/primitives";
import { inBatches } from "@mosaik/primitives/internal";
import type { CollectionDefinition, SharedMap } from "@mosaik/store";
import {
  type Call,
  type CollectionRef,
  call,
  callsOfEntries,
  checkReads,
  defineAttachedMap,
  deleteEntries,
  encodeKey,
  encodeValue,
  followDefinitions,
  type Key,
  type KeyspaceClient,
  type OutboxEntry,
  pageEntriesMax,
  receiptsName,
  storeReceipt,
  targetOfEntry,
} from "@mosaik/store/internal";
import * as v from "valibot";
import { RowId } from "./rows.ts";

/** A key is an outbox and the first row of a write, and its value lists the rows. The key of a claim has no row. */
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
 * The writes of a relay to one target, under one claim. A receipt says that its rows have been added and may still be in
 * the table.
 *
 * A relay claims a target by overwriting an entry among its receipts, and each later write requires that entry to be
 * unchanged. So no write under an earlier claim can be applied any more, and the receipts that are read next are
 * complete. The relay deletes their rows, does not read those that it cannot delete yet, and claims again at the first
 * doubt about a write. So a row that it reads has never been added, and it need not look for its receipt.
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
    const { version } = await client.write([store(map, claim, [])], { signal });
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

  /** The receipts of this outbox, except those of some rows. PostgreSQL must have confirmed the deletion of all others. */
  spent(undeleted: readonly string[]): Key[] {
    const kept = new Set(undeleted);
    return [...this.#own].flatMap(([key, ids]) =>
      kept.size > 0 && ids.some((id) => kept.has(id)) ? [] : [key],
    );
  }

  /** Removes receipts that are {@link spent}. */
  async remove(spent: readonly Key[]): Promise<void> {
    for (const key of spent) this.#own.delete(key);
    for (const keys of inBatches(spent, { itemsMax: pageEntriesMax })) {
      await this.#write([call(this.#init.map, deleteEntries, keys)]);
    }
  }

  #write(calls: readonly Call[]): Promise<unknown> {
    const { client, signal } = this.#init;
    return client.write([this.#fence, ...calls], { signal });
  }
}

function store(map: ReceiptMap, key: Key, ids: readonly string[]): Call {
  return call(map, storeReceipt, { key, value: encodeValue(superjsonCodec, ids) });
}
