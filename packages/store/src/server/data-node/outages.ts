import type { GroupStatus } from "@mosaik/groups";
import { quoteArguments } from "@mosaik/primitives/internal";

/** The cause and the remedy if this data node has failed itself, rather than waiting for others. */
export function whyFailed(
  { state, reason, haltedBy, hasLostData }: GroupStatus,
  name: string,
  space: string,
): string | undefined {
  if (state === "halted") {
    const stopped = `the data node ${name} has stopped`;
    switch (haltedBy) {
      case "full-disk":
        return `${stopped} because its disk is full (${reason}). No confirmed write is lost. Free up space, and it resumes by itself`;
      case "storage":
        return `${stopped}: ${reason}. Check its disk; it resumes by itself once the disk works again`;
      case "entry":
        return `${stopped}: ${reason}. Its data is intact. Restart it with more memory to try the entry once more, or discard the entry with \`mosaik data recover\``;
      default:
        return `${stopped}: ${reason}`;
    }
  }
  if (!hasLostData) return undefined;
  return (
    `the files of the data node ${name} were damaged or removed, so it needs the data from the other data ` +
    "nodes: start all of them. If it was the only one, stop it, move the key space's files (`groups/GROUP*`, as " +
    `its log names them) out of its folder, start it again, run \`mosaik data recreate ${quoteArguments(space)}\`, and restore a backup`
  );
}

/** The cause for a data node that knows of a space, and has nothing of it. It cannot tell slow holders from lost ones. */
export function whyBlank(name: string): string {
  return `the data node ${name} has not been given a copy of the key space yet, and the data nodes that hold it do not answer; \`mosaik status\` says why`;
}

/** The cause and the remedy for a data node that has no leader, or has not caught up with it. */
export function whyOffline(
  { members, reason, leader, instance }: GroupStatus,
  remedy: string | undefined,
): string {
  if (reason !== undefined) {
    // The key space exists, so the advice to found one would lead to a second.
    if (instance !== "")
      return `a data node cannot serve yet (${reason}); start the other data nodes`;
    if (remedy !== undefined) return `the key space has not started: ${remedy}`;
    return `the key space has not started yet (${reason}); start the other data nodes, or, in a new network, pass founders: 1 to the only one`;
  }
  if (leader !== undefined) return "the data node is still catching up with its leader";
  const voters = members.filter(({ voting }) => voting);
  const present = voters.filter(({ bonded }) => bonded).length;
  const count = `${present} of ${voters.length} voting data nodes can be reached`;
  return present * 2 > voters.length
    ? `${count}, but they have not elected a leader yet, which is normal just after a start or a failure; if this lasts, read their warnings, and if some have lost their data, see \`mosaik data recover\``
    : `only ${count}, and more than half are needed; start the missing ones`;
}
