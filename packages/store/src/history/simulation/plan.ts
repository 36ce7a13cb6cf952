import type { Dice } from "@mosaik/simulator";
import type { HistoryStart } from "@mosaik/store/history";

export interface ProducerRole {
  readonly is: "producer";
  /** The number of keepers that must confirm each item; 0 for none. */
  readonly confirm: number;
  readonly lag: { policy: "disconnect" | "drop-oldest" | "wait"; itemsMax: number };
  /** False if it sends whether or not there are consumers. */
  readonly waits: boolean;
  /** The mean time between two bursts, and the largest number of items in one. */
  readonly everyMs: number;
  readonly burstMax: number;
  /** The chance that it closes after a burst and begins a new run. */
  readonly reopens: number;
  /** The number of bursts after which it closes for good; `undefined` if it stays. */
  readonly bursts: number | undefined;
}

export interface KeeperRole {
  readonly is: "keeper";
  readonly isDurable: boolean;
  /** True if it retains only the items of its own node. */
  readonly isOwn: boolean;
  readonly limits: { readonly items?: number; readonly bytes?: number; readonly ageMs?: number };
}

export interface ReplayRole {
  readonly is: "replay";
  /** `sinceMs` counts back from the start of the replay. */
  readonly start: Exclude<HistoryStart, { position: unknown }>;
  readonly windowBytes: number;
  readonly pauses: boolean;
}

export interface ConsumerRole {
  readonly is: "consumer";
  readonly selects: "all" | "filter" | "latest-by";
  readonly windowBytes: number;
  readonly pauses: boolean;
}

export interface ViewRole {
  readonly is: "view";
  readonly how: "fold" | "fold-saved";
}

export interface MemberRole {
  readonly is: "member";
  readonly group: "live" | "durable";
  readonly concurrency: number;
  /** True if it cannot read some items, and if its handler sometimes hangs. */
  readonly isFaulty: boolean;
}

/** A job of a process, which begins `afterMs` after each of its starts. */
export type Role = (
  | ProducerRole
  | KeeperRole
  | ReplayRole
  | ConsumerRole
  | ViewRole
  | MemberRole
) & {
  readonly afterMs: number;
};

interface ProcessPlan {
  readonly roles: readonly Role[];
  /** False if it has a new peer id after each restart. */
  readonly keepsId: boolean;
}

/** Everything about a story that is decided before it begins. */
export interface Plan {
  /** `calm`: nothing fails, so nothing may be missed. `deploys`: processes restart cleanly. `faults`: anything. */
  readonly weather: "calm" | "deploys" | "faults";
  /** How long producers send and faults happen, and the mean time between two faults. */
  readonly lastsMs: number;
  readonly faultEveryMs: number;
  /** The age at which all keepers drop items, if they do. */
  readonly ageMs: number | undefined;
  /** True if all processes crash once more when everything is done. */
  readonly endsInBlackout: boolean;
  readonly processes: readonly ProcessPlan[];
  /** True if a simulated network breaks connections, fails dials and splits messages. */
  readonly isLossy: boolean;
}

/**
 * Draws the processes of a story and their roles. A simulated story has only some kinds of readers and few items, which
 * keeps it cheap; one with `all-roles` has everything.
 */
