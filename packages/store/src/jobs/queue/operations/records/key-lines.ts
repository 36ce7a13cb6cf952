import { invariant, layout } from "@mosaik/primitives/internal";
import { keyLayout, type WriteContext } from "../../../../engine/operation.ts";
import {
  counterKey,
  counterKeyBytes,
  type Key,
  noValue,
  prefixRange,
  readCounter,
  type Table,
  take,
} from "../../../../engine/table.ts";
import { counterLayout } from "../../../../items/fields.ts";
import { queueLimits } from "../limits.ts";
import { idInIndex, indexPrefixes, rankOf } from "./job-index.ts";
import { hasEnded, type JobRecord } from "./job-record.ts";
import {
  type KeyRecord,
  keyRecordLayout,
  lineKey,
  lineRange,
  type PlaceInLine,
} from "./key-record.ts";
import type { QueueHead, QueueRules } from "./queue-head.ts";
import { queueKeys } from "./queue-keys.ts";
import type { WaitingAges } from "./waiting-ages.ts";

/** A key that a write has used. */
interface KeyLine extends KeyRecord {
  readonly key: Key;
  readonly wasStored: boolean;
  /** The sorted places that this write has added. If the workers keep up, they are gone before they have to be stored. */
  readonly newPlaces: (PlaceInLine & { readonly sinceMs: number })[];
  /** Its key in the ready index, and the one that the table has; `undefined` if there is none. */
  readyEntry: Key | undefined;
  storedReadyEntry: Key | undefined;
}

/** What {@link KeyLines} shares with the write that it is a part of. */
interface LinesInit {
  readonly table: Table;
  readonly context: WriteContext;
  readonly head: QueueHead;
  readonly rules: QueueRules;
  readonly ages: WaitingAges;
  /** Makes sure that the timer of the queue expires at a time or earlier. */
  wakeBy(atMs: number): void;
}

/**
 * The changes of one write to the jobs that have a key.
 *
 * 1. The waiting jobs of a key stand in its line: first those that hold the key, then the others, each in the order of
 *    adding. Parked jobs go before all of them. Only the first job of a line can start.
 * 2. A job holds its key from its first start until it ends. No more jobs take a key than its concurrency allows.
 *    An aborted run counts like one more holder until its handler has returned; see key-holds.ts.
 * 3. A key whose first job may start has one entry in the ready index, so keys that must wait are never searched.
 *    Each start sends the key to the end of that index. The jobs without a key together take part like one key.
 * 4. A key without a waiting job, a holder, a hold or a start that counts against its rate limit has no entry at all.
 */
export class KeyLines {
  readonly #init: LinesInit;
  readonly #lines = new Map<Key, KeyLine>();
  /** The lines whose entries in the ready index may be out of date. */
  readonly #unsettled = new Set<KeyLine>();
  /** The sorted ready entries that this write has made, and the next ones in the table. Both may have been used since. */
  readonly #newEntries: Key[] = [];
  #storedEntries: Key[] = [];
  /** The number of stored ready entries that had to be taken back, because the limits have been lowered. */
  #withdrawnEntries = 0;
  /** Whether a key has had to let the job without a key go first that is about to start. */
  #isPlainNext = false;

  constructor(init: LinesInit) {
    this.#init = init;
  }

  /** Notes that a job with a key has entered its state. */
  enter(key: Key, id: Key, job: JobRecord): void {
    const line = this.#count(key, job, 1);
    if (line === undefined || job.state !== "waiting") return;
    const place = { entry: lineKey(line, id, job), rank: rankOf(job), sinceMs: job.atMs };
    const at = line.newPlaces.findLastIndex(({ entry }) => entry < place.entry) + 1;
    line.newPlaces.splice(at, 0, place);
  }

  /** Notes that a job with a key has left its state. */
  leave(key: Key, id: Key, job: JobRecord): void {
    const line = this.#count(key, job, -1);
    if (line === undefined || job.state !== "waiting") return;
    const entry = lineKey(line, id, job);
    const at = line.newPlaces.findIndex((place) => place.entry === entry);
    if (at >= 0) return void line.newPlaces.splice(at, 1);
    this.#init.table.delete(entry);
    this.#init.ages.remove(job.atMs);
    if (line.firstStored?.entry === entry) line.firstStored = undefined;
  }

  /** Counts the hold of an aborted run in or out. */
  countHold(key: Key, change: 1 | -1): void {
    const line = this.#line(key);
    line.holds += change;
    this.#init.head.keys.holds += change;
    this.#unsettled.add(line);
  }

