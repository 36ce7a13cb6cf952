import type { Source, Stretch } from "./source.ts";

/** Says what is wrong, at any moment and under any fault, with what a view shows of a source whose copies have states. */
export function faultWithStates(shown: readonly Stretch[]): string | undefined {
  if (shown.length > 1) return `counts the runs ${shown.map(({ run }) => run)} together`;
  const [{ count, last } = { count: 0, last: 0 }] = shown;
  return count === last ? undefined : `counts ${count} of ${last} ticks`;
}

/** Says so if a view has lost something that copies without a state have sent. */
export function faultWithoutStates(
  before: readonly Stretch[],
  shown: readonly Stretch[],
): string | undefined {
  const isKept = ({ run, count }: Stretch, index: number): boolean =>
    shown[index]?.run === run && shown[index].count >= count;
  return before.every(isKept) ? undefined : "has forgotten ticks";
}

/** Says so if a view lacks the latest tick, although a healthy copy has been sending for longer than any wait. */
export function faultOfSettled(shown: readonly Stretch[], { ticks }: Source): string | undefined {
  const last = shown.at(-1)?.last;
  return last === ticks ? undefined : `ends with tick ${last} of ${ticks}`;
}

/** Says so if a view that has begun among healthy copies does not follow the oldest. */
export function faultOfBeginning(shown: readonly Stretch[], { runs }: Source): string | undefined {
  const [run, oldest] = [shown[0]?.run, runs.findIndex(({ isAlive }) => isAlive)];
  return run === oldest ? undefined : `begins with run ${run} instead of ${oldest}`;
}

/** Says so if a view has left a copy, for an episode in which that copy stayed connected and was never silent for long. */
export function faultOfSpared(
  before: readonly Stretch[],
  shown: readonly Stretch[],
): string | undefined {
  const runsOf = (stretches: readonly Stretch[]): string => stretches.map(({ run }) => run).join();
  return runsOf(before) === runsOf(shown)
    ? undefined
    : `has left the healthy run ${before.at(-1)?.run}`;
}
