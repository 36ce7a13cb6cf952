import type { PeerId } from "@mosaik/primitives";
import type { MemoryConditions } from "@mosaik/transport/memory";
import type { Conditions } from "./conditions.ts";
import type { Dice } from "./dice.ts";
import type { Machine } from "./machine.ts";
import type { Workload } from "./workload.ts";

/** The round trip between two regions, in milliseconds: from across a continent to halfway around the world. */
const roundTripMs = { min: 80, max: 300 } as const;

type Latency = MemoryConditions["latencyMs"];

/** Where the machines of a seed are. They are dealt to the regions in turn, and stay there when they restart. */
export class Regions {
  readonly #count: number;
  readonly #spreadsDataNodes: boolean;
  readonly #dice: Dice;
  readonly #regions = new Map<Machine, number>();
  /** A machine may get a new peer id when it restarts, while its old connections still carry frames. */
  readonly #regionsOfPeers = new Map<PeerId, number>();
  /** For each region, the round trips to the regions before it. */
  readonly #roundTripsMs: readonly (readonly number[])[];
  #next: number;

  constructor({ regions = 1, spreadsDataNodes = false }: Conditions, dice: Dice) {
    this.#count = regions;
    this.#spreadsDataNodes = spreadsDataNodes;
    this.#dice = dice;
    this.#next = dice.between(0, regions - 1);
    this.#roundTripsMs = Array.from({ length: regions }, (_, region) =>
      Array.from({ length: region }, () => dice.between(roundTripMs.min, roundTripMs.max)),
    );
  }

  add(machine: Machine): void {
    const isInFirst = machine.isDataNode && !this.#spreadsDataNodes;
    this.#regions.set(machine, isInFirst ? 0 : this.#next++ % this.#count);
  }

  /** What the distance adds to a round trip between two peers, in milliseconds. It is 0 within a region. */
  roundTripMs(one: PeerId, other: PeerId): number {
    const [a, b] = [this.#regionOf(one), this.#regionOf(other)];
    return this.#roundTripsMs[Math.max(a, b)]?.[Math.min(a, b)] ?? 0;
  }

  /** Adds the distance to a latency, so that no fault brings the regions closer together. */
  addDistance(local: Latency): Latency {
    if (this.#count === 1) return local;
    return (from, to) =>
      this.roundTripMs(from, to) / 2 +
      (typeof local === "function" ? local(from, to) : this.#dice.between(...local));
  }

  /** A peer that is no machine of the simulation is in the first region. */
  #regionOf(peer: PeerId): number {
    if (!this.#regionsOfPeers.has(peer))
      for (const [machine, region] of this.#regions) this.#regionsOfPeers.set(machine.peer, region);
    return this.#regionsOfPeers.get(peer) ?? 0;
  }
}

/** The same workload and model in three regions. In every fourth seed, the data nodes are far from each other too. */
export function distant<Plan>(
  workload: Workload<Plan>,
): Workload<{ readonly own: Plan; readonly spreadsDataNodes: boolean }> {
  return {
    ...workload,
    plan: (dice, seed) => ({ own: workload.plan(dice, seed), spreadsDataNodes: seed % 4 === 0 }),
    conditions: ({ own, spreadsDataNodes }) => ({
      ...workload.conditions(own),
      regions: 3,
      spreadsDataNodes,
    }),
    limits: ({ own }, isAlone) => workload.limits?.(own, isAlone) ?? [],
    plantedBugs: [],
    create: (sim, { own }, dice) => workload.create(sim, own, dice),
  };
}
