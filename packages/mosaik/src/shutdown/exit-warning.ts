import type { Topics } from "@mosaik/streams/topics";

/** The topics services of the open nodes. They share one listener, because Node.js warns about more than ten. */
const open = new Set<Topics>();

function warn(): void {
  for (const { unsentBytes, context } of open) {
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
  if (open.size === 0) process?.on?.("exit", warn);
  open.add(topics);
  return {
    [Symbol.dispose]: () => {
      open.delete(topics);
      if (open.size === 0) process?.off?.("exit", warn);
    },
  };
}
