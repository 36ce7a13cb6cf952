import type { Patch } from "@mosaik/simulator/plant";
import { type Bug, coreBugs } from "../raft/bugs.ts";
import type { FaultKind, Swarm } from "./swarm.ts";

/** A planted bug that the simulation must find. */
export interface Mutant extends Bug {
  readonly name: string;
  /** Changes the drawn configuration into one in which the bug shows. */
  readonly swarm?: (drawn: Swarm) => Swarm;
}

/** A configuration with these faults, and nodes with disks that may all lead. */
function withFaults(...faults: readonly FaultKind[]): (drawn: Swarm) => Swarm {
  return (drawn) => ({
    ...drawn,
    founders: 3,
    nodes: Array.from({ length: 5 }, () => ({ participation: "normal", durable: true })),
    faults: new Set(faults),
    startsCalm: true,
    faultEveryMs: 400,
    chaosMs: 8_000,
    thinkMs: 20,
    limits: { ...drawn.limits, maxAppendEntries: 1_024 },
  });
}

/** A configuration with these faults, and persistent machines that take checkpoints all the time. */
function withCheckpoints(...faults: readonly FaultKind[]): (drawn: Swarm) => Swarm {
  return (drawn) => {
    const swarm = withFaults("persistent", ...faults)(drawn);
    return { ...swarm, fsyncMs: 10, limits: { ...swarm.limits, snapshotEntries: 5 } };
  };
}

/** A configuration with slow disks and frequent elections, often with several candidates. */
function withElections(...faults: readonly FaultKind[]): (drawn: Swarm) => Swarm {
  return (drawn) => {
    const swarm = withFaults(...faults)(drawn);
    const timings = {
      heartbeatMs: 50,
      minElectionMs: 200,
      maxElectionMs: 220,
      demoteAfterMs: 60_000,
    };
    return {
      ...swarm,
      timings: { ...swarm.timings, ...timings },
      delayMs: 15,
      fsyncMs: 10,
      faultEveryMs: 800,
    };
  };
}

/** A configuration with a slow bootstrap, partitions and restarts of founders. */
function slowBootstrap(drawn: Swarm): Swarm {
  const swarm = withFaults("slow-starts", "partition", "power-loss")(drawn);
  const timings = {
    ...swarm.timings,
    heartbeatMs: 200,
    minElectionMs: 1_000,
    maxElectionMs: 1_500,
  };
  const slow = { delayMs: 50, fsyncMs: 40, faultEveryMs: 400, chaosMs: 6_000 };
  return { ...swarm, ...slow, timings, isNamed: false, startsCalm: false };
}

/** A configuration with nodes that keep all data in memory. */
function inMemory(drawn: Swarm): Swarm {
  const nodes = Array.from(
    { length: 4 },
    () => ({ participation: "normal", durable: false }) as const,
  );
  const faults = new Set<FaultKind>(["slow-gossip", "slow-seeds", "partition"]);
  const common = { founders: 1, isNamed: false, faultEveryMs: 1_000, chaosMs: 8_000 };
  // Instances whose log begins with a snapshot would not merge by themselves.
  const limits = { ...drawn.limits, snapshotEntries: 10_000 };
  return { ...drawn, ...common, nodes, faults, limits };
}

/** A configuration in which members often fetch snapshots. */
function withSnapshots(change: (drawn: Swarm) => Swarm): (drawn: Swarm) => Swarm {
  return (drawn) => {
    const swarm = change(drawn);
    const limits = {
      ...swarm.limits,
      snapshotEntries: 5,
      snapshotTrailing: 0,
      peerFetchEntries: 0,
    };
    return { ...swarm, limits };
  };
}

/** A configuration in which members that lag fetch the log from followers. */
function withPeerFetch(change: (drawn: Swarm) => Swarm): (drawn: Swarm) => Swarm {
  return (drawn) => {
    const swarm = change(drawn);
    return { ...swarm, limits: { ...swarm.limits, snapshotEntries: 10_000, peerFetchEntries: 3 } };
  };
}

/** A configuration in which members that lag are served from disk, and leaders change. */
function withLogOnDisk(drawn: Swarm): Swarm {
  const swarm = withFaults("isolate-leader", "partition", "kill", "busy-clients")(drawn);
  return { ...swarm, limits: { snapshotEntries: 10_000, logMemoryBytes: 0 } };
}

/** A bug of the Raft core. */
function coreBug(name: keyof typeof coreBugs, swarm: Mutant["swarm"]): Mutant {
  return { name, ...coreBugs[name], ...(swarm && { swarm }) };
}

/** Bootstraps the group before all nodes have answered: only then the other safeguards matter. */
const hastyBootstrap: Patch = {
  from: "if (!joined.value) return",
  to: "if (joined.value || !joined.value) return undefined; return",
};

