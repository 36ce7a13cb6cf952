// The models of queues and workflows need every change of every job, but a watch may miss some and report a resync.
// Reading the jobs again would not show what has happened in between, so the gap is filled from a recording.
import type { Process, Simulation } from "@mosaik/simulator";
import { KeyspaceMachine } from "../../../src/engine/machine.ts";
import type { Change } from "../../../src/engine/wire.ts";
import type { Queue, QueueEvent } from "../../../src/jobs/index.ts";
import { queueKeys } from "../../../src/jobs/queue/operations/records/queue-keys.ts";
import type { KeyspaceMember } from "../../../src/server/data-node/member.ts";

/** The changes that the data nodes have applied to each watched queue, by their versions. Simulations run one after the other. */
const recordings = new Map<string, Map<number, Change[]>>();

const { apply } = KeyspaceMachine.prototype;
KeyspaceMachine.prototype.apply = function (this: KeyspaceMachine, command, entry) {
  const before = this.head.version;
  // A watch does not show the changes to a copy that is arriving in a space, or that is left there.
  const served = [...recordings].filter(([name]) => !this.moves.isHidden(name));
  const result = apply.call(this, command, entry);
  for (const [name, recording] of served) {
    const logged = this.store.log.after(before, name, queueKeys.watched);
    const changes = Array.from(logged, ({ change }) => copyOf(change));
    for (const [version, ofWrite] of Map.groupBy(changes, (change) => change.version))
      recording.set(version, ofWrite);
  }
  return result;
};

/** The change log reuses the memory of its values. */
function copyOf(change: Change): Change {
  if (change.kind !== "put") return change;
  return { ...change, entry: { ...change.entry, value: change.entry.value.slice() } };
}

/**
 * Calls `queue.watch()` on an empty queue of a node. If the data nodes have a reason for a resync, the watch yields the
 * changes that it has missed instead. Any resync that it still yields is therefore a broken promise.
 */
export function watchCompletely<Value, Result>(
  sim: Simulation,
  { data: { client } }: Process["node"],
  queue: Queue<Value, Result>,
): AsyncIterable<QueueEvent<Result>> {
  const recording = new Map<number, Change[]>();
  recordings.set(queue.name, recording);
  let seenVersion = 0;
  const { subscribe } = client;
  client.subscribe = (collection, options, listener) =>
    subscribe.call(client, collection, options, {
      ...listener,
      changes: (changes, version) => {
        if (changes.length > 0) seenVersion = version;
        listener.changes(changes, version);
      },
      resync: (version) => {
        sim.trace(`the watch of ${queue.name} gets a resync after version ${seenVersion}`);
        if (!mayResync(sim, seenVersion)) return listener.resync(version);
        const missed = [...recording.values()]
          .flat()
          .filter((change) => change.version > seenVersion && change.version <= version);
        sim.count("missedChanges", missed.length);
        seenVersion = version;
        listener.changes(missed, version);
      },
    });
  try {
    return queue.watch();
  } finally {
    client.subscribe = subscribe;
  }
}

/**
 * Whether a watch that has seen everything up to a version may get a resync. A data node that has loaded a checkpoint or
 * a snapshot knows only the changes since then, and the watch may have turned to that data node.
 */
function mayResync(sim: Simulation, seenVersion: number): boolean {
  // The data node that sent the resync may have stopped since.
  return sim.dataNodes
    .flatMap(({ processes }) => processes)
    .flatMap(({ node }) => [...(node.dataNode?.spaces.values() ?? [])])
    .some((served) => {
      // The public type of a data node hides its state machine.
      const { machine } = served as unknown as KeyspaceMember;
      return !machine.store.log.covers(Math.max(seenVersion, machine.head.epoch));
    });
}
