// What SIGTERM does by default: the nodes of the process terminate, and the process then ends by that signal.
// Every node loads this module, so it imports nothing of Node.js. `signals.ts` has the option `closeOnSignals`.
import type { Logger } from "@mosaik/primitives";
import { systemClock } from "@mosaik/primitives/system";
import {
  closeTimeoutOf,
  type NodeTermination,
  type TerminationStage,
  terminationStages,
} from "@mosaik/transport/internal";

/** A node without the option `closeOnSignals`. */
interface DefaultNode {
  readonly termination: NodeTermination;
  readonly isDataNode: boolean;
  readonly log: Logger;
}

interface SigtermRegistry {
  readonly nodes: Set<DefaultNode>;
  /** The listener of `closeOnSignals`, which is the only other listener that is not the program's. */
  readonly closers: WeakSet<object>;
  readonly listener: () => void;
  readonly stayFirst: (event: string | symbol, added: unknown) => void;
  /** After the first SIGTERM, it says who has taken charge of it. */
  state: "waiting" | "terminating" | "left-to-the-program";
}

/**
 * A signal within this many milliseconds of the first counts as a duplicate. A signal often goes to a whole process
 * group, and `npm run` or `node --watch` then forward it once more.
 */
export const echoMs = 500;
/** When a slow shutdown warns, in milliseconds. `docker stop` kills the process a second later. */
export const slowShutdownMs = 9_000;
/** How long a process may outlast the default deadline, in milliseconds. Together, they stay below 30 seconds. */
const overtimeMs = 3_000;

/** A bundler may put several copies of this module into one process, and only one of them may end it. */
const registryKey = Symbol.for("mosaik.sigterm");
const shared = globalThis as { [registryKey]?: SigtermRegistry }; // only this module uses the key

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
  const registry = sharedRegistry();
  const { nodes, listener, stayFirst } = registry;
  if (nodes.size === 0 && registry.state === "waiting")
    process.prependListener("SIGTERM", listener).on("newListener", stayFirst);
  nodes.add(node);
  return {
    [Symbol.dispose]: () => {
      nodes.delete(node);
      if (nodes.size === 0) process.off("SIGTERM", listener).off("newListener", stayFirst);
    },
  };
}

/** Declares the listener of `closeOnSignals`. If it listens, it calls {@link terminateNodes} and ends the process. */
export function declareCloser(listener: object): void {
  sharedRegistry().closers.add(listener);
}

/**
 * Takes the nodes through the stages of their termination up to `last`, if a SIGTERM has asked for that.
 *
 * @param leftMs - The time that remains for the whole shutdown, in milliseconds.
 */
export async function terminateNodes(last: TerminationStage, leftMs: () => number): Promise<void> {
  const { nodes, state } = sharedRegistry();
  if (state !== "terminating") return;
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

function sharedRegistry(): SigtermRegistry {
  shared[registryKey] ??= createRegistry();
  return shared[registryKey];
}

function createRegistry(): SigtermRegistry {
  const listener = (): void => {
    // We step aside before the other listeners run, because some end the process only if no other listener is left,
    // as signal-exit does. We never come back, because others raise the signal again when they are done.
    process.off("SIGTERM", listener).off("newListener", stayFirst);
    const others = process.listeners("SIGTERM");
    const isOurs = others.every((other) => registry.closers.has(other));
    registry.state = isOurs ? "terminating" : "left-to-the-program";
    if (others.length === 0) void terminateProcess(registry.nodes);
  };
  // A listener of `prependOnceListener()` would otherwise be gone by the time that we look for it.
  const stayFirst = (event: string | symbol, added: unknown): void => {
    if (event !== "SIGTERM" || added === listener) return;
    queueMicrotask(() => {
      if (process.listeners("SIGTERM").indexOf(listener) > 0)
        process.prependListener("SIGTERM", listener).off("SIGTERM", listener);
    });
  };
  const registry: SigtermRegistry = {
    nodes: new Set(),
    closers: new WeakSet(),
    listener,
    stayFirst,
    state: "waiting",
  };
  return registry;
}

async function terminateProcess(nodes: ReadonlySet<DefaultNode>): Promise<void> {
  const startMs = systemClock.monotonic();
  const elapsedMs = (): number => systemClock.monotonic() - startMs;
  const timeoutMs = closeTimeoutOf("close()", undefined);
  process.on("SIGTERM", () => {
    if (elapsedMs() >= echoMs) endBySigterm();
  });
  // A killed process cannot say what has happened, so it warns beforehand.
  systemClock.after(slowShutdownMs, () =>
    [...nodes][0]?.log.warn(
      "the node is still closing after SIGTERM, and docker stop kills a process after 10 seconds: set timeoutMs of closeOnSignals to less than the time that your platform allows, or pass closeOnSignals: false to end at once",
      { timeoutMs },
    ),
  );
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
