import { type Clock, MosaikError, type PeerId, type Random } from "@mosaik/primitives";
import { commandsBytesMax, commandsMax } from "../config.ts";
import type { Refusal } from "../raft/node.ts";
import type { Outcome } from "../replica/outcome.ts";
import type { Applied } from "../replica/replica.ts";

/** What the replicated state remembers of a frame. */
export type AppliedLookup<Result> = Applied<Result> | "forgotten" | "unseen";

/** Sends numbered frames of commands to the leader, and waits until they are applied here. */
export interface Sender<Result> {
  /** Identifies the sender's frames in the log. */
  readonly key: string;
  /** Handles a change of the leader or of the route to it. Frames in flight may be lost. */
  routeChanged(): void;
  /** Handles an applied frame of this sender. */
  applied(applied: Applied<Result>, findApplied: () => AppliedLookup<Result>): void;
  /** Handles a restored snapshot, which may contain pending commands. */
  restored(findApplied: (sequence: number) => AppliedLookup<Result>): void;
  /** Continues with the state of another member. */
  resume(isKnown: (sequence: number) => boolean): void;
  /** Gives up all pending commands. */
  abandon(error?: MosaikError): void;
  /** Fails all pending commands, and stops its timers. */
  close(error: MosaikError): void;
}

/**
 * The leader's answer to a request: the position of the first submitted command, or the read index.
 * `index` is undefined if the leader refused.
 */
export type LeaderAnswer = (index: number | undefined, refusal?: Refusal) => void;

/** Dependencies shared by all senders. */
export interface SenderInit<Result> {
  readonly clock: Clock;
  readonly random: Random;
  /** This node. */
  readonly peer: PeerId;
  /** Time limit for a command, ms. */
  readonly timeoutMs: number;
  /** Interval before a command is sent again, ms. */
  readonly retryMs: number;
  /** The last position applied here. */
  readonly position: () => number;
  /** True if a leader can be reached. */
  readonly isOpen: () => boolean;
  /** Why this node has no group, if there is more to say than that a leader is missing. */
  readonly whyNoGroup?: () => string | undefined;
  /** True while commands may be waiting on a full link, where copies of them would only add to the delay. */
  readonly isCongested?: () => boolean;
  /** True if a recent command has taken the machine longer than a turn of the event loop should, on average. */
  readonly hasSlowCommands?: () => boolean;
  /** Sends entries to the leader. */
  readonly submit: (entries: readonly Uint8Array[], answered: LeaderAnswer) => void;
  /** Records the duration of applied commands, ms. */
  readonly recordDuration: (ms: number) => void;
  /** Is called for each call of a session that fails with `OVERLOADED`. */
  readonly recordRefusal: () => void;
  /** Called when the sender has a new key. */
  readonly renamed: (sender: Sender<Result>, before: string) => void;
}

export function unknownOutcome(): MosaikError {
  const message = "the leader did not confirm the command; it may or may not have been applied";
  return new MosaikError("UNKNOWN_OUTCOME", message);
}

export function closedInFlight(cause: MosaikError): MosaikError {
  const message = `${cause.message}; the command had been sent, and may or may not be applied`;
  return new MosaikError("UNKNOWN_OUTCOME", message, { cause });
}

/** The error for a missing leader. */
export function noQuorum(whyNoGroup?: string): MosaikError {
  if (whyNoGroup !== undefined)
    return new MosaikError("NO_QUORUM", `${whyNoGroup}; the command or query was not sent`);
  return new MosaikError(
    "NO_QUORUM",
    "the group has no leader, so the command or query was not sent: more than half of its members must run",
  );
}

export function notSentInTime(): MosaikError {
  const message =
    "the group is behind with earlier commands, so this command was not sent and will not be applied: retry later, or send fewer commands";
  return new MosaikError("OVERLOADED", message);
}

export function tooManyPending(method: string): MosaikError {
  const message = `${commandsMax} commands or ${commandsBytesMax} bytes are already pending; await ${method} before sending more`;
  return new MosaikError("OVERLOADED", message);
}

type WithoutResult = Exclude<Outcome<unknown>, { kind: "result" }>;

/** The error of a command without a result. `outcomes` are those of its whole batch. */
export function commandFailed(
  outcome: WithoutResult,
  outcomes?: readonly Outcome<unknown>[],
): MosaikError {
  const batch = outcomes && { outcomes };
  switch (outcome.kind) {
    case "failed": {
      const message = `a command has failed, and the state may have changed: ${outcome.reason}. Find the error in the log of a member. To refuse a command, throw a \`Rejection\``;
      return new MosaikError("HANDLER_FAILED", message, { data: { ...batch } });
    }
    case "lost-result": {
      const message =
        "the command was applied, but its result cannot be encoded, so do not repeat it: the log of the node says what `apply` must not return";
      return new MosaikError("HANDLER_FAILED", message, { data: { ...batch } });
    }
    case "rejected": {
      const data = { reason: outcome.reason, ...batch };
      return new MosaikError("REJECTED", `the command was rejected: ${data.reason}`, { data });
    }
  }
}

/** The error of a batch whose first command without a result is `first`. A refusal must not hide a later failure. */
export function batchFailed(
  first: WithoutResult,
  outcomes: readonly Outcome<unknown>[],
): MosaikError {
  const worst =
    outcomes.find((outcome) => outcome.kind === "failed") ??
    outcomes.find((outcome) => outcome.kind === "lost-result");
  return commandFailed(worst ?? first, outcomes);
}