export function drawPlan(dice: Dice, weather: Plan["weather"], size?: "all-roles"): Plan {
  const isFull = size === "all-roles";
  const isCalm = weather === "calm";
  const roles: Role[][] = Array.from({ length: dice.pick([3, 3, 3, 4, 4, 6]) }, () => []);
  const anywhere = (role: Role): number => dice.pick(roles).push(role);
  // A few stories have thousands of items, which fill blocks, windows and queues.
  const scale = isFull || dice.chance(0.03) ? 12 : 1;
  const limit = isCalm ? "none" : dice.pick(["none", "none", "none", "items", "bytes", "age"]);
  const ageMs = limit === "age" ? dice.between(2_000, 6_000) : undefined;
  const limits = (): KeeperRole["limits"] => {
    if (limit === "items") return { items: dice.between(30, 300) * scale };
    if (limit === "bytes") return { bytes: dice.between(30_000, 200_000) * scale };
    return ageMs === undefined ? {} : { ageMs };
  };

  const keepers = dice.pick([1, 2, 2]);
  const durable = isFull || dice.chance(0.8) ? keepers : keepers - 1;
  for (const [index, own] of roles.entries()) {
    const keeper = { is: "keeper", afterMs: 0, limits: limits() } as const;
    if (index < keepers) own.push({ ...keeper, isDurable: index < durable, isOwn: false });
    else if (dice.chance(0.1)) own.push({ ...keeper, isDurable: false, isOwn: true });
  }

  const first = dice.between(0, roles.length - 1);
  for (let index = 0, count = dice.between(2, 3); index < count; index++) {
    const isVisitor = index === 2;
    const policy = dice.pick(["disconnect", "drop-oldest", "wait"]);
    roles[(first + index) % roles.length]?.push({
      is: "producer",
      afterMs: isVisitor ? dice.between(1_500, 4_000) : isCalm ? 1_500 : dice.between(0, 1_000),
      confirm: (isFull ? index === 1 : dice.chance(0.5))
        ? 0
        : dice.between(Math.min(1, durable), durable),
      // With `wait`, a short queue loses nothing, except for the keys of a consumer with `latestBy`.
      lag: { policy, itemsMax: isCalm && policy !== "wait" ? 10_000 : dice.pick([4, 30, 400]) },
      waits: isCalm || dice.chance(0.5),
      everyMs: index === 0 ? 200 : dice.pick([300, 1_500]),
      burstMax: (index === 0 ? 10 : 3) * scale,
      reopens: isCalm ? 0 : dice.pick([0, 0.03, 0.1]),
      bursts: isVisitor ? dice.between(1, 3) : undefined,
    });
  }

  const reader = () => ({
    afterMs: dice.chance(0.4) ? 0 : dice.between(0, 3_500),
    windowBytes: dice.pick([4_096, 20_000, 1_000_000]),
    pauses: !isCalm && dice.chance(0.5),
  });
  for (let count = dice.between(1, 2); count > 0; count--) {
    const later = dice.pick<ReplayRole["start"]>([
      "latest",
      { last: dice.between(0, 100) },
      { offset: dice.between(0, 3) },
      { sinceMs: dice.between(0, 5_000) },
    ]);
    anywhere({ is: "replay", start: isCalm || dice.chance(0.6) ? "first" : later, ...reader() });
  }
  for (let count = isFull ? 2 : dice.pick([0, 0, 1, 3]); count > 0; count--) {
    const selects = dice.pick(["all", "all", "filter", "latest-by"]);
    anywhere({ is: "consumer", selects, ...reader() });
  }
  if (isFull || dice.chance(0.3)) {
    const at = dice.between(0, roles.length - 1);
    for (const index of [0, 1, 2]) {
      const how = dice.pick(["fold", "fold-saved"]);
      roles[(at + index) % roles.length]?.push({ is: "view", how, afterMs: reader().afterMs });
    }
  }

  const groups = isFull
    ? (["live", "durable"] as const)
    : dice.pick([[], [], ["live"], ["durable"], ["durable"]]);
  for (const group of groups) {
    const at = dice.between(0, roles.length - 1);
    for (let index = 0, count = dice.between(2, 3); index < count; index++) {
      roles[(at + index) % roles.length]?.push({
        is: "member",
        group,
        concurrency: dice.pick([1, 2, 8]),
        isFaulty: index === 0 && dice.chance(0.6),
        afterMs: dice.chance(0.6) ? 0 : dice.between(0, 3_000),
      });
    }
  }

  const hasDurableGroup = groups.some((group) => group === "durable");
  const hasOnlyDisks = roles.flat().every((role) => role.is !== "keeper" || role.isDurable);
  // A durable group waits ten minutes for a keeper that does not come back.
  const mustReturn = (role: Role): boolean =>
    role.is === "keeper" && (role.isDurable || hasDurableGroup);
  return {
    weather,
    lastsMs: dice.between(4_000, isCalm ? 4_000 : 8_000),
    faultEveryMs: dice.pick([600, 1_200, 2_500]),
    ageMs,
    endsInBlackout: hasDurableGroup && hasOnlyDisks && dice.chance(0.25) && !isCalm,
    processes: roles.map((own) => ({
      roles: own,
      keepsId: own.some(mustReturn) || dice.chance(0.7),
    })),
    isLossy: weather === "faults" && dice.chance(0.6),
  };
}