  /**
   * Merges the first waiting jobs without a key with the first jobs of the keys whose turn it is. It yields keys that
   * have the form of the index of waiting jobs, and the caller must start each job before it asks for the next.
   *
   * @param plain - the first `limit` keys of the index of waiting jobs from `start` on.
   */
  *roundRobin(plain: readonly Key[], start: Key, limit: number): Generator<Key> {
    const from = queueKeys.readyKey + start.slice(1);
    let at = 0;
    for (let left = limit; left > 0; left--) {
      const line = this.#nextLine(from, left);
      const next = plain[at];
      const rank = next === undefined ? Number.POSITIVE_INFINITY : readCounter(next, 1);
      this.#isPlainNext = rank === line?.rank && this.#init.head.keys.plainOrder < line.readyOrder;
      if (line !== undefined && line.rank <= rank && !this.#isPlainNext) {
        const place = this.#firstPlace(line);
        invariant(place !== undefined, "a ready key has a waiting job");
        yield indexPrefixes.waiting +
          counterKey(line.rank) +
          counterKey(0) +
          idInIndex(place.entry);
      } else if (next === undefined) return;
      else {
        at++;
        yield next;
      }
    }
  }

  /** Whether a job or an aborted run holds a key, or a job waits for it. */
  isInUse(key: Key): boolean {
    const line = this.#lines.get(key);
    if (line !== undefined) return line.waiting + line.holders + line.holds > 0;
    return this.#init.table.get(queueKeys.keyRecord + key) !== undefined;
  }

  /** The rank of the first job with a key that may start; `Infinity` if there is none. */
  firstRank(): number {
    return this.#nextLine(queueKeys.readyKey, 1)?.rank ?? Number.POSITIVE_INFINITY;
  }

