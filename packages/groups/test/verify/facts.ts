/**
 * A committed position, with the terms of its entry and of the leader that committed it, and the
 * voters.
 */
export type Committed = readonly [
  index: number,
  term: number,
  inTerm: number,
  voters: readonly number[],
];

/** The facts about a member that the rules between members check. */
export interface Facts {
  /** The term that it leads, or 0, and all terms that it ever led. */
  readonly leads: number;
  readonly led: readonly number[];
  /** Its log after position `base`: term and content of each entry. */
  readonly base: number;
  readonly log: readonly (readonly [term: number, content: string])[];
  /** All entries that it ever applied, from position 1. */
  readonly applied: readonly string[];
  /** The positions that it committed as a leader. */
  readonly committed: readonly Committed[];
  /** The highest position that it acknowledged. */
  readonly acknowledged: number;
  /** The last position of the snapshot on its disk, and the terms of the entries after it. */
  readonly covered: number;
  readonly durable: readonly number[];
  /** The instance of its group, or an empty text. */
  readonly instance: string;
  /** Every genesis record that it ever accepted durably, with its ballot. */
  readonly accepted: readonly (readonly [ballot: string, record: string])[];
}

/** The rule that two members break together, if any. */
export function conflictOf(a: Facts, b: Facts): string | undefined {
  return (
    instanceConflict(a, b) ??
    electionConflict(a, b) ??
    logConflict(a, b) ??
    appliedConflict(a, b) ??
    incomplete(a, b) ??
    incomplete(b, a)
  );
}

function instanceConflict(a: Facts, b: Facts): string | undefined {
  if (a.instance === "" || b.instance === "" || a.instance === b.instance) return undefined;
  return `one group: ${a.instance} and ${b.instance} were both bootstrapped`;
}

/** The violation if two different genesis records were chosen. */
export function replaced(all: readonly Facts[], founders: number): string | undefined {
  const times = new Map<string, number>();
  for (const { accepted } of all) {
    for (const one of accepted) times.set(one.join(" "), (times.get(one.join(" ")) ?? 0) + 1);
  }
  const chosen = [...times].filter(([, count]) => count >= founders);
  const records = new Set(chosen.map(([one]) => one.slice(one.indexOf(" ") + 1)));
  return records.size > 1
    ? `one group: two genesis records were chosen, ${[...records].join(" and ")}`
    : undefined;
}

function electionConflict(a: Facts, b: Facts): string | undefined {
  const term = a.led.find((one) => b.led.includes(one));
  return term === undefined ? undefined : `election safety: two leaders in term ${term}`;
}

function logConflict(a: Facts, b: Facts): string | undefined {
  const first = Math.max(a.base, b.base) + 1;
  const last = Math.min(a.base + a.log.length, b.base + b.log.length);
  let agreed = false;
  for (let index = last; index >= first; index--) {
    const [one, other] = [a.log[index - a.base - 1], b.log[index - b.base - 1]];
    if (!one || !other) continue;
    const isSame = one[0] === other[0];
    if (!isSame && agreed) return `log matching: terms differ at ${index}`;
    if (isSame && one[1] !== other[1]) {
      return `log matching: two entries ${index} of term ${one[0]}`;
    }
    agreed ||= isSame;
  }
  return undefined;
}

function appliedConflict(a: Facts, b: Facts): string | undefined {
  const length = Math.min(a.applied.length, b.applied.length);
  for (let at = 0; at < length; at++) {
    if (a.applied[at] !== b.applied[at]) {
      return `state machine safety: ${a.applied[at]} and ${b.applied[at]} are applied at ${at + 1}`;
    }
  }
  return undefined;
}

function incomplete(leader: Facts, other: Facts): string | undefined {
  if (leader.leads === 0) return undefined;
  for (const [index, term, inTerm] of other.committed) {
    if (inTerm >= leader.leads || index <= leader.base) continue;
    if (leader.log[index - leader.base - 1]?.[0] !== term) {
      return `leader completeness: the leader of term ${leader.leads} lacks ${index}, committed in term ${inTerm}`;
    }
  }
  return undefined;
}

/** The violation if a committed position is not durable on a majority of its voters. */
export function undurable(all: readonly Facts[]): string | undefined {
  for (const { committed } of all) {
    for (const [index, term, , voters] of committed) {
      const holders = voters.filter((at) => holds(all[at], index, term)).length;
      if (holders * 2 > voters.length) continue;
      return `durability: ${index} is committed, and durable on ${holders} of ${voters.length}`;
    }
  }
  return undefined;
}

function holds(facts: Facts | undefined, index: number, term: number): boolean {
  if (!facts) return false;
  return index <= facts.covered || facts.durable[index - facts.covered - 1] === term;
}

/** True if a configuration in the log was changed and then restored. */
export function reverts({ log }: Facts): boolean {
  const all = log.map(([, content]) => content).filter((one) => one.startsWith("configuration"));
  return all.some((one, at) => at > 1 && one === all[at - 2] && one !== all[at - 1]);
}
