// What a simulated node has in place of the real world.
import { type GroupTuning, groups, type LogStorage } from "@mosaik/groups";
import { memoryStorage } from "@mosaik/groups/memory";
import { type Ed25519, peerId } from "@mosaik/primitives";
import { wiredDataNode } from "@mosaik/store/internal";
import { modelEngine } from "@mosaik/store/internal/memory";
import { diagnostics, type ServiceFactories } from "@mosaik/transport";
import { Dice } from "./dice.ts";
import type { Machine } from "./machine.ts";
import type { Simulation } from "./simulation.ts";

/** Signatures that cost nothing. Real ones would take most of the time of a seed, and no node here lies. */
export const unsigned: Ed25519 = {
  identity: (key) => ({
    peer: peerId(key),
    sign: () => new Uint8Array(64),
    exportSecretKey: () => key,
  }),
  verify: () => true,
};

/** The services that replace those of `createNode`, because they would use real files. */
export function simulatedServices(machine: Machine, sim: Simulation): ServiceFactories {
  const { conditions } = sim;
  // The segments are small, so that even a short log has several files.
  const storage = memoryStorage({ disk: machine.disk, tuning: { segmentBytesMax: 16_384 } });
  const onDisk: LogStorage = {
    ...storage,
    destroy: (group) => {
      for (const listener of sim.deletionListeners) listener(machine, group);
      return storage.destroy(group);
    },
  };
  const services = {
    groups: groups({ storage: onDisk }),
    // A simulated node has no file with the key of its user, so it lets tools in by their address.
    diagnostics: diagnostics({ loopback: true }),
  };
  if (!machine.isDataNode) return services;
  const { dataNodes, isDurable, snapshotEntries, seedsPointOneWay } = conditions;
  const isOnlySeed = seedsPointOneWay && machine.number === 0;
  return {
    ...services,
    dataNode: wiredDataNode({
      space: machine.spaces,
      founders: isOnlySeed ? "this-node" : Math.min(dataNodes, 3),
      registry: machine.registry,
      joinOnly: machine.joinOnly,
      mayBeSeed: isOnlySeed,
      storage: isDurable ? onDisk : memoryStorage(),
      engine: modelEngine,
      replicas: conditions.replicas,
      replaceAfterMs: conditions.replaceAfterMs,
      probationMs: conditions.probationMs,
      quotaBytes: machine.quotaBytes,
      leaveOnClose: machine.leaveOnClose,
      tuning: {
        ...(snapshotEntries !== undefined && { snapshotEntries, snapshotTrailing: 10 }),
        ...(conditions.hasSmallLimits && drawSmallLimits(new Dice(sim.world.random("limits")))),
      },
      timings: { bootstrapDelayMs: 500 },
    }),
  };
}

/** Limits that a short run crosses. That may cost time, but must not change any answer. */
function drawSmallLimits(dice: Dice): GroupTuning {
  return {
    maxAppendEntries: dice.pick([8, 64]),
    inflightMessagesMax: dice.pick([2, 8]),
    logMemoryBytes: dice.pick([0, 2_048]),
    heldLogBytes: dice.pick([16_384, 262_144]),
    applyBacklogBytes: dice.pick([16_384, 262_144]),
    peerFetchEntries: dice.pick([5, 50]),
  };
}