  /** Whether a job that holds its key may start from outside its line, without overtaking or exceeding the rate limit. */
  mayResume(key: Key, id: Key, job: JobRecord): boolean {
    const line = this.#line(key);
    const { keyRateJobs } = this.#init.rules;
    if (keyRateJobs > 0 && line.recentStarts >= keyRateJobs) return false;
    if (this.#awaitsHandlers(line)) return false;
    const first = this.#firstPlace(line);
    return first === undefined || lineKey(line, id, job) < first.entry;
  }

  /** Records the start of a job that is being assigned. Returns whether its run counts against the rate limit of a key. */
  recordStart({ key }: JobRecord, token: number, startBy: number): boolean {
    const { table, head } = this.#init;
    if (key === null) {
      if (this.#isPlainNext) head.keys.plainOrder = token;
      return false;
    }
    const line = this.#line(key);
    this.#clearReady(line);
    const { keyRateJobs, keyRateMs } = this.#init.rules;
    if (keyRateJobs === 0) return false;
    table.put(startKey(startBy, token), layout.encode(keyLayout, key));
    line.recentStarts++;
    head.keys.recentStarts++;
    this.#init.wakeBy(startBy + keyRateMs);
    return true;
  }

  /** Lets a run count from its real start instead of its latest possible one, as the rate limit of the queue does. */
  started(token: number, startBy: number, startedBy: number): void {
    const { table, head } = this.#init;
    if (head.keys.recentStarts === 0 || startedBy >= startBy) return;
    const entry = table.get(startKey(startBy, token));
    if (entry === undefined) return;
    table.delete(startKey(startBy, token));
    table.put(startKey(startedBy, token), entry.value);
    this.#init.wakeBy(startedBy + this.#init.rules.keyRateMs);
  }

  /** Stops counting a run that has never started. */
  withdrawStart(token: number, startBy: number): void {
    const entry = this.#init.table.get(startKey(startBy, token));
    if (entry !== undefined) this.#forgetStart(startKey(startBy, token), entry.value);
  }

  /** Call it before the rules change. Under higher limits, keys that have had to wait may be able to go on. */
  changeRules(next: QueueRules): void {
    const { keyConcurrency, keyRateJobs } = this.#init.rules;
    const isSame = next.keyConcurrency === keyConcurrency && next.keyRateJobs === keyRateJobs;
    if (isSame || this.#init.head.keys.waiting === 0) return;
    this.#init.table.put(queueKeys.review, layout.encode(keyLayout, ""));
    this.#init.wakeBy(this.#init.context.now);
  }

  /** Applies changed rules to the next batch of keys, if there are any left. */
  review(): void {
    const { table, context } = this.#init;
    const cursor = table.get(queueKeys.review);
    if (cursor === undefined) return;
    const range = prefixRange(queueKeys.keyRecord);
    const start = queueKeys.keyRecord + layout.decode(keyLayout, cursor.value);
    const keys = take(table, { ...range, start }, queueLimits.batchJobs + 1).map(([entry]) =>
      entry.slice(1),
    );
    for (const key of keys) this.#unsettled.add(this.#line(key));
    const next = keys[queueLimits.batchJobs];
    if (next === undefined) return void table.delete(queueKeys.review);
    table.put(queueKeys.review, layout.encode(keyLayout, next));
    this.#init.wakeBy(context.now);
  }

  /** Removes a batch of the starts that no longer count against a rate limit, and sets the timer for the next. */
  forgetStarts(): void {
    const { table, head, context } = this.#init;
    if (head.keys.recentStarts === 0) return;
    const over: (readonly [Key, Uint8Array])[] = [];
    let nextAt: number | undefined;
    for (const [entry, { value }] of table.scan(prefixRange(queueKeys.keyStarts))) {
      const endsAt = readCounter(entry, 1) + this.#init.rules.keyRateMs;
      if (endsAt > context.now || over.length >= queueLimits.batchJobs) {
        nextAt = endsAt;
        break;
      }
      over.push([entry, value]);
    }
    for (const [entry, value] of over) this.#forgetStart(entry, value);
    if (nextAt !== undefined) this.#init.wakeBy(nextAt);
  }

  /** Stores each changed record once. */
  store(): void {
    const { table, head, ages } = this.#init;
    this.#settleAll();
    for (const line of this.#lines.values()) {
      line.firstStored = this.#firstPlace(line);
      for (const { entry, rank, sinceMs } of line.newPlaces) {
        table.put(entry, layout.encode(counterLayout, rank));
        ages.add(sinceMs);
      }
      if (line.readyEntry !== line.storedReadyEntry && line.readyEntry !== undefined) {
        table.put(line.readyEntry, noValue);
        head.keys.ready++;
      }
      const entry = queueKeys.keyRecord + line.key;
      if (line.waiting + line.holders + line.holds + line.recentStarts > 0)
        table.put(entry, layout.encode(keyRecordLayout, line));
      else if (line.wasStored) table.delete(entry);
    }
  }

  /** Counts a job in or out, and returns its line unless the key has no interest in the job. */
  #count(key: Key, job: JobRecord, change: 1 | -1): KeyLine | undefined {
    const isHolder = job.holdsKey && !hasEnded(job.state);
    if (!isHolder && job.state !== "waiting") return undefined;
    const line = this.#line(key);
    if (isHolder) line.holders += change;
    if (job.state === "waiting") {
      line.waiting += change;
      this.#init.head.keys.waiting += change;
    }
    this.#unsettled.add(line);
    return line;
  }

  #line(key: Key): KeyLine {
    const known = this.#lines.get(key);
    if (known !== undefined) return known;
    const stored = this.#init.table.get(queueKeys.keyRecord + key);
    const record = stored && layout.decode(keyRecordLayout, stored.value);
    const readyEntry = record && record.readyOrder > 0 ? readyEntryOf(record, key) : undefined;
    const line: KeyLine = {
      number: record?.number ?? this.#init.context.nextToken(),
      waiting: record?.waiting ?? 0,
      holders: record?.holders ?? 0,
      holds: record?.holds ?? 0,
      recentStarts: record?.recentStarts ?? 0,
      rank: record?.rank ?? 0,
      readyOrder: record?.readyOrder ?? 0,
      key,
      wasStored: record !== undefined,
      newPlaces: [],
      firstStored: record?.firstStored,
      readyEntry,
      storedReadyEntry: readyEntry,
    };
    this.#lines.set(key, line);
    return line;
  }

  #firstPlace(line: KeyLine): PlaceInLine | undefined {
    const [firstNew] = line.newPlaces;
    if (line.waiting === line.newPlaces.length) return firstNew;
    if (line.firstStored === undefined) {
      const [first] = take(this.#init.table, lineRange(line).all, 1);
      invariant(first !== undefined, "the waiting jobs of a key are in its line");
      line.firstStored = { entry: first[0], rank: layout.decode(counterLayout, first[1].value) };
    }
    return firstNew !== undefined && firstNew.entry < line.firstStored.entry
      ? firstNew
      : line.firstStored;
  }

  /** The first job of a line, if the limits of its key let it start. */
  #startable(line: KeyLine): PlaceInLine | undefined {
    const { keyConcurrency, keyRateJobs } = this.#init.rules;
    if (keyRateJobs > 0 && line.recentStarts >= keyRateJobs) return undefined;
    const first = this.#firstPlace(line);
    if (first === undefined || line.holders + line.holds < keyConcurrency) return first;
    if (this.#awaitsHandlers(line)) return undefined;
    // A job that runs again needs no further share of the key, and the others are waiting for it to end.
    return first.entry < lineRange(line).holdersEnd ? first : undefined;
  }

  /** Whether even a job that holds the key has to wait, because it would run beside too many aborted handlers. */
  #awaitsHandlers({ holders, holds }: KeyLine): boolean {
    return holds > 0 && holders + holds > this.#init.rules.keyConcurrency;
  }

