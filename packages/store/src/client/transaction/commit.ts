import { isMosaikError, MosaikError, type Result } from "@mosaik/primitives";
import { placesMax } from "../../config.ts";
import { type Call, call } from "../../engine/operation.ts";
import { moveNoticeOf } from "../../engine/spaces/subject-location.ts";
import { checkReadsSignature, recordAffinity } from "../../engine/transaction/operations.ts";
import { followDefinitions } from "../bounds.ts";
import type { KeyspaceClient, OrderOptions } from "../client.ts";
import type { Lease } from "../leases.ts";
import { waitOutOutage } from "../patience.ts";
import { collectionsOf } from "../requests.ts";
import type { HeldReservation } from "../reserver.ts";
import type { Attempt } from "./attempt.ts";
import type { ScheduledAttempt } from "./line.ts";
import { behindOthers } from "./round.ts";

/** The calls that go first in a commit, or a function that makes them from the result of the callback. */
export type Fences<Value> = readonly Call[] | ((value: Value) => readonly Call[]);

/** What holds for every commit of one transaction. */
export interface CommitTerms<Value> {
  readonly client: KeyspaceClient;
  readonly fences: Fences<Value>;
  readonly lease: Lease | undefined;
  /** The caller's signal. */
  readonly signal: AbortSignal | undefined;
  /** Aborts with that signal, or when the time is up. */
  readonly deadline: AbortSignal;
}

/** Why an attempt has to be repeated. It has certainly written nothing. */
export interface LostAttempt {
  readonly conflict: MosaikError;
  /** Whether the data nodes have found the conflict in its commit. */
  readonly isOfCommit?: boolean;
  /** Whether the next attempt must not read uncommitted writes. */
  readonly mustLead?: boolean;
}

/** The errors with which a commit can be refused for its content before its reads are checked. */
const uncheckedCodes: readonly string[] = ["TOO_LARGE", "NOT_ALLOWED", "INCOMPATIBLE"];

/** @throws if the transaction has been aborted, is out of time, or has lost its lock. */
export function checkCanGoOn({ deadline, lease }: CommitTerms<never>): void {
  deadline.throwIfAborted();
  if (lease === undefined || lease.isHeld) return;
  const message = "the lock of the transaction is no longer held, so nothing was written";
  throw new MosaikError("LEASE_LOST", message, { cause: lease.signal.reason });
}

/** Commits an attempt, or validates one that writes nothing. Its result or error stands unless a loss is returned. */
export async function commitAttempt<Value>(
  terms: CommitTerms<Value>,
  scheduled: ScheduledAttempt,
  result: Result<Value, unknown>,
): Promise<LostAttempt | undefined> {
  const { client, signal, deadline } = terms;
  const { attempt } = scheduled;
  if (!result.ok && !attempt.isDependent) return undefined;
  checkCanGoOn(terms);
  let isSent = false;
  let onlyReads = true;
  try {
    const fences = result.ok ? fencesOf(terms, result.value) : [];
    const used = [...attempt.collections, ...collectionsOf(fences)];
    const locating = waitOutOutage(client, deadline, () =>
      client.together(used, { signal: deadline }),
    );
    if (locating !== undefined) await locating;
    const following =
      result.ok &&
      waitOutOutage(client, deadline, () =>
        followDefinitions(client, attempt.collections, { signal: deadline }),
      );
    if (following) await following;
    // A reservation is of no use in the space that the collections have left.
    const reservation = used.every((one) => client.at(one) === scheduled.home)
      ? scheduled.reservation
      : undefined;
    const writes = result.ok ? attempt.writes() : [];
    const { inheritedFrom } = attempt;
    onlyReads = writes.length === 0 && fences.every(({ operation }) => operation.access === "read");
    isSent = true;
    if (!onlyReads) {
      const calls = [...fences, ...attempt.checks(), ...writes];
      attempt.committed(await send(client, calls, terms, reservation));
    } else if (inheritedFrom !== undefined) {
      // The data nodes take no write that consists only of checks. Nobody needs its outcome after the deadline.
      const calls = [...fences, ...attempt.checks(), call(inheritedFrom, recordAffinity, null)];
      await send(client, calls, { signal: deadline, deadline }, reservation);
    } else {
      // All reads were made at one version, which is the place of this transaction in the order of all writes.
      await Promise.all(fences.map((fence) => client.read(fence, { signal, isUnordered: true })));
      reportAffinities(client, attempt, fences);
    }
    return undefined;
  } catch (thrown) {
    const error = isSent && attempt.canExplain ? await attempt.explain(thrown) : thrown;
    if (isMosaikError(error, "CONFLICT") && isSent) return { conflict: error, isOfCommit: true };
    // An error that comes before the checks may rest on writes that are never committed. And the failure of a mere
    // validation, even an unknown outcome, is not the caller's: at the head of a round, the attempt needs none.
    const isInconclusive =
      onlyReads || (isMosaikError(error) && uncheckedCodes.includes(error.code));
    if (attempt.isDependent && isInconclusive) return { conflict: behindOthers(), mustLead: true };
    throw error;
  }
}

function fencesOf<Value>({ fences, lease }: CommitTerms<Value>, value: Value): readonly Call[] {
  const own = typeof fences === "function" ? fences(value) : fences;
  return lease === undefined ? own : [lease.check, ...own];
}

async function send(
  client: KeyspaceClient,
  calls: readonly Call[],
  { signal, deadline }: Pick<OrderOptions, "signal" | "deadline">,
  reservation: HeldReservation | undefined,
): Promise<readonly unknown[]> {
  // A commit that has read nothing needs no reservation. It can be held up like a plain write, so it is sent like one.
  const isReserved =
    reservation !== undefined &&
    calls.some(({ operation }) => operation.name === checkReadsSignature.name);
  if (!isReserved) reservation?.[Symbol.dispose]();
  try {
    const write = () => client.write(calls, { signal, deadline, isUnordered: true });
    const waitForMove = (error: unknown) => (moveNoticeOf(error) ? write() : Promise.reject(error));
    const { outputs } = await (isReserved
      ? reservation.commit(calls, signal).catch(waitForMove)
      : write());
    return outputs;
  } catch (error) {
    if (!signal?.aborted || error !== signal.reason) throw error;
    const message =
      "the transaction was aborted while its commit was under way, so it may or may not have been applied";
    throw new MosaikError("UNKNOWN_OUTCOME", message, { cause: error });
  }
}

/** For each client, the sets of collections that it has reported as read together. */
const reportedAffinities = new WeakMap<KeyspaceClient, Set<string>>();

/**
 * Data nodes learn from writes which collections a move must not part. A transaction that only reads therefore sends
 * one write that changes nothing, the first time that this node reads those collections together.
 */
function reportAffinities(client: KeyspaceClient, attempt: Attempt, fences: readonly Call[]): void {
  const { collections } = attempt;
  if (collections.length + fences.length < 2) return;
  const reported = reportedAffinities.get(client) ?? new Set<string>();
  const key = JSON.stringify([...collections, ...collectionsOf(fences)].map(({ name }) => name));
  if (reported.has(key)) return;
  if (reported.size >= placesMax) reported.clear();
  reportedAffinities.set(client, reported.add(key));
  const affinities = collections.map((one) => call(one, recordAffinity, null));
  // A node that may only read cannot report anything.
  client.write([...fences, ...affinities], { isUnordered: true, isInternal: true }).catch(() => {});
}
