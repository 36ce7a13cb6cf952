import { onAbort } from "@mosaik/primitives/internal";
import { LeaderHung } from "./problems.ts";
import type { ServiceContext } from "./service.ts";

/** The run of a leader's function that {@link reportIfHung} watches. */
interface WatchedRun {
  /** Names the function in messages, as in `the function of the election "importer"`. */
  readonly title: string;
  /** Aborts when the function is told to stop. */
  readonly interrupted: AbortSignal;
  /** How long it may then take to end, in milliseconds. */
  readonly stopMs: number;
  /** Aborts when the whole call is stopped. No next run waits for this one then, so the watch ends. */
  readonly stopped: AbortSignal;
  /** Is called when the function is told to stop. Its result is disposed of when the watch ends. */
  readonly whileStopping?: () => Disposable;
}

/**
 * Reports the problem `leader.hung` while the function of a leader outlasts its time to end, and so keeps its next run
 * on this node from starting. Dispose of the result when the function has ended.
 */
export function reportIfHung(
  { clock, diagnostics }: Pick<ServiceContext, "clock" | "diagnostics">,
  { title, interrupted, stopMs, stopped, whileStopping }: WatchedRun,
): Disposable {
  const held: (Disposable | undefined)[] = [];
  const end = (): void => {
    for (const each of held.splice(0)) each?.[Symbol.dispose]();
  };
  const begin = (): void => {
    if (stopped.aborted) return;
    const problems = diagnostics.problems();
    const message = `${title} has not ended within ${stopMs} ms after its signal aborted, and cannot start again on this node until it has`;
    const timer = clock.after(stopMs, () => problems.set(LeaderHung, { subject: title }, message));
    const cancelling = { [Symbol.dispose]: () => timer.cancel() };
    held.push(problems, cancelling, clock.preventSkips?.(stopMs), whileStopping?.());
  };
  held.push(onAbort(interrupted, begin), onAbort(stopped, end));
  return { [Symbol.dispose]: end };
}
