// What SIGTERM does by default: the nodes of the process terminate, and the process then ends by that signal.
// Every node loads this module, so it imports nothing of Node.js. `signals.ts` has the option `closeOnSignals`.
import { systemClock } from "@mosaik/primitives/system";
import {
  closeTimeoutOf,
  type TerminationStage,
  terminationStages,
} from "@mosaik/transport/internal";
import { beginShutdown, type DefaultNode, registry } from "./registry.ts";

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
    if (registry().sigterm === "waiting")
      process.prependListener("SIGTERM", onSigterm).on("newListener", stayFirst);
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
  process.off("SIGTERM", onSigterm).off("newListener", stayFirst);
}

function onSigterm(): void {
  // We step aside before the other listeners run, because some end the process only if no other listener is left,
  // as signal-exit does. We never come back, because others raise the signal again when they are done.
  stopListening();
  const others = process.listeners("SIGTERM");
  const isOurs = others.every((other) => other === registry().closer);
  registry().sigterm = isOurs ? "terminating" : "left-to-the-program";
  if (others.length === 0) void terminateProcess();
}

/** A listener of `prependOnceListener()` would otherwise be gone by the time that we look for it. */
function stayFirst(event: string | symbol, added: unknown): void {
  if (event !== "SIGTERM" || added === onSigterm) return;
  queueMicrotask(() => {
    if (process.listeners("SIGTERM").indexOf(onSigterm) > 0)
      process.prependListener("SIGTERM", onSigterm).off("SIGTERM", onSigterm);
  });
}

async function terminateProcess(): Promise<void> {
  const timeoutMs = closeTimeoutOf("close()", undefined);
  const elapsedMs = beginShutdown({
    signals: ["SIGTERM"],
    onSecondSignal: endBySigterm,
    warnOfKill: () =>
      [...registry().defaultNodes][0]?.log.warn(
        "the node is still closing after SIGTERM, and docker stop kills a process after 10 seconds: set timeoutMs of closeOnSignals to less than the time that your platform allows, or pass closeOnSignals: false to end at once",
        { timeoutMs },
      ),
  });
  // Only a node that the program is closing with a longer deadline can outlast the steps' own limits.
  systemClock.after(timeoutMs + overtimeMs, endBySigterm);
  await terminateNodes("leave", () => Math.max(0, timeoutMs - elapsedMs()));
  endBySigterm();
}

function endBySigterm(): void {
  process.removeAllListeners("SIGTERM");
  process.kill(process.pid, "SIGTERM");
  // The first process of a container has no default action for the signal.
  process.exit(143);
}
