import type { RaftEntry } from "../../src/raft/log.ts";
import type { Configuration, MemberId } from "../../src/raft/membership.ts";
import { haveSameVoters, votersChanged } from "../../src/raft/membership.ts";
import type { Message } from "../../src/raft/messages.ts";
import type { Persist, RaftStatus } from "../../src/raft/node.ts";
import type { Disk } from "../raft/disk.ts";
import { Violation } from "../raft/violation.ts";
import type { Committed } from "./facts.ts";

/*
 * Rules for single steps. Breaking one does no harm by itself, but may lead to a violation later.
 */

/** Checks that a message only promises what is durable. */
export function checkPromise(disk: Disk<unknown>, to: MemberId, message: Message): void {
  const { hard, snapshot, lastIndex } = disk;
  if (message.kind === "vote-reply" && message.granted && !message.pre) {
    const holds =
      hard && (hard.term > message.term || (hard.term === message.term && hard.vote === to));
    if (!holds) throw new Violation("votes before its vote is durable");
  }
  if (message.kind === "vote-request" && !message.pre && (hard?.term ?? 0) < message.term) {
    throw new Violation("campaigns before its own vote is durable");
  }
  if (message.kind === "bootstrap-reply" && message.granted) {
    const promised = hard?.acceptor?.promised;
    const holds = (promised?.number ?? 0) >= message.ballot.number;
    if (!holds) throw new Violation("promises or accepts a genesis record before that is durable");
  }
  if (message.kind !== "append-reply" || !message.accepted) return;
  if (Math.max(lastIndex, snapshot?.meta.index ?? 0) < message.index) {
    throw new Violation("confirms before it is durable");
  }
}

/**
 * Checks that consecutive configurations differ by at most one voter, and that the previous one is
 * committed and confirmed by a second entry. A leader may revert a change that it does not know to
 * be committed.
 */
export function checkConfigurations(
  status: RaftStatus,
  disk: Disk<unknown>,
  committed: readonly Committed[],
  batch: Persist,
): void {
  const { role, commit, term } = status;
  for (const { index, configuration, term: entryTerm } of batch.entries) {
    if (!configuration || role !== "leader" || entryTerm !== term) continue;
    const before = configurationBefore(index, disk, batch.entries);
    const changed = votersChanged(before.configuration, configuration);
    if (changed > 1) {
      throw new Violation(`quorum overlap: configuration ${index} changes more than one voter`);
    }
    const first = configurationBefore(before.index, disk, batch.entries);
    const goesBack = first.index > 0 && haveSameVoters(first.configuration, configuration);
    if (goesBack && before.index > commit) continue;
    if (!committed.some(([, , inTerm]) => inTerm === term)) {
      throw new Violation(`quorum overlap: configuration ${index} before a commit in its term`);
    }
    if (before.index > commit) {
      throw new Violation(
        `quorum overlap: configuration ${index} follows one that is not committed`,
      );
    }
    const isConfirmed =
      first.index === 0 || haveSameVoters(first.configuration, before.configuration);
    if (changed > 0 && !isConfirmed) {
      throw new Violation(
        `quorum overlap: configuration ${index} follows one that is not confirmed`,
      );
    }
  }
}

/**
 * The configuration whose voters committed a position: the one in force there, or the previous one
 * if that change was reverted in the same commit.
 */
export function committedBy(index: number, disk: Disk<unknown>, commit: number): Found {
  const inForce = configurationBefore(index + 1, disk, []);
  const before = configurationBefore(inForce.index, disk, []);
  const next = disk.entries.find((entry) => entry.configuration && entry.index > inForce.index);
  if (!next?.configuration || next.index > commit || before.index === 0) return inForce;
  return haveSameVoters(before.configuration, next.configuration) ? before : inForce;
}

interface Found {
  readonly index: number;
  readonly configuration: Configuration;
}

/** The last configuration before a position, on a disk or in the added entries. */
function configurationBefore(
  index: number,
  { snapshot, entries }: Disk<unknown>,
  added: readonly RaftEntry[],
): Found {
  const meta = snapshot?.meta;
  let found = {
    index: meta?.configurationIndex ?? 0,
    configuration: meta?.configuration ?? { members: [] },
  };
  for (const entry of [...entries, ...added]) {
    const { configuration } = entry;
    if (configuration && entry.index < index) found = { index: entry.index, configuration };
  }
  return found;
}
