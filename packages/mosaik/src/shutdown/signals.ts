// The option `closeOnSignals`: the nodes close, and the process then exits with a code.
import { isMosaikError } from "@mosaik/primitives";
import { waitAtMost } from "@mosaik/primitives/internal";
import { systemClock } from "@mosaik/primitives/system";
import { beginShutdown, registry, type SignalledNode } from "./registry.ts";
import { isWatched, terminateNodes } from "./sigterm.ts";
import { stopSignals } from "./supervisors.ts";

const signals = ["SIGTERM", "SIGINT"] as const;
/** How long `beforeExit` may take, in milliseconds. With the default deadline, that stays below 30 seconds. */
const beforeExitMs = 3_000;
/**
 * The longest deadline under `node --watch`, in milliseconds. It starts the new process only when the old one has
 * ended, so a developer would wait for every open event stream and every long job after each edit.
 */
const watchedTimeoutMsMax = 1_000;

/** Closes a node on SIGTERM and SIGINT, and then ends the process. Dispose of the result when the node has closed. */
export function closeOnSignals(node: SignalledNode): Disposable {
  return registry().signalledNodes.register(node, () => {
    registry().closer = onSignal;
    for (const signal of signals) process.on(signal, onSignal);
    return stopListening;
  });
}

function stopListening(): void {
  for (const signal of signals) process.off(signal, onSignal);
}

function onSignal(signal: NodeJS.Signals): void {
  const all = [...registry().signalledNodes];
  for (const { termination } of all) termination.announce();
  const unprepared = all.find((node) => node.hasDefaultTimeout);
  const { elapsedMs } = beginShutdown({
    signals,
    onInterrupt: () => process.exit(130),
    warnOfKill: () =>
      unprepared?.log.warn(
        "the node is still closing, and docker stop kills a process after 10 seconds: set timeoutMs of closeOnSignals to less than the time that your platform allows",
        { timeoutMs: unprepared.timeoutMs },
      ),
  });
  stopListening();
  // Without sockets, nothing else would keep the process alive until the deadline and `beforeExit`.
  setInterval(() => {}, 60_000);
  void shutDown(all, elapsedMs).then((isClean) => {
    if (!isClean) process.exit(1);
    process.exit(process.exitCode ?? (stopSignals().includes(signal) ? 0 : 130));
  });
}

/** Resolves with false if a step has failed, which it has logged. */
async function shutDown(all: readonly SignalledNode[], elapsedMs: () => number): Promise<boolean> {
  let isClean = true;
  // Closing rejects whatever the program still awaits, such as `waitFor()` at the top of a module. Node.js would end
  // the process on the spot, in the middle of the shutdown.
  process.on("uncaughtException", (error) => {
    if (isMosaikError(error, "CLOSED")) {
      all[0]?.log.debug("the shutdown has ended a wait of the program", { error });
      return;
    }
    isClean = false;
    all[0]?.log.error("an error was not caught during the shutdown", { error });
  });
  const forEach = (
    nodes: readonly SignalledNode[],
    failure: string,
    step: (node: SignalledNode) => Promise<void>,
  ) =>
    Promise.all(
      nodes.map((node) =>
        step(node).catch((error: unknown) => {
          isClean = false;
          node.log.error(failure, { error });
        }),
      ),
    );
  const leftMs = (timeoutMs: number): number => {
    const allowedMs = isWatched() ? Math.min(timeoutMs, watchedTimeoutMsMax) : timeoutMs;
    return Math.max(0, allowedMs - elapsedMs());
  };
  const close = (isDataNode: boolean) =>
    forEach(
      all.filter((node) => node.isDataNode === isDataNode),
      "the node failed to close",
      ({ node, timeoutMs }) => node.close({ timeoutMs: leftMs(timeoutMs) }),
    );
  // The nodes without the option get the time that the program has allowed for the others.
  const longestMs = Math.max(...all.map(({ timeoutMs }) => timeoutMs));
  const othersLeftMs = (): number => leftMs(longestMs);
  // Clients go first, because their handlers may need the data nodes of this process to finish.
  await Promise.all([close(false), terminateNodes("work", othersLeftMs)]);
  // Until now, their handlers may have sent through the nodes without the option.
  await terminateNodes("hand-over", othersLeftMs);
  await close(true);
  await forEach(all, "beforeExit of closeOnSignals failed", async ({ beforeExit }) => {
    if (await waitAtMost(systemClock, beforeExitMs, Promise.resolve(beforeExit?.()))) return;
    throw new Error(`it has not finished after ${beforeExitMs} ms`);
  });
  await terminateNodes("leave", othersLeftMs);
  return isClean && !all.some((node) => node.hasFailedShutdown());
}
