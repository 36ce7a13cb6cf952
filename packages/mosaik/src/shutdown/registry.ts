// What the nodes of a process share for its end. Every node loads this module, so it imports nothing of Node.js.
import type { Logger } from "@mosaik/primitives";
import { systemClock } from "@mosaik/primitives/system";
import type { Topics } from "@mosaik/streams/topics";
import type { NodeHandle } from "@mosaik/transport";
import type { NodeTermination } from "@mosaik/transport/internal";

/** A node without the option `closeOnSignals`. */
export interface DefaultNode {
  readonly termination: NodeTermination;
  readonly isDataNode: boolean;
  readonly log: Logger;
}

/** A node that closes on SIGTERM and SIGINT. */
export interface SignalledNode {
  readonly node: Pick<NodeHandle, "close">;
  readonly termination: Pick<NodeTermination, "announce">;
  readonly isDataNode: boolean;
  readonly timeoutMs: number;
  /** True if the application has not chosen `timeoutMs`. */
  readonly hasDefaultTimeout: boolean;
  readonly beforeExit: (() => unknown) | undefined;
  /** True if a function of `beforeClose()` has failed or a required group has lost items, which `close()` only logs. */
  readonly hasFailedShutdown: () => boolean;
  readonly log: Logger;
}

/** The members of a list share their listeners on the process, because Node.js warns about more than ten. */
class Members<Member> extends Set<Member> {
  #stopListening: (() => void) | undefined;

  /** @param listen - Is called for the first member. It returns what removes its listeners after the last member. */
  register(member: Member, listen: () => () => void): Disposable {
    if (this.size === 0) this.#stopListening = listen();
    this.add(member);
    return {
      [Symbol.dispose]: () => {
        if (this.delete(member) && this.size === 0) this.#stopListening?.();
      },
    };
  }
}

class ShutdownRegistry {
  readonly defaultNodes: Members<DefaultNode> = new Members();
  readonly signalledNodes: Members<SignalledNode> = new Members();
  readonly topics: Members<Topics> = new Members();
  /** The listener of `closeOnSignals`, which terminates the default nodes too. */
  closer: object | undefined;
  /** After the first SIGTERM, or a SIGINT that counts as one, it says who has taken charge of it. */
  sigterm: "waiting" | "terminating" | "left-to-the-program" = "waiting";
}

/** A bundler may put several copies of this module into one process, and only one of them may end it. */
const registryKey = Symbol.for("mosaik.shutdown");
const shared = globalThis as { [registryKey]?: ShutdownRegistry }; // only this module uses the key

export function registry(): ShutdownRegistry {
  shared[registryKey] ??= new ShutdownRegistry();
  return shared[registryKey];
}

/**
 * A SIGINT within this many milliseconds of the first signal counts as a duplicate. A signal often goes to a whole process
 * group, and `npm run` or `node --watch` then forward it once more.
 */
const echoMs = 500;
/** When a slow shutdown warns, in milliseconds. `docker stop` kills the process a second later. */
const slowShutdownMs = 9_000;

/** A shutdown that is under way. */
interface Shutdown {
  elapsedMs(): number;
  /** Stops listening for further signals. */
  stopListening(): void;
}

/** Watches over a shutdown that begins now. */
export function beginShutdown(init: {
  readonly signals: readonly NodeJS.Signals[];
  /** Ends the process at once, because somebody has pressed Ctrl-C during the shutdown. */
  readonly onInterrupt: () => void;
  /** A killed process cannot say what has happened, so it warns beforehand. */
  readonly warnOfKill: () => void;
}): Shutdown {
  const startMs = systemClock.monotonic();
  const elapsedMs = (): number => systemClock.monotonic() - startMs;
  const onSignal = (signal: NodeJS.Signals): void => {
    // A repeated SIGTERM is no sign of impatience: Heroku may send several, and supervisors end with SIGKILL.
    if (signal === "SIGINT" && elapsedMs() >= echoMs) init.onInterrupt();
  };
  for (const signal of init.signals) process.on(signal, onSignal);
  systemClock.after(slowShutdownMs, init.warnOfKill);
  return {
    elapsedMs,
    stopListening: () => {
      for (const signal of init.signals) process.off(signal, onSignal);
    },
  };
}
