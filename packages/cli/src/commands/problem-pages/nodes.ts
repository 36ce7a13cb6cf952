import type { ProblemPages } from "./page.ts";

/** The problems of nodes and their connections. */
export const nodePages: ProblemPages = {
  "node.disappeared": {
    severity: "warning",
    titles: ["NODE disappeared"],
    text: [
      "It crashed, froze or was cut off, or it exited without `node.close()`. Start it again, or check its connection. If it is gone for good, run `mosaik peers dismiss NODE`. SIGTERM closes a node by default, and Ctrl-C does with `closeOnSignals: true`.",
      "The problem ends when a node of the same name runs again. For a node without a `name` tag, any process with the same tags counts, if it started after the crash. All such nodes share one problem, whose title names their programs and whose evidence names their runs.",
    ],
    see: ["Shut down"],
  },
  "node.silent": {
    severity: "warning",
    titles: ["NODE does not answer"],
    text: [
      "No other node is connected to it, so it has crashed, frozen or been cut off. Start it again, or check its connection.",
    ],
  },
  "node.flapping": {
    severity: "warning",
    titles: ["NODE keeps leaving and rejoining"],
    text: [
      "Read its log: the process restarts, or its connection is bad. It has disappeared three times, at most a minute apart. The problem ends a minute after the last time.",
    ],
  },
  "node.crash-loop": {
    severity: "warning",
    titles: ["PROGRAM keeps crashing"],
    text: [
      "Three runs of a program without a `name` tag have disappeared one after the other, at most a minute apart. Read its log, and let scripts call `node.close()` before they exit. The problem ends a minute after the last crash.",
    ],
  },
  "node.starved": {
    severity: "warning",
    titles: ["The process of NODE is starved"],
    text: [
      "The event loop of this member stood still for a third of the last 15 seconds. Check its CPU limit, and look for swapping and for code that blocks.",
    ],
    see: ["A process stands still"],
  },
  "node.duplicate": {
    severity: "error",
    titles: ["Two nodes run with the key of NODE"],
    text: [
      "**Groups can lose data.** Stop the copy, delete its key, and start it with an empty folder. This happens when a machine is cloned.",
    ],
  },
  "node.too-many-problems": {
    severity: "warning",
    titles: ["NODE has more problems than it can send"],
    text: [
      "A node sends only its 64 most severe problems, and the evidence says how many it has left out. Its log and its `node.status` have all of them. The severity is that of the worst one.",
    ],
  },
  "node.dials-failing": {
    severity: "warning",
    titles: ["NODE cannot reach NODE"],
    text: [
      "If the second node announces a loopback address, let it listen on 0.0.0.0, or set `announce`. Otherwise a firewall or NAT blocks it: open its port and set `announce`, or run a relay that both can reach.",
    ],
    see: ["Networks and regions"],
  },
  "node.unreachable": {
    severity: "notice",
    titles: ["NODE cannot be dialled"],
    text: ["Open its port, set `announce`, or run a relay. A client works without that."],
    see: ["Networks and regions"],
  },
  "peer.unreachable": {
    severity: "notice",
    titles: ["NODE cannot dial a peer"],
    text: ["Check the address and the firewall of the peer that the evidence names."],
  },
  "addresses.omitted": {
    severity: "notice",
    titles: ["NODE cannot announce all its addresses"],
    text: ["Peers learn of at most 16 addresses. Choose them with `announce`."],
  },
  "seed.unreachable": {
    severity: "warning",
    titles: ["NODE cannot reach a seed"],
    text: [
      "Check the seed's address, and that a node runs there. The evidence says if the seed has reached its limit of connections instead.",
    ],
  },
  "seed.refused": {
    severity: "warning",
    titles: ["NODE is refused by a seed"],
    text: ["Compare the network, secret, tickets and release of both nodes."],
  },
  "relay.exhausted": {
    severity: "warning",
    titles: ["NODE has met the limit of a relay"],
    text: ["Raise the relay's limit, or let the nodes connect directly."],
    see: ["Networks and regions"],
  },
  "connection.limit": {
    severity: "warning",
    titles: ["NODE has reached its limit of connections"],
    text: [
      "All its connections are in use, so it refuses further peers. Raise `tuning.connections.maxConnections` on that node, or run fewer processes that use it. The problem ends when there is room again.",
    ],
    see: ["How many clients"],
  },
  "connection.full": {
    severity: "warning",
    titles: ["NODE has a connection without free channels"],
    text: [
      "A connection has 1,024 channels, and each consumer and each topic needs one. Close those that are no longer needed, or use one topic with many subjects.",
    ],
  },
  "limit.reached": {
    severity: "warning",
    titles: ["NODE has reached the limit of LIMIT"],
    text: ["No option raises this limit. The evidence says what does not work, and what to do."],
  },
  "catalog.unavailable": {
    severity: "warning",
    titles: ["NODE reaches no node with the full catalog"],
    text: ["Give it a seed with the full catalog."],
  },
  "catalog.forged": {
    severity: "error",
    titles: ["A node sends forged catalog entries"],
    text: ["Find the broken or hostile node in the logs of the nodes that refused them."],
  },
  "clock.wrong": {
    severity: "warning",
    titles: ["The clock of NODE is wrong"],
    text: [
      "Its clock is so far from those of most nodes that they refuse its catalog entry. Synchronize it with NTP.",
    ],
    see: ["Clocks"],
  },
  "clock.differs": {
    severity: "warning",
    titles: ["NODE disagrees with a peer about the time"],
    text: ["Set the wrong clock, for example with NTP."],
    see: ["Clocks"],
  },
  "clock.refuses-ticket": {
    severity: "notice",
    titles: ["NODE refuses a ticket because of its clock"],
    text: ["Set the date and time of that device."],
    see: ["Clocks"],
  },
  "ticket.expiring": {
    severity: "warning",
    titles: ["A ticket of NODE expires soon"],
    text: ["Write a renewed ticket to its ticket file, or pass it to `addTicket()`."],
    see: ["Security"],
  },
  "ticket.expired": {
    severity: "error",
    titles: ["A ticket of NODE has expired"],
    text: [
      "Write a renewed ticket to its ticket file, or pass it to `addTicket()`. The node needs no restart.",
    ],
    see: ["Security"],
  },
  "ticket.unreadable": {
    severity: "warning",
    titles: ["NODE cannot read its tickets"],
    text: [
      "Find the reason in its log, and write its ticket file again. Until then, the node keeps the tickets that it has.",
    ],
  },
  "rule.failing": {
    severity: "warning",
    titles: ["A rule about peers is failing on NODE"],
    text: [
      "Find the error in its log, and check the database or server that the rule asks. Until then, new peers are refused, and the others may lose their access.",
    ],
    see: ["Zones and peer rules"],
  },
  "rule.lacks-until": {
    severity: "error",
    titles: ["A rule on NODE does not say how long its yes lasts"],
    text: [
      "Let an asynchronous `admit` or rule of a group answer `{ until }` instead of `true`. The node is not ready while that rule has admitted nobody.",
    ],
    see: ["Zones and peer rules"],
  },
  "network.mixed-versions": {
    severity: "warning",
    titles: ["Nodes run N different versions"],
    text: [
      "Finish the upgrade, because only consecutive releases are compatible. Versions that differ only by patches, such as 0.4.1 and 0.4.2, count as one.",
    ],
    see: ["Upgrade"],
  },
  "network.out-of-reach": {
    severity: "error",
    titles: ["No node can be reached from here"],
    text: [
      "The cluster may be healthy. Check the network of the machine that runs the check, then whether the nodes run.",
    ],
  },
  "access.failed": {
    severity: "warning",
    titles: ["N of N nodes cannot be inspected"],
    text: [
      "Their problems are unknown. If they refuse, pass their read key. Nodes on this machine that have no proxy can have `diagnostics: { loopback: true }` instead.",
      "If they do not answer, look for a starved or frozen process there, or for overload or a bad connection here.",
    ],
  },
  "access.no-diagnostics": {
    severity: "warning",
    titles: ["N of N nodes have no diagnostics service"],
    text: [
      "Add `diagnostics()` to the services of `composeNode`, unless the node is just shutting down. Their streams, groups and problems are unknown until then.",
    ],
  },
  "access.no-address": {
    severity: "notice",
    titles: ["Clients without an address cannot be inspected"],
    text: [
      "They only dial, as pages do, so their problems are unknown. Let them listen or use a relay if you want to monitor them.",
    ],
  },
  "access.queued": {
    severity: "warning",
    titles: ["N of N nodes have not been read yet"],
    text: [
      "Pass a longer `--timeout`. The nodes are read 64 at a time, and their problems are unknown until then.",
    ],
  },
};
