import type { Clock } from "../time/clock.ts";

/** The key under which a node of `mosaik/testing` has its {@link PollerHost}. */
export const pollerHostKey: symbol = Symbol.for("mosaik.pollerHost");

/** What an adapter that polls another system needs from its node, so that a test can skip idle time beside it. */
export interface PollerHost<Node = unknown> {
  /** The node itself, whose calls and timers do not count as actions of the application. */
  readonly node: Node;
  /** For the pause between two polls, which must not prevent a skip however long it is. */
  readonly pauseClock: Pick<Clock, "after">;
  /** Makes a request to the other system, for which virtual time waits. */
  request<Value>(what: string, start: () => Promise<Value>): Promise<Value>;
  /** Says that there is work, so that no time is skipped for a moment. */
  acted(): void;
  /** Calls `poll` before each skip, until the result is disposed of. */
  beforeSkip(poll: () => void): Disposable | undefined;
}

/** Returns the host of a test node. The host of any other node changes nothing. */
export function pollerHostOf<Node extends object>(node: Node, clock: Clock): PollerHost<Node> {
  const plain: PollerHost<Node> = {
    node,
    pauseClock: clock,
    request: (_, start) => start(),
    acted: () => {},
    beforeSkip: () => undefined,
  };
  // Only the test kit sets this key.
  return (Reflect.get(node, pollerHostKey) as PollerHost<Node> | undefined) ?? plain;
}
