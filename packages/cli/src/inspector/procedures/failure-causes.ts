import { hashText } from "@mosaik/primitives/internal";
import { causeOfFailure, type NamedQueue } from "@mosaik/store/internal";
import type { FailureGroup } from "mosaik";
import type { InspectorNode, ProcedureContext } from "../procedure.ts";

/** The most dead letters of a queue that are read to tell their causes apart. */
const jobsReadMax = 5_000;
const jobsPerRead = 256;
/** If a group has more variants than this, what looks like a port or a code is an id. */
const causesPerGroupMax = 16;
/** The most groups whose causes are remembered. */
const rememberedMax = 2_048;

/** The dead letters of a stored group that share their ports and codes. Its id is `GROUP.HASH`, or that of a whole group. */
export interface FailureCause extends FailureGroup {
  /** True for a group that is too large to be read, and whose jobs may differ in a port or a code. */
  readonly mayBeMixed?: boolean;
}

/** The causes of groups by their queue, id, size and time, so that a group is read again only when it has changed. */
const remembered = new WeakMap<InspectorNode, Map<string, readonly FailureCause[]>>();

/** Splits groups of failures by ports and codes. The largest cause comes first. */
export async function splitIntoCauses(
  { node, signal }: ProcedureContext,
  queue: NamedQueue,
  groups: readonly FailureGroup[],
): Promise<FailureCause[]> {
  const known = remembered.get(node) ?? new Map<string, readonly FailureCause[]>();
  remembered.set(node, known);
  let room = jobsReadMax;
  const smallestFirst = groups.toSorted((a, b) => a.jobs - b.jobs);
  const causes = smallestFirst.map(async (group) => {
    if (!`${group.error}${group.cause}`.includes("#")) return [group];
    room -= group.jobs;
    const fits = room >= 0;
    const key = JSON.stringify([queue.name, group.id, group.jobs, group.lastAt, fits]);
    const found = known.get(key) ?? (await readCauses(queue, group, fits, signal));
    if (known.size >= rememberedMax) known.clear();
    known.set(key, found);
    return found;
  });
  return (await Promise.all(causes))
    .flat()
    .sort((a, b) => b.jobs - a.jobs || a.id.localeCompare(b.id));
}

async function readCauses(
  queue: NamedQueue,
  group: FailureGroup,
  fits: boolean,
  signal: AbortSignal,
): Promise<FailureCause[]> {
  const causes = new Map<string, FailureCause>();
  const isPlain = (): boolean =>
    [...causes.values()].every(
      ({ error, cause }) => error === group.error && cause === group.cause,
    );
  let cursor: string | undefined;
  do {
    const page = await queue.page({ failure: group.id }, { limit: jobsPerRead, cursor, signal });
    for (const { errorStack = "", at } of page.jobs) {
      const texts = causeOfFailure(errorStack);
      const id = `${group.id}.${hashOf(texts)}`;
      const { jobs = 0, lastAt = at } = causes.get(id) ?? {};
      const latest = new Date(Math.max(at.getTime(), lastAt.getTime()));
      causes.set(id, { id, ...texts, jobs: jobs + 1, lastAt: latest });
    }
    if (causes.size > causesPerGroupMax) return [group];
    cursor = page.cursor;
    if (!fits && cursor !== undefined) return [{ ...group, mayBeMixed: !isPlain() }];
  } while (cursor !== undefined);
  return isPlain() ? [group] : [...causes.values()];
}

/** The stored group that the id of a cause belongs to, and the test for those of its jobs that have the cause. */
export function selectCause(id: string): {
  readonly failure: string;
  readonly matches: (job: { readonly errorStack?: string }) => boolean;
} {
  const [failure = "", hash] = id.split(".");
  return {
    failure,
    matches: ({ errorStack = "" }) =>
      hash === undefined || hashOf(causeOfFailure(errorStack)) === hash,
  };
}

function hashOf({ error, cause }: Pick<FailureGroup, "error" | "cause">): string {
  return (hashText(`${error}\n${cause}`) >>> 0).toString(36);
}
