import { NodeDuplicated } from "@mosaik/discovery/internal";
import { GroupAlarmRaised, GroupDiverged, GroupHalted } from "@mosaik/groups/internal";
import { DataLost, SpaceFull, SpaceNearlyFull } from "@mosaik/store/internal";
import type { ProblemDefinition } from "@mosaik/transport";
import { headlineOf, type ProblemHeadline } from "./titles.ts";

interface CheckedProblem extends ProblemHeadline {
  /**
   * Begins the `id` of each `Problem` of the kind. Kinds share a prefix if one can turn into the other, as a silent node
   * turns into one that has disappeared, so that the problem keeps its start and its grace period.
   */
  readonly prefix: string;
}

function withSeverity(severity: CheckedProblem["severity"]) {
  return (prefix: string, ...titles: string[]): CheckedProblem => ({ prefix, severity, titles });
}

const error = withSeverity("error");
const warning = withSeverity("warning");
const notice = withSeverity("notice");

function ofConsumerGroup(severity: CheckedProblem["severity"], prefix: string): CheckedProblem {
  return { prefix, severity, titles: [`The consumer group NAME of LOG ${prefix}`] };
}

/** A kind that nodes report too. It has the id, the severity and the titles of its definition, after its own titles. */
function alsoReported(prefix: string, kind: ProblemDefinition, ...own: string[]): CheckedProblem {
  const { severity, titles } = headlineOf(kind);
  return { prefix, severity, titles: [...own, ...titles] };
}

/**
 * The kinds of problems that the checks of the whole network find, by their ids. The explanations are in
 * packages/cli/src/commands/problem-pages/, so that no page bundles them.
 */
export const checkedProblems = {
  "node.disappeared": warning("node", "NODE disappeared"),
  "node.silent": warning("node", "NODE does not answer"),
  "node.flapping": warning("flapping", "NODE keeps leaving and rejoining"),
  "node.crash-loop": warning("crash loop", "PROGRAM keeps crashing"),
  "node.starved": warning("starved", "The process of NODE is starved"),
  "node.dials-failing": warning("dials", "NODE cannot reach PEER"),
  "node.duplicate": alsoReported("key", NodeDuplicated),
  "node.too-many-problems": warning("omitted", "NODE has more problems than it can send"),
  "access.failed": warning("access", "N of N nodes cannot be inspected"),
  "access.no-diagnostics": warning(
    "access no diagnostics",
    "N of N nodes have no diagnostics service",
  ),
  "access.no-address": notice(
    "access no address",
    "Clients without an address cannot be inspected",
  ),
  "access.queued": warning("access queued", "N of N nodes have not been read yet"),
  "network.out-of-reach": error("reader", "No node can be reached from here"),
  "network.mixed-versions": warning("versions", "Nodes run N different versions"),
  "catalog.forged": error("forged", "A node sends forged catalog entries"),
  "clock.wrong": warning("clock", "The clock of NODE is wrong"),
  "disk.hung": warning("alarm", "The disk of NODE hangs"),
  "disk.needs-attention": warning("alarm", "The disk of NODE needs attention"),
  "disk.damaged": warning("damaged", "The disk of NODE damaged files"),
  "data.missing": error(
    "no data node",
    "The network has no data node",
    "No running data node has the shared data",
    "The space SPACE has no data node",
  ),
  "data.mixed-storage": error(
    "mixed data nodes",
    "Data nodes in memory and on disk run in one network",
    "Data nodes in memory and on disk run in the space SPACE",
  ),
  "data.lost": alsoReported(
    "data lost",
    DataLost,
    "The data nodes have lost the shared data",
    "The data nodes have lost the shared data in the space SPACE",
  ),
  "data.full": alsoReported("data full", SpaceFull),
  "data.nearly-full": alsoReported("data nearly-full", SpaceNearlyFull),
  "data.unserved": error(
    "data unserved",
    "No data node serves requests",
    "No data node serves requests in the space SPACE",
  ),
  "data.one-failure-domain": warning(
    "one failure domain",
    "The key space depends on one failure domain",
    "The space SPACE depends on one failure domain",
  ),
  "data.move-unfinished": error("move", "The move from SPACE to TARGET has not finished"),
  "group.no-quorum": error("stopped", "GROUP cannot commit"),
  "group.no-leader": error("stopped", "GROUP has no leader"),
  "group.not-started": error("unstarted", "GROUP has not started"),
  "group.lost": error("lost group", "No member of GROUP is running"),
  "group.voter-missing": warning("node", "NODE is missing from GROUP"),
  "group.split-brain": error("split", "GROUP has split in two (split brain)"),
  "group.diverged": alsoReported("states", GroupDiverged, "GROUP has diverged"),
  "group.halted": alsoReported("halted", GroupHalted),
  "group.alarm": alsoReported("alarm", GroupAlarmRaised),
  "group.member-behind": warning("lag", "NODE is behind in GROUP", "NODE is catching up in GROUP"),
  "group.unstable": warning("leaders", "GROUP keeps changing its leader"),
  "group.relayed": warning("relayed", "NODE and NODE are connected only through a relay"),
  "group.upgrade-pending": warning("upgrade", "GROUP uses no feature of the latest release yet"),
  "queue.no-worker": warning("no worker", "The queue QUEUE has jobs but no worker"),
  "queue.failing": warning(
    "keeps failing",
    "The queue QUEUE keeps failing",
    "The consumer group NAME of LOG keeps failing",
  ),
  "queue.idle": warning(
    "starts nothing",
    "The queue QUEUE starts nothing",
    "The consumer group NAME of LOG starts nothing",
  ),
  "queue.stuck-handlers": warning("stuck handlers", "The queue QUEUE has stuck handlers"),
  "queue.declined": warning(
    "declined jobs",
    "The queue QUEUE has jobs that its workers cannot run",
  ),
  "queue.dead-letters": notice("dead letters", "The queue QUEUE has dead letters"),
  "log.events-missed": ofConsumerGroup("error", "has missed events"),
  "log.at-risk": ofConsumerGroup("warning", "will soon miss events"),
  "log.no-worker": ofConsumerGroup("warning", "has events but no worker"),
  "log.out-of-room": ofConsumerGroup("error", "waits for room"),
  "log.held-up": ofConsumerGroup("warning", "is held up by waiting events"),
  "log.stuck-handlers": ofConsumerGroup("warning", "has stuck handlers"),
  "log.declined": ofConsumerGroup("warning", "has events that its workers cannot read"),
  "log.dead-letters": ofConsumerGroup("notice", "has dead letters"),
  "stream.no-producer": error("producers", "STREAM has no producer"),
  "stream.format-differs": error("format", "NODE cannot read STREAM from PRODUCER"),
  "stream.refused": error("refused", "NODE receives nothing from STREAM"),
  "stream.slow-consumer": warning(
    "slow",
    "NODE cannot keep up with STREAM",
    "NODE has stopped reading STREAM",
  ),
  "stream.keys-lost": warning("keys", "NODE loses keys of STREAM"),
};

/** The id of a kind of problem that a check finds. */
export type CheckedProblemId = keyof typeof checkedProblems;
