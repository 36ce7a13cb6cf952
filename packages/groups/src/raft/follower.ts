import { type Log, type RaftEntry, rangeBytes, rangeDigest } from "./log.ts";
import type { MemberId } from "./membership.ts";
import type {
  Append,
  CheckpointRange,
  Fetch,
  FetchReply,
  Heartbeat,
  InstallSnapshot,
  LogCheckpoint,
} from "./messages.ts";
import { type Core, type Fetching, install } from "./state.ts";

/*
 * The handling of messages from a leader: Raft §5.3 and §7.
 *
 * 1. Only a proven difference is truncated, never committed entries (R7).
 * 2. Confirmed entries are durable, and equal to the leader's log (R4, R6).
 * 3. Every append is answered, except for one that fits and only carries the commit index. A lower
 *    term is answered with the present one (R6, R15).
 */

/**
 * Accepts the sender as the leader of its term. Returns false if that term is over or has another
 * leader.
 */
function acceptsLeader(core: Core, from: MemberId, term: number): boolean {
  // A deposed leader must neither change our log nor delay our election (R15).
  if (term < core.term) return false;
  // A term has at most one leader, so a second claim is a bug or an attack. Following both would
  // put different entries at the same position and term, which no later check could detect.
  if (term === core.term && core.leader !== undefined && core.leader !== from) {
    core.refuseMessage(from, "another member leads this term");
    return false;
  }
  if (term === core.term && core.role.state === "leader") {
    core.refuseMessage(from, "this member leads this term");
    return false;
  }
  if (term > core.term || core.role.state !== "follower" || core.leader !== from) {
    core.follow(term, from);
  }
  core.leaderContactMs = core.now;
  core.restartElectionTimer();
  return true;
}

function confirm(core: Core, to: MemberId, index: number): void {
  // Backpressure: without confirmations the leader's window fills up, and it sends no more entries.
  if (core.isBacklogFull) {
    core.withheld = { to, index: Math.max(index, core.withheld?.index ?? 0) };
    return;
  }
  // The leader counts this reply as a copy, so it waits until the entries are on disk. Otherwise a
  // crash could leave a committed entry on less than a majority (R4).
  core.sendAfter(core.durability.generation, to, {
    kind: "append-reply",
    instance: core.instance,
    term: core.term,
    accepted: true,
    index,
    hintIndex: 0,
    hintTerm: 0,
  });
}

/** Starts or ends the backpressure from the state machine. */
export function onApplyBacklog(core: Core, isFull: boolean): void {
  core.isBacklogFull = isFull;
  if (isFull) return;
  const { withheld } = core;
  core.withheld = undefined;
  // We may have stopped following that leader within its term, for example because our data has
  // become suspect. We must then confirm nothing (R19). A later term has cleared `withheld`
  // already.
  if (withheld && withheld.to === core.leader) confirm(core, withheld.to, withheld.index);
  core.observer?.resume(core);
}

function refuse(core: Core, to: MemberId, prevIndex: number, hintIndex: number): void {
  core.sendAfter(core.durability.hardGeneration, to, {
    kind: "append-reply",
    instance: core.instance,
    term: core.term,
    accepted: false,
    index: prevIndex,
    hintIndex,
    hintTerm: core.log.termAt(hintIndex) ?? 0,
  });
}

/** Appends entries that fit the log, or replies with a hint where the logs may match. */
export function onAppend(core: Core, from: MemberId, message: Append): void {
  const { log } = core;
  const { prevIndex, prevTerm, entries } = message;
  if (!acceptsLeader(core, from, message.term)) {
    return refuse(core, from, prevIndex, Math.min(prevIndex, log.lastIndex));
  }
  core.sentCommit = message.commit;
  // If we have the leader's previous entry, with the same term, the logs are equal up to there. If
  // not, appending would leave a gap or keep a deposed leader's entries. The hint lets the leader
  // skip whole terms instead of probing entry by entry (R6). Positions before our snapshot need no
  // check, because they are committed.
  if (prevIndex >= log.baseIndex && log.termAt(prevIndex) !== prevTerm) {
    core.feed.heard(core, message.commit);
    return refuse(core, from, prevIndex, log.lastNotAfter(prevIndex, prevTerm));
  }
  const last = prevIndex + entries.length;
  if (last >= log.baseIndex) adopt(core, entries);
  // Confirm the end of this message, not the end of our log. Beyond it we may have entries from an
  // old leader, which this leader would count as copies of its own (R6).
  if (message.answered) confirm(core, from, last);
  // For the same reason, commit only as far as the logs are known to agree. Otherwise we could
  // apply an old leader's entry that is about to be replaced (R15).
  core.commitTo(Math.min(message.commit, Math.max(last, core.commit)));
  core.feed.heard(core, message.commit);
}

