import type { MovableSet } from "@mosaik/simulator";
import type { ClientOperation, RegisterInput } from "@mosaik/testing";
import { defineEventLog, defineList, defineMap, defineQueue } from "mosaik";
import { z } from "zod";

/** How a write has ended. `failed` promises that it was not applied. A write whose process has died stays `unknown`. */
export type Outcome = "ok" | "failed" | "unknown";

/** A write of a value that is used once in the whole run. All times are true times. */
export interface Write {
  readonly value: string;
  /** The process that has made it. */
  readonly writer: string;
  readonly calledAt: number;
  returnedAt: number;
  outcome: Outcome;
  /** The offset of an acknowledged event. */
  offset?: number;
  /** The TTL of an entry, or the delay of a job, in milliseconds. */
  readonly afterMs?: number;
}

/** A fencing token, which was issued between two times. */
export interface Token {
  readonly token: number;
  readonly askedAt: number;
  readonly at: number;
}

/** A call of a job's handler. */
export interface JobRun {
  readonly id: string;
  readonly token: number;
  readonly at: number;
  isAborted: boolean;
}

/** The collections of a tenant, as a release defines them that believes them to be in `space`. */
export function defineAll(tenant: string, space: string) {
  const [texts, numbers] = [
    { schema: z.string(), space },
    { schema: z.number(), space },
  ];
  return {
    /** Two registers, a counter, and the token of the last fenced write. */
    numbers: defineMap(`${tenant}-numbers`, numbers),
    cache: defineMap(`${tenant}-cache`, texts),
    line: defineList(`${tenant}-line`, texts),
    log: defineEventLog(`${tenant}-log`, { ...texts, duplicateWindowMs: 0 }),
    // It remembers no id, which would hide that a job is added twice.
    jobs: defineQueue(`${tenant}-jobs`, { ...texts, retain: { jobs: 0 }, duplicateWindowMs: 0 }),
  };
}

export const registers = ["left", "right"] as const;

/** One set of collections with a lock, and everything that the programs have done with it and seen of it. */
export class Tenant {
  readonly name: string;
  /** The space in which it is created. */
  readonly home: string;
  readonly lock: string;
  readonly set: MovableSet;
  readonly histories: Record<
    (typeof registers)[number],
    ClientOperation<RegisterInput, number | undefined>[]
  > = { left: [], right: [] };
  /** Each kind of write, in the order of the calls. */
  readonly writes: Record<"line" | "log" | "jobs" | "cache" | "count", Write[]> = {
    line: [],
    log: [],
    jobs: [],
    cache: [],
    count: [],
  };
  /** What the acknowledged increments have returned. */
  readonly counts: Token[] = [];
  readonly lockTokens: Token[] = [];
  readonly runs: JobRun[] = [];

  constructor(name: string, home: string) {
    this.name = name;
    this.home = home;
    this.lock = `${name}-door`;
    const collections = Object.values(defineAll(name, home)).map(({ name }) => name);
    this.set = { collections, locks: [this.lock] };
  }
}
