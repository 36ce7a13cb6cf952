import type { Topics } from "@mosaik/streams/topics";
import { exitHookCount } from "./exit-hooks.ts";
import { registry } from "./registry.ts";

function warn(): void {
  for (const { unsentBytes, context } of registry().topics) {
    if (unsentBytes === 0) continue;
    context.log.warn(
      "the process exits before this node has sent all that it has published, so those messages are lost: await node.close() first",
    );
  }
}

/** Logs a warning if the process exits while messages are queued. Dispose of the result when the node has closed. */
export function warnOfUnsentAtExit(topics: Topics): Disposable {
  // A browser has no process, or a stub from its bundler.
  const { process } = globalThis;
  return registry().topics.register(topics, () => {
    process?.on?.("exit", warn);
    return () => process?.off?.("exit", warn);
  });
}

/** Logs a warning if the process ends with a default node open, after the signal has been left to another listener. */
export function warnOfOpenNodesAtEnd(signal: NodeJS.Signals): void {
  const name = signal === "SIGTERM" ? signal : `${signal}, which counts as SIGTERM here,`;
  // A listener of `once()` is gone before it runs, so signal-exit finds no other listener, and ends the process.
  const hint =
    exitHookCount() > 0 ? ", and add it with process.on() instead of process.once()" : "";
  let hasWarned = false;
  const warnOnce = (): void => {
    if (hasWarned) return;
    hasWarned = true;
    [...registry().defaultNodes][0]?.log.warn(
      `the process ends before this node has closed, because ${name} was left to another listener: await node.close() in that listener, so that running handlers finish and queued items are sent${hint}`,
    );
  };
  process.on("exit", warnOnce);
  // Many listeners end the process by raising the signal again, and Node.js has no event for that. A listener of ours
  // would let their code run on.
  const kill = process.kill.bind(process);
  process.kill = (pid, raised) => {
    const isRaisedAgain = pid === process.pid && (raised ?? "SIGTERM") === signal;
    if (isRaisedAgain && process.listenerCount(signal) === 0) warnOnce();
    return kill(pid, raised);
  };
}
