import type { Topics } from "@mosaik/streams/topics";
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

/** Logs a warning if the process exits with a default node open, after the signal has been left to another listener. */
export function warnOfOpenNodesAtEnd(signal: NodeJS.Signals): void {
  const name = signal === "SIGTERM" ? signal : `${signal}, which counts as SIGTERM here,`;
  process.on("exit", () => {
    [...registry().defaultNodes][0]?.log.warn(
      `the process ends before this node has closed, because ${name} was left to another listener: await node.close() in that listener, so that running handlers finish and queued items are sent`,
    );
  });
}
