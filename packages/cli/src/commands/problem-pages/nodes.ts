import type { ProblemPages } from "./page.ts";

/** The problems of nodes and their connections. */
export const nodePages: ProblemPages = {
  "node.disappeared": {
    text: [
      "It crashed, froze or was cut off, or it exited without `node.close()`. Start it again, or check its connection. If it is gone for good, run `mosaik peers dismiss NODE`. SIGTERM closes a node by default, and Ctrl-C does with `closeOnSignals: true`.",
      "The problem ends when a node of the same name runs again. For a node without a `name` tag, any process with the same tags counts, if it started after the crash. All such nodes share one problem, whose title names their programs and whose evidence names their runs.",
    ],
    see: ["Shut down"],
  },
  "node.silent": {
    text: [
      "No other node is connected to it, so it has crashed, frozen or been cut off. Start it again, or check its connection.",
    ],
  },
  "node.flapping": {
    text: [
      "Read its log: the process restarts, or its connection is bad. It has disappeared three times, at most a minute apart. The problem ends a minute after the last time.",
    ],
  },
  "node.crash-loop": {
    text: [
      "Three runs of a program without a `name` tag have disappeared one after the other, at most a minute apart. Read its log, and let scripts call `node.close()` before they exit. The problem ends a minute after the last crash.",
    ],
  },
  "node.starved": {
    text: [
      "The event loop of this member stood still for a third of the last 15 seconds. Check its CPU limit, and look for swapping and for code that blocks.",
    ],
    see: ["A process stands still"],
  },
  "node.duplicate": {
    text: [
      "**Groups can lose data.** Stop the copy, delete its key, and start it with an empty folder. This happens when a machine is cloned.",
    ],
  },
  "node.too-many-problems": {
    text: [
      "A node sends only its 64 most severe problems, and the evidence says how many it has left out. Its log and its `node.status` have all of them. The severity is that of the worst one.",
    ],
  },
  "node.dials-failing": {
    text: [
      "If the second node announces a loopback address, let it listen on 0.0.0.0, or set `announce`. Otherwise a firewall or NAT blocks it: open its port and set `announce`, or run a relay that both can reach.",
    ],
    see: ["Networks and regions"],
  },
  "node.unreachable": {
    text: ["Open its port, set `announce`, or run a relay. A client works without that."],
    see: ["Networks and regions"],
  },
  "peer.unreachable": {
    text: ["Check the address and the firewall of the peer that the evidence names."],
  },
  "addresses.omitted": {
    text: ["Peers learn of at most 16 addresses. Choose them with `announce`."],
  },
  "seed.unreachable": {
    text: [
      "Check the seed's address, and that a node runs there. The evidence says if the seed has reached its limit of connections instead.",
    ],
  },
  "seed.refused": {
    text: ["Compare the network, secret, tickets and release of both nodes."],
  },
  "relay.exhausted": {
    text: ["Raise the relay's limit, or let the nodes connect directly."],
    see: ["Networks and regions"],
  },
  "connection.limit": {
    text: [
      "All its connections are in use, so it refuses further peers. Raise `tuning.connections.maxConnections` on that node, or run fewer processes that use it. The problem ends when there is room again.",
    ],
    see: ["How many clients"],
  },
  "connection.full": {
    text: [
      "A connection has 1,024 channels, and each consumer and each topic needs one. Close those that are no longer needed, or use one topic with many subjects.",
    ],
  },
  "limit.reached": {
    text: ["No option raises this limit. The evidence says what does not work, and what to do."],
  },
  "catalog.unavailable": {
    text: ["Give it a seed with the full catalog."],
  },
  "catalog.forged": {
    text: ["Find the broken or hostile node in the logs of the nodes that refused them."],
  },
  "clock.wrong": {
    text: [
      "Its clock is so far from those of most nodes that they refuse its catalog entry. Synchronize it with NTP.",
    ],
    see: ["Clocks"],
  },
  "clock.differs": {
    text: ["Set the wrong clock, for example with NTP."],
    see: ["Clocks"],
  },
  "clock.refuses-ticket": {
    text: ["Set the date and time of that device."],
    see: ["Clocks"],
  },
  "ticket.expiring": {
    text: ["Write a renewed ticket to its ticket file, or pass it to `addTicket()`."],
    see: ["Security"],
  },
  "ticket.expired": {
    text: [
      "Write a renewed ticket to its ticket file, or pass it to `addTicket()`. The node needs no restart.",
    ],
    see: ["Security"],
  },
  "ticket.unreadable": {
    text: [
      "Find the reason in its log, and write its ticket file again. Until then, the node keeps the tickets that it has.",
    ],
  },
  "rule.failing": {
    text: [
      "Find the error in its log, and check the database or server that the rule asks. Until then, new peers are refused, and the others may lose their access.",
    ],
    see: ["Zones and peer rules"],
  },
  "rule.lacks-until": {
    text: [
      "Let an asynchronous `admit` or rule of a group answer `{ until }` instead of `true`. The node is not ready while that rule has admitted nobody.",
    ],
    see: ["Zones and peer rules"],
  },
  "network.mixed-versions": {
    text: [
      "Finish the upgrade, because only consecutive releases are compatible. Versions that differ only by patches, such as 0.4.1 and 0.4.2, count as one.",
    ],
    see: ["Upgrade"],
  },
  "network.out-of-reach": {
    text: [
      "The cluster may be healthy. Check the network of the machine that runs the check, then whether the nodes run.",
    ],
  },
  "access.failed": {
    text: [
      "Their problems are unknown. If they refuse, pass their read key. Nodes on this machine that have no proxy can have `diagnostics: { loopback: true }` instead.",
      "If they do not answer, look for a starved or frozen process there, or for overload or a bad connection here.",
    ],
  },
  "access.no-diagnostics": {
    text: [
      "Add `diagnostics()` to the services of `composeNode`, unless the node is just shutting down. Their streams, groups and problems are unknown until then.",
    ],
  },
  "access.no-address": {
    text: [
      "They only dial, as pages do, so their problems are unknown. Let them listen or use a relay if you want to monitor them.",
    ],
  },
  "access.queued": {
    text: [
      "Pass a longer `--timeout`. The nodes are read 64 at a time, and their problems are unknown until then.",
    ],
  },
};
