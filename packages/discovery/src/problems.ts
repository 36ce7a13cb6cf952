// The problems that discovery reports. `mosaik explain` needs an explanation of each.
import { defineProblem } from "@mosaik/transport";

export const SeedUnreachable = defineProblem<{ address: string; code: string; detail: string }>(
  "seed.unreachable",
  {
    severity: "warning",
    title: (_, node) => `${node} cannot reach a seed`,
    remedy: "check its address and that a node runs there",
  },
);

export const SeedRefused = defineProblem<{ address: string; code: string; detail: string }>(
  "seed.refused",
  {
    severity: "warning",
    title: (_, node) => `${node} is refused by a seed`,
    remedy: "compare the network, secret, tickets and release of both nodes",
  },
);

const renewalRemedy = "write a renewed ticket to its ticket file, or pass it to addTicket()";

export const TicketExpiring = defineProblem<{ id: string }>("ticket.expiring", {
  severity: "warning",
  title: (_, node) => `A ticket of ${node} expires soon`,
  remedy: renewalRemedy,
});

export const TicketExpired = defineProblem<{ id: string }>("ticket.expired", {
  severity: "error",
  title: (_, node) => `A ticket of ${node} has expired`,
  remedy: renewalRemedy,
});

export const TicketsUnreadable = defineProblem("ticket.unreadable", {
  severity: "warning",
  title: (_, node) => `${node} cannot read its tickets`,
  remedy: "find the reason in its log, and write its ticket file again",
});

export const CatalogUnavailable = defineProblem("catalog.unavailable", {
  severity: "warning",
  title: (_, node) => `${node} reaches no node with the full catalog`,
  remedy: "give it a seed with the full catalog",
});

/** The clock of `peer` is too far off. A node names itself if it disagrees with most of its peers. */
export const ClockDiffers = defineProblem<{ peer: string }>("clock.differs", {
  severity: "warning",
  title: (_, node) => `${node} disagrees with a peer about the time`,
  remedy: "set the wrong clock, for example with NTP",
});

/** Another running node has the secret key of this node. */
export const NodeDuplicated = defineProblem("node.duplicate", {
  severity: "error",
  title: (_, node) => `Two nodes run with the key of ${node}`,
  remedy: "stop the copy, and start it with an empty folder and a new key",
});

/** A fixed limit keeps something from working. `limit` has the number and the unit, and `of` says what has reached it. */
export const LimitReached = defineProblem<{ limit: string; of: string }>("limit.reached", {
  severity: "warning",
  title: ({ limit }, node) => `${node} has reached the limit of ${limit}`,
  remedy: "stay below it, since no option raises it",
});

/** Only a notice, because a machine with many interfaces is usually reached at its first addresses. */
export const AddressesOmitted = defineProblem("addresses.omitted", {
  severity: "notice",
  title: (_, node) => `${node} cannot announce all its addresses`,
  remedy: "choose some with `announce`",
});
