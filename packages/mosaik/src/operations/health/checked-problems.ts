/**
 * The kinds of problems that the checks of the whole network find, by their ids. A kind that nodes report too has the
 * id of its `defineProblem`. The explanations are in packages/cli/src/commands/problem-pages/, so that no page bundles
 * them.
 *
 * `prefix` begins the `id` of each `Problem` of the kind. Kinds share a prefix if one can turn into the other, as a
 * silent node turns into one that has disappeared, so that the problem keeps its start and its grace period. `severity`
 * is the usual one, which a check may replace.
 */
export const checkedProblems = {
  "node.disappeared": { prefix: "node", severity: "warning" },
  "node.silent": { prefix: "node", severity: "warning" },
  "node.flapping": { prefix: "flapping", severity: "warning" },
  "node.crash-loop": { prefix: "crash loop", severity: "warning" },
  "node.starved": { prefix: "starved", severity: "warning" },
  "node.dials-failing": { prefix: "dials", severity: "warning" },
  "node.duplicate": { prefix: "key", severity: "error" },
  "node.too-many-problems": { prefix: "omitted", severity: "warning" },
  "access.failed": { prefix: "access", severity: "warning" },
  "access.no-diagnostics": { prefix: "access no diagnostics", severity: "warning" },
  "access.no-address": { prefix: "access no address", severity: "notice" },
  "access.queued": { prefix: "access queued", severity: "warning" },
  "network.out-of-reach": { prefix: "reader", severity: "error" },
  "network.mixed-versions": { prefix: "versions", severity: "warning" },
  "catalog.forged": { prefix: "forged", severity: "error" },
  "clock.wrong": { prefix: "clock", severity: "warning" },
  "disk.hung": { prefix: "alarm", severity: "warning" },
  "disk.needs-attention": { prefix: "alarm", severity: "warning" },
  "disk.damaged": { prefix: "damaged", severity: "warning" },
  "data.missing": { prefix: "no data node", severity: "error" },
  "data.mixed-storage": { prefix: "mixed data nodes", severity: "error" },
  "data.lost": { prefix: "data lost", severity: "error" },
  "data.full": { prefix: "data full", severity: "error" },
  "data.nearly-full": { prefix: "data nearly-full", severity: "warning" },
  "data.unserved": { prefix: "data unserved", severity: "error" },
  "data.one-failure-domain": { prefix: "one failure domain", severity: "warning" },
  "data.move-unfinished": { prefix: "move", severity: "error" },
  "group.no-quorum": { prefix: "stopped", severity: "error" },
  "group.no-leader": { prefix: "stopped", severity: "error" },
  "group.not-started": { prefix: "unstarted", severity: "error" },
  "group.lost": { prefix: "lost group", severity: "error" },
  "group.voter-missing": { prefix: "node", severity: "warning" },
  "group.split-brain": { prefix: "split", severity: "error" },
  "group.diverged": { prefix: "states", severity: "error" },
  "group.halted": { prefix: "halted", severity: "error" },
  "group.alarm": { prefix: "alarm", severity: "warning" },
  "group.lead-hung": { prefix: "alarm", severity: "warning" },
  "group.member-behind": { prefix: "lag", severity: "warning" },
  "group.unstable": { prefix: "leaders", severity: "warning" },
  "group.relayed": { prefix: "relayed", severity: "warning" },
  "group.upgrade-pending": { prefix: "upgrade", severity: "warning" },
  "queue.no-worker": { prefix: "no worker", severity: "warning" },
  "queue.failing": { prefix: "keeps failing", severity: "warning" },
  "queue.idle": { prefix: "starts nothing", severity: "warning" },
  "queue.stuck-handlers": { prefix: "stuck handlers", severity: "warning" },
  "queue.declined": { prefix: "declined jobs", severity: "warning" },
  "queue.dead-letters": { prefix: "dead letters", severity: "notice" },
  "log.events-missed": { prefix: "has missed events", severity: "error" },
  "log.at-risk": { prefix: "will soon miss events", severity: "warning" },
  "log.no-worker": { prefix: "has events but no worker", severity: "warning" },
  "log.out-of-room": { prefix: "waits for room", severity: "error" },
  "log.held-up": { prefix: "is held up by waiting events", severity: "warning" },
  "log.stuck-handlers": { prefix: "has stuck handlers", severity: "warning" },
  "log.declined": { prefix: "has events that its workers cannot read", severity: "warning" },
  "log.dead-letters": { prefix: "has dead letters", severity: "notice" },
  "stream.no-producer": { prefix: "producers", severity: "error" },
  "stream.format-differs": { prefix: "format", severity: "error" },
  "stream.refused": { prefix: "refused", severity: "error" },
  "stream.slow-consumer": { prefix: "slow", severity: "warning" },
  "stream.keys-lost": { prefix: "keys", severity: "warning" },
} as const;

/** The id of a kind of problem that a check finds. */
export type CheckedProblemId = keyof typeof checkedProblems;