/** Removes the checks of the sessions themselves, so that the model has to find their bugs. */
const uncheckedSessions: readonly Patch[] = [
  { from: "checkIsFresh(known, answer.sequence);", to: "" },
  { from: " || !isOrdered(session)", to: "" },
];

/** All planted bugs. The numbers refer to a table of known bugs of other systems. */
export const mutants: readonly Mutant[] = [
  coreBug("1", withElections("ring", "kill")),
  {
    name: "2",
    bug: "says its term and vote are durable before they are",
    patches: [
      {
        from: 'this.post({ kind: "persisted", sequence });\n',
        to: 'if (batch.entries.length > 0 || batch.snapshot) this.post({ kind: "persisted", sequence });\n',
      },
      {
        from: "const { sequence } = batch;",
        to: 'const { sequence } = batch; if (batch.entries.length === 0 && !batch.snapshot) this.#init.clock.soon(() => this.post({ kind: "persisted", sequence }));',
      },
    ],
    swarm: withElections("power-loss", "isolate-leader", "crash-all", "slow-disk"),
  },
  coreBug("3", withFaults("isolate-leader", "kill", "partition")),
  {
    name: "6",
    bug: "says that a batch is durable before it is",
    patches: [
      {
        from: "this.#written = storage.append({ ...batch, hard, inBackground }).then(",
        to: "void storage.append({ ...batch, hard, inBackground }).catch(() => {}); this.#written = Promise.resolve().then(",
      },
    ],
    swarm: withFaults("power-loss", "crash-all", "slow-disk"),
  },
  coreBug("7", withFaults("disconnects", "partition", "kill")),
  coreBug("9b", withFaults("isolate-leader", "disconnects", "kill")),
  coreBug("10b", withElections("isolate-leader", "partition", "crash-all")),
  coreBug("11a", withElections("isolate-leader", "pause", "transfer")),
  coreBug("11b", withElections("isolate-leader", "transfer", "slow-disk")),
  coreBug("11d", withElections("isolate-leader", "transfer", "slow-disk")),
  {
    name: "11f",
    bug: "a strong query shares a request for a read index that was sent before it",
    patches: [
      {
        from: "this.#waiting.push({ deadlineMs: clock.monotonic() + timeoutMs, ready, failed });",
        to: "const read = { deadlineMs: clock.monotonic() + timeoutMs, ready, failed }; if (this.#round) this.#round.reads = [...this.#round.reads, read]; else this.#waiting.push(read);",
      },
    ],
    swarm: withElections("busy-clients"),
  },
  coreBug("12", withElections("isolate-leader", "one-way", "pause")),
  {
    name: "13",
    bug: "confuses commands of two sessions that have the same number",
    patches: [
      {
        from: "this.#sessions.get(key)?.applied(applied, findApplied);",
        to: "for (const session of this.#sessions.values()) session.applied(applied, findApplied);",
      },
    ],
    swarm: withFaults("isolate-leader"),
  },
  {
    name: "14a",
    bug: "a command that is sent again takes effect again",
    patches: [
      ...uncheckedSessions,
      {
        from: "const verdict = this.#sessions.admit(frame, entry.index);",
        to: 'this.#sessions.admit(frame, entry.index); const verdict = "fresh" as const;',
      },
    ],
    swarm: withFaults("isolate-leader", "partition", "disconnects"),
  },
  {
    name: "14b",
    bug: "snapshots lose the record of applied commands",
    patches: [
      {
        from: "return { size: sessions.length, horizon: this.#horizon, records: written(sessions) };",
        to: "return { size: 0, horizon: this.#horizon, records: written(sessions.slice(0, 0)) };",
      },
    ],
    swarm: withSnapshots(withFaults("isolate-leader", "partition", "wipe")),
  },
  {
    name: "14c",
    bug: "commands of a session are sent out of order, and applied in that order",
    patches: [
      ...uncheckedSessions,
      {
        from: 'if (sequence <= session.last) return "duplicate";',
        to: 'if (sequence <= settled || session.answers.some((one) => one.sequence === sequence)) return "duplicate";',
      },
      { from: "sequence > session.last + 1 || sequence - settled", to: "sequence - settled" },
      {
        from: "pending.map((frame) => ({",
        to: "pending.toReversed().map((frame) => ({",
      },
    ],
    swarm: withFaults("isolate-leader"),
  },
  coreBug("15", (drawn) => ({
    ...withFaults("partition", "isolate-leader")(drawn),
    faultEveryMs: 5_000,
    chaosMs: 25_000,
  })),
  {
    name: "18",
    bug: "continues from a snapshot that is not durable",
    patches: [
      {
        from: "finish: () => this.#guard(() => this.#chunks.syncSnapshot(id)),",
        to: "finish: async () => {},",
      },
    ],
    swarm: withSnapshots(withFaults("power-loss", "crash-all")),
  },
  {
    name: "19",
    bug: "recovery cuts the log at the first bad record",
    patches: [
      {
        from: 'if (this.#state === "broken") this.#corrupt(',
        to: 'if (this.#state === "corrupt") this.#corrupt(',
      },
      {
        from: "if (record?.change.header && record.sequence > this.#sequence + 1) {",
        to: 'if (record?.change.header && this.#state === "sound") {',
      },
      {
        from: "const acknowledged = mark?.sequence ?? 0;",
        to: "const acknowledged = 0;",
      },
      {
        from: "if (!mark || mark.sequence < this.#first) return true;",
        to: "if (!mark || mark.sequence < this.#first || mark.sequence > this.#sequence) return true;",
      },
    ],
    swarm: withFaults("corrupt", "kill"),
  },
  coreBug("20", withFaults("partition", "isolate-leader")),
  coreBug("21b", withPeerFetch(withFaults("isolate-leader", "partition", "kill", "pause"))),
  {
    name: "22",
    bug: "starts with an empty disk under its old member id",
    patches: [
      {
        from: "const freshIncarnation = encodeHex(context.random.bytes(8));",
        to: "const freshIncarnation = encodeHex(new Uint8Array(8));",
      },
    ],
    swarm: withFaults("wipe", "isolate-leader"),
  },
  coreBug("25", withFaults("isolate-leader", "partition")),
  coreBug("26a", (drawn) => ({
    ...withElections("partition", "isolate-leader")(drawn),
    faultEveryMs: 2_000,
    chaosMs: 15_000,
  })),
  coreBug("26b", withFaults("partition", "kill", "isolate-leader")),
  {
    name: "unconfirmed-snapshot",
    bug: "does not confirm a snapshot that is offered a second time",
    patches: [
      {
        from: "if (!isNeeded(message.meta)) return install(from, message);",
        to: "if (!isNeeded(message.meta)) return;",
      },
    ],
    swarm: withSnapshots(withFaults("disconnects", "wipe", "partition")),
  },
  {
    name: "bootstrap-by-timeout",
    bug: "a node bootstraps the group after a timeout, even if it has not met the others",
    patches: [hastyBootstrap],
    swarm: (drawn) => {
      const swarm = withFaults("slow-starts")(drawn);
      const nodes = swarm.nodes.slice(0, 3);
      return { ...swarm, nodes, founders: 1, isNamed: false, seeds: "first", startsCalm: false };
    },
  },
  {
    name: "two-genesis-records",
    bug: "a founder accepts several genesis records",
    patches: [
      hastyBootstrap,
      {
        from: "const granted = acceptor === undefined || !isLater(acceptor.promised, ballot);",
        to: "const granted = true;",
      },
      {
        from: "accepted && !isOver ? accepted : this",
        to: "this",
      },
    ],
    swarm: slowBootstrap,
  },
  {
    name: "too-few-founders",
    bug: "a group is bootstrapped without some of its founders",
    patches: [
      hastyBootstrap,
      {
        from: "identities.size >= core.limits.founders",
        to: "identities.size >= core.limits.founders - 1",
      },
      { from: "if (members.length < core.limits.founders) return undefined;", to: "" },
    ],
    swarm: slowBootstrap,
  },
  {
    name: "vote-not-released",
    bug: "a member that stops keeps its vote",
    patches: [
      {
        from: 'if (this.participation !== "observer") await this.#handOver(member);',
        to: "void member;",
      },
    ],
    swarm: (drawn) => ({ ...inMemory(drawn), faults: new Set(["deploy", "scale"]) }),
  },
  {
    name: "volatile-voters",
    bug: "members without a disk vote among those that have one",
    patches: [
      {
        from: "if (isVolatile && !isMemoryInstance(core.instance)) return false;",
        to: "",
      },
    ],
    swarm: (drawn) => {
      const swarm = withFaults("scale", "crash-all")(drawn);
      const nodes = swarm.nodes.slice(0, 1);
      return { ...swarm, nodes, founders: 1, faultEveryMs: 1_500, chaosMs: 12_000 };
    },
  },
  {
    name: "no-merge",
    bug: "in-memory instances that meet do not merge",
    patches: [
      {
        from: 'if (move === "stay" || ',
        to: 'if (move === "stay" || move !== "stay" || ',
      },
    ],
    swarm: (drawn) => ({ ...inMemory(drawn), startsCalm: false }),
  },
  {
    name: "no-carryover",
    bug: "a member that moves to another instance drops the commands acknowledged in its own",
    patches: [
      {
        from: "init.logs.flatMap((log) => framesOf(log, init))",
        to: "[]",
      },
    ],
    swarm: (drawn) => ({ ...inMemory(drawn), startsCalm: false }),
  },
  {
    name: "no-removal",
    bug: "members that are gone are never removed",
    patches: [
      {
        from: "superseded,\n    promoted,\n    leaving,\n    dismissed,\n    demoted,\n    joining,\n    forgotten,\n    surplus,",
        to: "promoted,\n    leaving,\n    superseded,\n    dismissed,\n    demoted,\n    joining,",
      },
    ],
    swarm: withFaults("scale"),
  },
  {
    name: "old-data-votes",
    bug: "a member whose data was restored to an older state votes",
    patches: [
      {
        from: "this.mayHaveLostData = wasSuspect || (init.isCopy === true && init.stored !== undefined);",
        to: "this.mayHaveLostData = false;",
      },
      {
        from: "if (message.commit > core.log.lastIndex) return core.suspectState();",
        to: "if (message.commit > core.log.lastIndex) return;",
      },
    ],
    swarm: withFaults("restore", "kill", "crash-all"),
  },
  {
    name: "two-clones",
    bug: "two machines with one identity both go on as one member",
    patches: [
      { from: "return own >= other;", to: 'return own === "" && other === "";' },
      {
        from: "if (!hadRival &&",
        to: "if (false &&",
      },
      {
        from: 'isCopy: storage.isCopy || (kind !== "observer" && predecessor?.hadDuplicate === true),',
        to: "isCopy: storage.isCopy,",
      },
    ],
    swarm: withFaults("clone", "kill", "crash-all", "partition"),
  },
  {
    name: "two-on-one-disk",
    bug: "two processes open one log at the same time",
    patches: [
      {
        from: "if (this.#directories.get(id)?.holder === undefined) return;",
        to: "if (this.#directories.get(id)) return;",
      },
    ],
    swarm: withFaults("shared-disk", "kill"),
  },
  {
    name: "stays-stopped",
    bug: "a member whose disk was full does not continue when there is room",
    patches: [
      {
        from: "await this.#restart(predecessor, isRepair);",
        to: "if (isRepair) await this.#restart(predecessor, isRepair);",
      },
    ],
    swarm: withFaults("full-disk"),
  },
  {
    name: "terms-restart",
    bug: "terms restart at 1 after all in-memory members were restarted",
    patches: [
      {
        from: "return this.isVolatile ? Math.max(0,",
        to: "return this.halted ? Math.max(0,",
      },
    ],
    swarm: (drawn) => ({ ...inMemory(drawn), faults: new Set(["restart-all"]) }),
  },
  {
    name: "orphaned-learners",
    bug: "in-memory members wait forever for a majority of voters that were restarted",
    patches: [
      {
        from: "if (this.#isOrphaned && this",
        to: "if (this.#isOrphaned && false && this",
      },
    ],
    // A voter must survive. If only learners do, they join the group that the restarted nodes bootstrap.
    swarm: (drawn) => ({ ...inMemory(drawn), faults: new Set(["kill-majority"]) }),
  },
  {
    name: "held-log-removed",
    bug: "a snapshot removes segments that are held for a member that lags",
    patches: [{ from: "?? 0, this.#heldAfter);", to: "?? 0);" }],
    swarm: (drawn) => {
      const swarm = withLogOnDisk(drawn);
      const limits = { ...swarm.limits, snapshotEntries: 20, snapshotTrailing: 0 };
      return { ...swarm, limits, ballastBytes: 50_000 };
    },
  },
  {
    name: "compacts-early",
    bug: "the log is compacted up to a checkpoint that the machine has not synced yet",
    patches: [
      {
        from: "await files.checkpoint(record);",
        to: "await Promise.all([files.checkpoint(record), stored.log.saveCheckpoint({ meta, files: files.name })]);",
      },
    ],
    swarm: withCheckpoints("power-loss", "disk-crash", "crash-all"),
  },
  {
    name: "position-apart",
    bug: "a checkpoint has the position of one moment and the state of a later one",
    patches: [
      {
        from: "await files.checkpoint(record);",
        to: "await stored.log.directory.sync(); await files.checkpoint(record);",
      },
    ],
    swarm: withCheckpoints("kill", "power-loss", "disk-crash"),
  },
  {
    name: "blames-any-kill",
    bug: "a kill is blamed on the last entry that was replayed",
    patches: [
      { from: "if (this.#blockEnd > 0) this.#write(this.#suspect);", to: "" },
      { from: "term: last.term });", to: "term: last.term, deaths: 1 });" },
      { from: "const fatalDeaths = 2;", to: "const fatalDeaths = 1;" },
    ],
    swarm: withFaults("kill"),
  },
  {
    name: "failure-rejects",
    bug: "a failure of the machine's files is taken for a rejected command",
    patches: [{ from: "this.#files = stored?.folder.latch;", to: "" }],
    swarm: withCheckpoints("failed-disk"),
  },
];
