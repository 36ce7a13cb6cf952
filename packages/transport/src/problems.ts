// The problems that the transport reports. `mosaik explain` needs an explanation of each.
import { defineProblem } from "./diagnostics/problem.ts";

/** A peer in the catalog does not answer at its addresses. The verdict reports separately what fails because of that. */
export const PeerUnreachable = defineProblem<{ peer: string }>("peer.unreachable", {
  severity: "notice",
  title: (_, node) => `${node} cannot dial a peer`,
  remedy: "check the peer's address and firewall",
});

/** A node that only dials refuses a ticket because of its clock. A visitor's device must not make the network unhealthy. */
export const ClockRefusesTicket = defineProblem("clock.refuses-ticket", {
  severity: "notice",
  title: (_, node) => `${node} refuses a ticket because of its clock`,
  remedy: "set its date and time",
});

/** An asynchronous rule cannot renew its answers, so a peer may keep access that it should lose, or lose access that it should keep. */
export const RuleFailing = defineProblem("rule.failing", {
  severity: "warning",
  title: (_, node) => `A rule about peers is failing on ${node}`,
  remedy: "find the error in the node's log, and check the database or server that the rule asks",
});

/** An asynchronous `admit` or rule of a group has answered `true`. While that rule has admitted nobody, the node is not ready. */
export const RuleLacksUntil = defineProblem<{ admitted: "nobody" | "others" }>("rule.lacks-until", {
  severity: "error",
  title: (_, node) => `A rule on ${node} does not say how long its yes lasts`,
  remedy: "let an asynchronous `admit` or rule of a group answer `{ until }` instead of `true`",
});

/** The folder of the running node was removed, so its data ends with its process. */
export const FilesRemoved = defineProblem<{ code: string }>("data.removed", {
  severity: "error",
  title: (_, node) => `The files of ${node} were removed`,
  remedy:
    "restart it, and stop no other data node until it has caught up; if no other node has its data, make a backup first",
});

/** The node is at `maxConnections` and has no unused connection to close, so it refuses the peers that dial it. */
export const ConnectionsExhausted = defineProblem("connection.limit", {
  severity: "warning",
  title: (_, node) => `${node} has reached its limit of connections`,
  remedy:
    "raise `tuning.connections.maxConnections` on that node, or run fewer processes that use it",
});

/** This node could not open a channel to `peer`, and no channel has been freed since. */
export const ChannelsExhausted = defineProblem<{ peer: string }>("connection.full", {
  severity: "warning",
  title: (_, node) => `${node} has a connection without free channels`,
  remedy:
    "close the consumers and subscriptions that are no longer needed, or use fewer streams and topics",
});

/** The function of a leader has outlasted its time to end, so its next run on this node has to wait. */
export const LeaderHung = defineProblem<{ subject: string }>("leader.hung", {
  severity: "warning",
  title: ({ subject }, node) => `On ${node}, ${subject} ignores its signal`,
  remedy:
    "pass the function's signal to whatever it waits for, and restart the node if it never ends",
});