/** Makes the log equal to entries that follow a position known to match. */
function adopt(core: Core, entries: readonly RaftEntry[]): void {
  const { truncateFrom, entries: added } = reconcile(entries, core.log);
  if (truncateFrom !== undefined) core.truncateFrom(truncateFrom);
  if (added.length === 0) return;
  for (const entry of added) core.append(entry);
  core.durability.appended();
}

/** Works out how an append changes a log. Only entries with a proven conflict are removed (R7). */
function reconcile(entries: readonly RaftEntry[], log: Log): Reconciled {
  for (const [at, entry] of entries.entries()) {
    if (entry.index <= log.baseIndex) continue;
    const term = log.termAt(entry.index);
    // Messages arrive late and twice. If we truncated at an entry that we already have, an old
    // message could remove later entries that we have confirmed since (R7).
    if (term === entry.term) continue;
    const truncateFrom = term === undefined ? undefined : entry.index;
    return { truncateFrom, entries: at === 0 ? entries : entries.slice(at) };
  }
  return { truncateFrom: undefined, entries: [] };
}

interface Reconciled {
  /** The first position where the logs differ; absent if none does. */
  readonly truncateFrom: number | undefined;
  /** The entries to append afterwards. */
  readonly entries: readonly RaftEntry[];
}

/** Handles a heartbeat and confirms its read round. */
export function onHeartbeat(core: Core, from: MemberId, message: Heartbeat): void {
  if (acceptsLeader(core, from, message.term)) {
    // A heartbeat's commit index never exceeds what we have confirmed. If it is beyond our log, our
    // disk has gone back in time, and we must stop counting as a copy (R19).
    if (message.commit > core.log.lastIndex) return core.suspectState();
    core.commitTo(message.commit);
    core.feed.heard(core, message.commit + (message.lag ?? 0));
    postponeTick(core);
  } else if (message.term === core.term) return;
  // A deposed leader gets a reply too, and learns of the later term from it. A rival in the same
  // term gets none, because a reply would confirm its strong reads (R10).
  core.sendAfter(core.durability.hardGeneration, from, {
    kind: "heartbeat-reply",
    instance: core.instance,
    term: core.term,
    round: message.round,
    isSlow: core.adaptiveTimeout.isExtended,
  });
}

/**
 * Lets a member that has no periodic work sleep until the next heartbeat is late. It must not sleep until its election,
 * because a late tick is how the driver notices that the process was paused.
 */
function postponeTick(core: Core): void {
  const mustSayHello = core.mayHaveLostData || !core.membership.find(core.id);
  if (mustSayHello || core.unmetMembers.size > 0 || core.logFetch) return;
  core.helloDeadlineMs = core.now + 1.25 * core.limits.heartbeatMs;
}

/** Installs a staged snapshot, unless everything that it covers is already committed here. */
export function onSnapshot(core: Core, from: MemberId, message: InstallSnapshot): void {
  const { meta } = message;
  // If the offered snapshot is gone, the sender substitutes a later snapshot, which may be from a
  // later term than its offer. Installing that would put our log ahead of our term.
  if (meta.term > message.term) return;
  if (!acceptsLeader(core, from, message.term)) return refuse(core, from, meta.index, 0);
  // A late or repeated snapshot must not take the state machine back in time.
  if (meta.index <= core.commit) return confirm(core, from, core.commit);
  // We already have the snapshot's last entry. Installing it would discard the entries after it,
  // which we may have confirmed (R7).
  if (core.log.termAt(meta.index) === meta.term) {
    core.commitTo(meta.index);
    return confirm(core, from, meta.index);
  }
  install(core, meta);
  core.logFetch = undefined;
  confirm(core, from, meta.index);
}

