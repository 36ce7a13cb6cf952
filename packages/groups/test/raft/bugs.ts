import type { Patch } from "@mosaik/simulator/plant";

/** A bug, and the patches that plant it in the sources. */
export interface Bug {
  readonly bug: string;
  readonly patches: readonly Patch[];
}

/**
 * Bugs of the Raft core, numbered as in a table of known bugs of other systems. Each is found by
 * the simulation, by the exploration of small worlds, or by both.
 */
export const coreBugs = {
  "1": {
    bug: "votes twice in a term",
    patches: [{ from: "core.vote === undefined || core.vote === from;", to: "true;" }],
  },
  "3": {
    bug: "votes for a log that is behind",
    patches: [
      {
        from: "return lastTerm > log.lastTerm || (lastTerm === log.lastTerm && lastIndex >= log.lastIndex);",
        to: "return true;",
      },
    ],
  },
  "4": {
    bug: "commits entries of earlier terms by counting",
    patches: [{ from: "log.termAt(held) !== core.term", to: "false" }],
  },
  "5": {
    bug: "confirms its own last index",
    patches: [{ from: "confirm(core, from, last);", to: "confirm(core, from, log.lastIndex);" }],
  },
  "7": {
    bug: "truncates the log at entries that it already has",
    patches: [
      {
        from: "if (term === entry.term) continue;",
        to: "if (term === entry.term && at > 0) continue;",
      },
    ],
  },
  "8": {
    bug: "appends at the end instead of at the index",
    patches: [
      {
        from: "    return { truncateFrom, entries: at === 0 ? entries : entries.slice(at) };",
        to: `    return {
      truncateFrom: undefined,
      entries: entries
        .filter((one) => log.termAt(one.index) !== one.term && one.term >= log.lastTerm)
        .map((one, after) => ({ ...one, index: log.lastIndex + 1 + after })),
    };`,
      },
    ],
  },
  "9b": {
    bug: "counts a refusal as a confirmation",
    patches: [{ from: "if (message.accepted) {", to: "if (message.index >= 0) {" }],
  },
  "10a": {
    bug: "counts a voter twice",
    patches: [
      {
        from: "role.granted.add(from);",
        // biome-ignore lint/suspicious/noTemplateCurlyInString: this text is source code
        to: "role.granted.add(`${from} ${role.granted.size}` as MemberId);",
      },
      {
        from: "if (hasMajority(core.voteQuorums, (voter) => candidate.granted.has(voter))) {",
        to: "if (core.voteQuorums.some(({ length }) => candidate.granted.size * 2 > length)) {",
      },
    ],
  },
  "10b": {
    bug: "counts votes of another ballot",
    patches: [
      {
        from: "if (message.ballot !== role.ballotTerm || message.pre !== role.pre) return;",
        to: "",
      },
    ],
  },
  "11a": {
    bug: "answers strong reads without asking a majority",
    patches: [{ from: "if (!confirmed) return;", to: "" }],
  },
  "11b": {
    bug: "answers strong reads before a commit of its own term",
    patches: [{ from: "if (core.commit < leader.firstIndex) return;", to: "" }],
  },
  "11c": {
    bug: "takes a request for a read for a confirmation, although its sender follows another leader",
    patches: [
      {
        from: "if (term !== core.term || core.commit < leader.firstIndex) return false;",
        to: "if (core.commit < leader.firstIndex) return false;",
      },
    ],
  },
  "11d": {
    bug: "answers a follower's request for a read before a commit of its own term",
    patches: [
      {
        from: "if (term !== core.term || core.commit < leader.firstIndex) return false;",
        to: "if (term !== core.term) return false;",
      },
    ],
  },
  "11e": {
    bug: "takes any member's request for a read for the confirmation of a majority",
    patches: [
      {
        from: "return hasMajority(core.voteQuorums, (id) => id === core.id || hasConfirmed(id));",
        to: "return core.voteQuorums.length > 0 || hasConfirmed(core.id);",
      },
    ],
  },
  "12": {
    bug: "reuses the number of a read round",
    patches: [{ from: "leader.round++;", to: "leader.round = 1;" }],
  },
  "15": {
    bug: "counts only connected members for a majority",
    patches: [
      {
        from: "return this.membership.voterSets(this.commit);",
        to: "return this.membership.voterSets(this.commit).map((voters) => voters.filter((id) => id === this.id || this.bonds.has(id)));",
      },
      {
        from: "return sets.length === 1 ? sets : sets.filter((voters) => voters.includes(this.id));",
        to: "return sets.map((voters) => voters.filter((id) => id === this.id || this.bonds.has(id)));",
      },
    ],
  },
  "16a": {
    bug: "changes members before a commit of its own term",
    patches: [
      {
        from: "return membership.latestIndex <= commit && firstIndex <= commit;",
        to: "return membership.latestIndex <= commit;",
      },
    ],
  },
  "16b": {
    bug: "starts a change of members before the last one is committed",
    patches: [
      {
        from: "return membership.latestIndex <= commit && firstIndex <= commit;",
        to: "return firstIndex <= commit;",
      },
    ],
  },
  "16c": {
    bug: "changes the voters again before the last change is confirmed",
    patches: [
      {
        from: "return isConfirmed || haveSameVoters(latest, next) ? next : latest;",
        to: "return next;",
      },
    ],
  },
  "16d": {
    bug: "never reverts a change that its new voters cannot commit",
    patches: [{ from: "if (!latest || !old) return undefined;", to: "return undefined;" }],
  },
  "17": {
    bug: "counts learners for a majority",
    patches: [
      {
        from: "return this.membership.voterSets(this.commit);",
        to: "return [this.membership.latest.members.map(({ id }) => id)];",
      },
      {
        from: "return sets.length === 1 ? sets : sets.filter((voters) => voters.includes(this.id));",
        to: "return sets && [this.membership.latest.members.map(({ id }) => id)];",
      },
    ],
  },
  "18b": {
    bug: "an older snapshot replaces newer state",
    patches: [
      { from: "if (meta.index <= core.commit) return confirm(core, from, core.commit);", to: "" },
    ],
  },
  "20": {
    bug: "accepts a commit index beyond the entries that match",
    patches: [
      { from: "Math.min(message.commit, Math.max(last, core.commit))", to: "message.commit" },
      { from: "commit: Math.min(progress.match, core.commit),", to: "commit: core.commit," },
    ],
  },
  "21b": {
    bug: "accepts fetched entries with other commands",
    patches: [
      {
        from: "entries: has ? log.slice(fromIndex, most, limits.appendBytesMax) : [],",
        to: 'entries: has ? log.slice(fromIndex, most, limits.appendBytesMax).map((entry) => ({ ...entry, kind: entry.kind === "command" ? "noop" : entry.kind, data: entry.data.subarray(0, 0) })) : [],',
      },
      { from: "if (rangeDigest(range.entries, core.hash) === range.digest)", to: "if (true)" },
    ],
  },
  "25": {
    bug: "a heartbeat carries a commit index that the member has not confirmed",
    patches: [{ from: "commit: Math.min(progress.match, core.commit)", to: "commit: core.commit" }],
  },
  "26a": {
    bug: "campaigns without a pre-vote, and does not reset its election timer when it votes",
    patches: [
      {
        from: "startElection(core, { pre: true, forced: false, ballotTerm: core.term + 1 });",
        to: "campaign(core, false);",
      },
      {
        from: "const fresh = !message.forced && !hasSteppedDown && core.hasFreshLeader;",
        to: "const fresh = false;",
      },
      { from: "if (granted) core.resetElectionTimer();", to: "" },
    ],
  },
  "26b": {
    bug: "retries an append at the position that was rejected",
    patches: [{ from: "Math.min(index - 1, hintIndex)", to: "Math.max(index, hintIndex)" }],
  },
} as const satisfies Readonly<Record<string, Bug>>;
