// What SIGTERM does by default: the nodes of the process terminate, and the process then ends by that signal.
// Under some supervisors, SIGINT counts as SIGTERM.
// Every node loads this module, so it imports nothing of Node.js. `signals.ts` has the option `closeOnSignals`.
//
// A program can meet these rare cases:
//
// - A repeated SIGTERM changes nothing. Where SIGINT counts as SIGTERM, a second SIGINT still ends the process at once,
//   unless it comes within half a second of the first.
// - Process 1 of a container cannot end by the signal, and exits with 143. Under `node --watch`, the process ends at
//   once.
// - If the program has another listener for SIGTERM, this signal and all later ones are left to it. A warning is
//   logged if the process then exits with a node open, but not if a signal ends it, for which Node.js has no event.
// - The hooks of signal-exit 3 and 4, which execa uses, do not count as such a listener, and run last. A hook that
//   returns true gets the rest of the time limit to end the process itself.
// - If the event loop is blocked, the shutdown begins when it is free again. Ctrl-C and SIGKILL still end the
//   process.
// - If another node of the process has `closeOnSignals`, both shut down within that node's `timeoutMs`, and the
//   process exits as that option says.
// - A node that is created during the shutdown starts as usual, and then shuts down too. A call of `node.close()`
//   closes the node as usual, within the time that is left.
// - A node in a worker thread, of `composeNode()` or of the test kit is not shut down. Node.js delivers no signals to
//   threads.
// - A service of the application finishes its work of `lifecycle.addWork()`, but its `close()` is not called.
// - After the last handler, `trySend()` returns "full", and the first `send()` or `publish()` that stays pending logs
//   a warning. The promises of `lead()` and `schedule()` stay pending, although their functions are
//   stopped. A pending call still rejects when its own `signal` aborts.
// - A `send()` until "handled" waits even if its required group has no worker. A handler that makes such a call runs
//   until 80% of the deadline, whereas `closeOnSignals` rejects the call at once. The item goes back to its source in
//   both cases.
// - Errors with other causes still occur, such as that of a call to a function whose only node shuts down too.
import { systemClock } from "@mosaik/primitives/system";
import {
  closeTimeoutOf,
  type TerminationStage,
  terminationStages,
} from "@mosaik/transport/internal";
import { exitHookCount, holdExitHooksBack, offerExitToHooks, runExitHooks } from "./exit-hooks.ts";
import { warnOfOpenNodesAtEnd } from "./exit-warning.ts";
import { beginShutdown, type DefaultNode, registry } from "./registry.ts";
import { stopSignals } from "./supervisors.ts";

/** How long a process may outlast the default deadline, in milliseconds. Together, they stay below 30 seconds. */
const overtimeMs = 3_000;

/** True under `node --watch`, which sets this variable, and removes `--watch` from the arguments. */
export function isWatched(): boolean {
  return process.env["WATCH_REPORT_DEPENDENCIES"] !== undefined;
}

/** Terminates a node on a SIGTERM that the program does not listen to. Dispose of the result when the node has closed. */
export function terminateOnSigterm(node: DefaultNode): Disposable | undefined {
  // A browser has no process, or a stub from its bundler.
  if (globalThis.process?.versions?.node === undefined) return undefined;
  // A listener would keep a program that is stuck from being restarted.
  if (isWatched()) return undefined;
  return registry().defaultNodes.register(node, () => {
    if (registry().sigterm === "waiting") {
      for (const signal of stopSignals()) process.prependListener(signal, onSignal);
      process.on("newListener", stayFirst);
    }
    return stopListening;
  });
}

/**
 * Takes the nodes through the stages of their termination up to `last`, if a SIGTERM has asked for that.
 *
 * @param leftMs - The time that remains for the whole shutdown, in milliseconds.
 */
export async function terminateNodes(last: TerminationStage, leftMs: () => number): Promise<void> {
  const { defaultNodes: nodes, sigterm } = registry();
  if (sigterm !== "terminating") return;
  for (const { termination } of nodes) termination.announce();
  // Clients go first, because their handlers may call functions of the data nodes in this process.
  await advanceAll(() => [...nodes].filter(({ isDataNode }) => !isDataNode), "work", leftMs);
  for (const stage of terminationStages(last)) await advanceAll(() => [...nodes], stage, leftMs);
}

async function advanceAll(
  nodes: () => readonly DefaultNode[],
  stage: TerminationStage,
  leftMs: () => number,
): Promise<void> {
  const advanced = new Set<DefaultNode>();
  // The program runs on, and may create further nodes meanwhile.
  for (let next = nodes(); next.length > 0; ) {
    for (const node of next) advanced.add(node);
    await Promise.all(next.map(({ termination }) => termination.advance(stage, leftMs())));
    next = leftMs() > 0 ? nodes().filter((node) => !advanced.has(node)) : [];
  }
}

function stopListening(): void {
  process.off("SIGTERM", onSignal).off("SIGINT", onSignal).off("newListener", stayFirst);
}

function onSignal(signal: NodeJS.Signals): void {
  // We step aside before the other listeners run, because some end the process only if no other listener is left.
  // We never come back, because others raise the signal again when they are done.
  stopListening();
  const listeners = process.listeners(signal);
  const others = listeners.filter((other) => other !== registry().closer);
  const isOurs = others.length === 0 || others.length === exitHookCount();
  registry().sigterm = isOurs ? "terminating" : "left-to-the-program";
  if (!isOurs) leaveToOthers(signal);
  else if (others.length === listeners.length) void terminateProcess(signal);
}

function leaveToOthers(signal: NodeJS.Signals): void {
  for (const { termination } of registry().defaultNodes) termination.noteLeftSignal();
  holdExitHooksBack(signal);
  warnOfOpenNodesAtEnd(signal);
}

/** A listener of `prependOnceListener()` would otherwise be gone by the time that we look for it. */
function stayFirst(event: string | symbol, added: unknown): void {
  if ((event !== "SIGTERM" && event !== "SIGINT") || added === onSignal) return;
  queueMicrotask(() => {
    if (process.listeners(event).indexOf(onSignal) > 0)
      process.prependListener(event, onSignal).off(event, onSignal);
  });
}

async function terminateProcess(signal: NodeJS.Signals): Promise<void> {
  const timeoutMs = closeTimeoutOf("close()", undefined);
  const end = (): void => {
    shutdown.stopListening();
    endBy(signal);
  };
  const shutdown = beginShutdown({
    signals: stopSignals(),
    onInterrupt: end,
    warnOfKill: () =>
      [...registry().defaultNodes][0]?.log.warn(
        "the node is still closing after SIGTERM, and docker stop kills a process after 10 seconds: set timeoutMs of closeOnSignals to less than the time that your platform allows, or pass closeOnSignals: false to end at once",
        { timeoutMs },
      ),
  });
  // Only an exit hook, or a node that the program is closing with a longer deadline, can outlast the steps' own limits.
  systemClock.after(timeoutMs + overtimeMs, end);
  await terminateNodes("leave", () => Math.max(0, timeoutMs - shutdown.elapsedMs()));
  // A hook may end the process by raising the signal again.
  shutdown.stopListening();
  if (!offerExitToHooks(signal)) endBy(signal);
}

function endBy(signal: NodeJS.Signals): void {
  runExitHooks(signal);
  process.removeAllListeners(signal);
  process.kill(process.pid, signal);
  // The first process of a container has no default action for the signal.
  process.exit(signal === "SIGINT" ? 130 : 143);
}