/** Starts to fetch the log up to the leader's checkpoint from other members (R13). */
export function onCheckpoint(core: Core, from: MemberId, message: LogCheckpoint): void {
  if (!acceptsLeader(core, from, message.term)) return;
  const { fromIndex, ranges } = message;
  core.sentCommit = Math.max(core.sentCommit, ranges.at(-1)?.index ?? 0);
  // The fetched entries must continue our log, or they would leave a gap.
  if (fromIndex < core.log.baseIndex || fromIndex > core.log.lastIndex) return;
  core.logFetch = new LogFetch(message, from);
  core.logFetch.fetch(core);
}

/** Adopts fetched entries that lead up to a checkpoint. */
function onLogFetched(core: Core, from: MemberId, entries: readonly RaftEntry[]): void {
  const last = entries.at(-1);
  // We may have stopped following that leader during the download, for example because our data has
  // become suspect. We must then confirm nothing (R19).
  if (!last || core.leader !== from) return;
  // The leader's digests show that these are its committed entries (R13).
  adopt(core, entries);
  confirm(core, from, last.index);
  core.commitTo(last.index);
}

/**
 * Tells the leader that no member serves the log up to its checkpoint, so that it sends the entries
 * itself (R13).
 */
function onLogFetchFailed(core: Core, leader: MemberId, fromIndex: number): void {
  if (core.leader === leader) confirm(core, leader, fromIndex);
}

/** A range of the missing log, fetched from one provider at a time. */
interface FetchedRange extends CheckpointRange {
  readonly from: number;
  entries: RaftEntry[];
  /** The size of the received entries, in bytes. */
  got: number;
  provider: MemberId | undefined;
  deadlineMs: number;
}

/**
 * The download of a missing part of the log from several members in parallel, to relieve the leader
 * (R13).
 *
 * 1. A range counts only if all of it matches the digest in the leader's checkpoint. No more bytes
 * are kept, or hashed at once, than the leader announced.
 * 2. A provider that fails or sends other entries is not asked again. One that does not deliver a
 * whole range in time, in any number of replies, loses it to another, and is asked again only if
 * all others are late too; after the second time it is not.
 * 3. Entries that were not requested, or no longer from this provider, are ignored.
 * 4. The log changes only once all ranges are complete.
 * 5. If no provider is left, the leader is told at once.
 */
class LogFetch implements Fetching {
  readonly #leader: MemberId;
  readonly #fromIndex: number;
  readonly #ranges: readonly FetchedRange[];
  readonly #bytes: number;
  /** Providers, and how often each was late. */
  readonly #providers: Map<MemberId, number>;

