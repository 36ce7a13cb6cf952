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