  #settleAll(): void {
    for (const line of this.#unsettled) this.#settle(line);
    this.#unsettled.clear();
  }

  /** Marks a key as ready if its first job may start, and clears that if not. A ready key keeps its order. */
  #settle(line: KeyLine): void {
    const first = this.#startable(line);
    if (first === undefined) return this.#clearReady(line);
    if (line.readyOrder > 0 && line.rank === first.rank) return;
    const readyOrder = line.readyOrder > 0 ? line.readyOrder : this.#init.context.nextToken();
    this.#clearReady(line);
    line.readyOrder = readyOrder;
    line.rank = first.rank;
    const entry = readyEntryOf(line, line.key);
    line.readyEntry = entry;
    this.#newEntries.splice(this.#newEntries.findLastIndex((other) => other < entry) + 1, 0, entry);
  }

  #clearReady(line: KeyLine): void {
    if (line.storedReadyEntry !== undefined) {
      this.#init.table.delete(line.storedReadyEntry);
      this.#init.head.keys.ready--;
    }
    line.readyOrder = 0;
    line.rank = 0;
    line.readyEntry = undefined;
    line.storedReadyEntry = undefined;
  }

  /** The first ready key from an entry on. Up to `expected` entries are read from the table at a time. */
  #nextLine(from: Key, expected: number): KeyLine | undefined {
    const { table, head, context } = this.#init;
    this.#settleAll();
    while (this.#withdrawnEntries < queueLimits.batchJobs) {
      let stored = this.#firstUnused(this.#storedEntries, from);
      if (stored === undefined && head.keys.ready > 0) {
        const range = { ...prefixRange(queueKeys.readyKey), start: from };
        this.#storedEntries = take(table, range, expected).map(([entry]) => entry);
        [stored] = this.#storedEntries;
      }
      const fresh = this.#firstUnused(this.#newEntries, from);
      const entry =
        fresh === undefined || (stored !== undefined && stored < fresh) ? stored : fresh;
      if (entry === undefined) return undefined;
      const line = this.#line(keyOfReadyEntry(entry));
      if (this.#startable(line) !== undefined) return line;
      // The key became ready under higher limits.
      this.#clearReady(line);
      this.#withdrawnEntries++;
    }
    this.#init.wakeBy(context.now);
    return undefined;
  }

  /** Removes the entries that are used or passed over from the front of a list, and returns the first that is left. */
  #firstUnused(entries: Key[], from: Key): Key | undefined {
    for (let [entry] = entries; entry !== undefined; [entry] = entries) {
      const line = this.#lines.get(keyOfReadyEntry(entry));
      if (entry >= from && (line === undefined || line.readyEntry === entry)) return entry;
      entries.shift();
    }
    return undefined;
  }

  #forgetStart(entry: Key, key: Uint8Array): void {
    const line = this.#line(layout.decode(keyLayout, key));
    this.#init.table.delete(entry);
    line.recentStarts--;
    this.#init.head.keys.recentStarts--;
    this.#unsettled.add(line);
  }
}

function readyEntryOf({ rank, readyOrder }: KeyRecord, key: Key): Key {
  return queueKeys.readyKey + counterKey(rank) + counterKey(readyOrder) + key;
}

function keyOfReadyEntry(entry: Key): Key {
  return entry.slice(1 + 2 * counterKeyBytes);
}

function startKey(atMs: number, token: number): Key {
  return queueKeys.keyStarts + counterKey(atMs) + counterKey(token);
}