  constructor(checkpoint: LogCheckpoint, leader: MemberId) {
    this.#leader = leader;
    this.#fromIndex = checkpoint.fromIndex;
    this.#providers = new Map(checkpoint.providers.map((id) => [id as MemberId, 0])); // ids as sent by the leader
    let from = checkpoint.fromIndex + 1;
    this.#ranges = checkpoint.ranges.map((announced) => {
      const range = { ...announced, from, entries: [], got: 0, provider: undefined, deadlineMs: 0 };
      from = announced.index + 1;
      return range;
    });
    this.#bytes = checkpoint.ranges.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** Requests open ranges from idle providers, and reassigns overdue ranges. */
  fetch(core: Core): void {
    const end = this.#ranges.at(-1)?.index ?? 0;
    if (core.commit >= end)
      core.logFetch = undefined; // the leader has sent the entries meanwhile
    else if (this.#bytes > core.limits.uncommittedBytesMax) this.#giveUp(core);
    else if (this.#ranges.every(isWhole)) this.#finish(core);
    else {
      this.#dropLate(core);
      this.#askIdle(core);
    }
  }

  /** Handles entries from a provider. */
  received(core: Core, from: MemberId, message: FetchReply): void {
    const range = this.#askedOf(from);
    // Ignore a late reply for a range that was reassigned, and a duplicate.
    if (!range || message.fromIndex !== range.from + range.entries.length) return;
    range.got += rangeBytes(message.entries);
    const isFitting = range.got <= range.bytes && follows(range, message);
    // Stop at the size that the leader announced, so that a provider cannot fill our memory (R14).
    if (message.entries.length === 0 || !isFitting) return this.#reject(core, range, from);
    range.entries.push(...message.entries);
    if (!isWhole(range)) return this.#ask(core, range, from);
    // The provider may have a damaged disk or a conflicting log. Only the digest shows that these
    // are the leader's entries (R13).
    if (rangeDigest(range.entries, core.hash) === range.digest) this.fetch(core);
    else this.#reject(core, range, from);
  }

  /** Handles a lost bond: the member's range goes to another provider. */
  vanished(core: Core, member: MemberId): void {
    if (!this.#providers.has(member)) return;
    const range = this.#askedOf(member);
    if (range) drop(range);
    this.fetch(core);
  }

  #askedOf(provider: MemberId): FetchedRange | undefined {
    return this.#ranges.find((one) => one.provider === provider && !isWhole(one));
  }

  #dropLate(core: Core): void {
    for (const range of this.#ranges) {
      const { provider } = range;
      if (provider === undefined || isWhole(range) || core.now < range.deadlineMs) continue;
      drop(range);
      const times = (this.#providers.get(provider) ?? 0) + 1;
      if (times < lateTimesMax) this.#providers.set(provider, times);
      else this.#providers.delete(provider);
    }
  }

  #askIdle(core: Core): void {
    const bonded = [...this.#providers].filter(([id]) => core.bonds.has(id));
    if (bonded.length === 0) return this.#giveUp(core);
    const least = Math.min(...bonded.map(([, times]) => times));
    const idle = bonded.filter(([id, times]) => times === least && !this.#askedOf(id));
    for (const range of this.#ranges) {
      if (isWhole(range) || range.provider !== undefined) continue;
      const [provider] = idle.shift() ?? [];
      if (provider === undefined) return;
      range.provider = provider;
      range.deadlineMs = core.now + fetchTimeoutMs(core, range);
      this.#ask(core, range, provider);
    }
  }

  #ask(core: Core, range: FetchedRange, provider: MemberId): void {
    core.send(provider, {
      kind: "fetch",
      instance: core.instance,
      term: core.term,
      fromIndex: range.from + range.entries.length,
      toIndex: range.index,
    });
  }

  #reject(core: Core, range: FetchedRange, provider: MemberId): void {
    this.#providers.delete(provider);
    drop(range);
    this.fetch(core);
  }

  #finish(core: Core): void {
    core.logFetch = undefined;
    const entries = this.#ranges.flatMap((range) => range.entries);
    const { log } = core;
    // Our log may have been truncated or compacted during the download, so check again that it
    // fits.
    const rises = (log.termAt(this.#fromIndex) ?? 0) <= (entries[0]?.term ?? 0);
    const fits = this.#fromIndex >= log.baseIndex && this.#fromIndex <= log.lastIndex;
    if (rises && fits) onLogFetched(core, this.#leader, entries);
  }

  /** Leaves the rest to the leader, without further waiting. */
  #giveUp(core: Core): void {
    core.logFetch = undefined;
    onLogFetchFailed(core, this.#leader, this.#fromIndex);
  }
}

/** Number of late ranges after which a provider is not asked again. */
const lateTimesMax = 2;

/** Time limit for a whole range: one timeout for each reply that it needs at the limits. */
function fetchTimeoutMs({ limits }: Core, { from, index, bytes }: FetchedRange): number {
  const answers = Math.min(index - from + 1, Math.ceil(bytes / limits.appendBytesMax));
  return answers * 2 * limits.minElectionMs;
}

function isWhole({ entries, from, index }: FetchedRange): boolean {
  return entries.length === index - from + 1;
}

/** Withdraws a range from its provider. */
function drop(range: FetchedRange): void {
  range.entries = [];
  range.got = 0;
  range.provider = undefined;
}

function follows(range: FetchedRange, message: FetchReply): boolean {
  let index = message.fromIndex;
  let term = range.entries.at(-1)?.term ?? 0;
  for (const entry of message.entries) {
    if (entry.index !== index || entry.term < term || index > range.index) return false;
    term = entry.term;
    index++;
  }
  return true;
}

/** Answers another member's request with committed entries, as many as fit. */
export function onFetch(core: Core, from: MemberId, message: Fetch): void {
  const { log, limits } = core;
  const { fromIndex } = message;
  // Serve only committed entries, because later entries may still be replaced (R13). An empty reply
  // makes the member ask someone else.
  const to = Math.min(message.toIndex, core.commit);
  const has = fromIndex > log.evictedIndex && fromIndex <= to;
  const most = Math.min(limits.fetchEntriesMax, to - fromIndex + 1);
  core.send(from, {
    kind: "fetch-reply",
    instance: core.instance,
    term: core.term,
    fromIndex,
    entries: has ? log.slice(fromIndex, most, limits.appendBytesMax) : [],
  });
}
