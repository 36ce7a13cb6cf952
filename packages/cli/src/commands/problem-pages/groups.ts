import type { ProblemPages } from "./page.ts";

/** The problems of groups and elections. */
export const groupPages: ProblemPages = {
  "group.no-quorum": {
    text: [
      "A majority of the voters must run, so start the missing members with their data. Recover the group only if their disks are lost for good. For a group in memory, repair the connections of voters that still run, and do not restart the survivors.",
    ],
    see: ["Lost majority", "Lost majority of a group in memory"],
  },
  "group.no-leader": {
    text: [
      "Enough voters are present, but they have not elected a leader. Check the connections between them, beginning with `mosaik groups status GROUP`.",
    ],
  },
  "group.not-started": {
    text: [
      "Fewer members are present than `founders` requires, so start the others. Pass `--founders 1` only if the network is meant to have a single data node. If the group's files were damaged or removed, start the nodes that have a copy, or restore a backup if there are none.",
    ],
  },
  "group.lost": {
    text: [
      'Its members have disappeared. Start them again, or dismiss each with `mosaik peers dismiss NODE` if the group is no longer needed. The problem also ends when they have been replaced, and after an hour. Only members know the name of a group, so a tool that started later calls it "the group of" its nodes.',
    ],
  },
  "group.voter-missing": {
    text: [
      "Start it again, or check its connection to the leader. If its replacement is catching up, wait for that. If a data node is gone for good, `mosaik data drain NODE` copies its spaces at once to other data nodes that have room.",
    ],
    see: ["Replace a machine"],
  },
  "group.offline": {
    text: ["Start the other members, and check the connections between them."],
  },
  "group.member-behind": {
    text: [
      "If it is catching up, wait before you stop another member. `mosaik groups status GROUP --watch` shows its progress. If it makes none, or is only behind, check its disk and its connection. A planned copy of a space that has all its voters is not reported.",
    ],
  },
  "group.unstable": {
    text: [
      "Look for an overloaded machine, a slow disk or a bad connection among its members, and for a function of `lead` that keeps failing. Transfers that an operator has asked for do not count.",
    ],
  },
  "group.relayed": {
    text: [
      "Two voters have had no direct connection for 30 seconds. Open their ports, and set `announce`. It is a notice if neither node listens.",
    ],
    see: ["Networks and regions"],
  },
  "group.halted": {
    text: [
      "If its disk is full or failing, free space or repair the disk, and the node continues by itself. If the evidence names an entry of the log, follow the steps for such an entry. Otherwise fix the cause that its log names, and restart the node.",
    ],
    see: ["An entry that ends the data nodes", "A damaged or full disk", "Members disagree"],
  },
  "group.alarm": {
    text: ["A member has raised an alarm about its own node. Its log has the cause."],
  },
  "group.split": {
    text: [
      "This is normal for a few seconds after a recovery. If it lasts, choose the part to keep.",
    ],
    see: ["Split brain"],
  },
  "group.split-brain": {
    text: [
      "**Each part accepts writes that the other never gets.** Choose the part to keep with `mosaik groups keep GROUP INSTANCE`. Then give all members the same `founders`, which must be more than half of all nodes that may take part.",
    ],
    see: ["Split brain"],
  },
  "group.diverged": {
    text: [
      "Their results or states differ, and no majority says which are right. **They keep serving.** Do not restart them yet, because a replay may compute yet another state. Make the state machine deterministic, check the disks of the members, and choose the state to keep.",
    ],
    see: ["Members disagree"],
  },
  "group.mismatch": {
    text: [
      "Stop the members whose machine has the wrong `version`, `previous`, codecs, fields or commands.",
    ],
    see: ["Operate a group"],
  },
  "group.mixed-storage": {
    text: [
      'A member with a disk never joins a group in memory. To move the group to disks, stop its writers, run `mosaik groups backup GROUP FILE`, stop all members in memory, and run `mosaik groups restore GROUP FILE`. If the state may be lost, pass `storage: "memory"` on all members instead.',
    ],
  },
  "group.state-unsupported": {
    text: [
      "Nothing is lost, but the log grows. Let `apply` store plain data at the path that the evidence names. Convert what is already there in `migrate`.",
    ],
  },
  "group.command-failed": {
    text: [
      "Its handler threw something other than a `Rejection`, or returned a promise. The fix needs a new `version` if it had already changed the state, or then succeeds.",
    ],
  },
  "group.migration-failed": {
    text: [
      "The old rules still apply. Close each member gracefully and start the old release, and only then release a corrected `migrate`.",
    ],
    see: ["Operate a group"],
  },
  "group.switch-delayed": {
    text: [
      "Other members have had a later version of the state machine for five minutes. Start the new release on that member, or roll the others back.",
    ],
    see: ["Operate a group"],
  },
  "group.refused": {
    text: ["Install the release of the other members on that node."],
    see: ["The level of a space"],
  },
  "group.upgrade-pending": {
    text: ["Upgrade the members that are named, and start those that are away."],
    see: ["The level of a space"],
  },
  "group.commands-fenced": {
    text: [
      "Code that a function of `group.lead` has started stays in that leadership, so its commands are refused after that term. Open shared sockets, servers and timers in `node.outside()`, and end the leader's own when its signal aborts. A restart of the node helps until the next change of leader.",
    ],
  },
  "leader.hung": {
    text: [
      "The function of `lead` or `schedule` is still running after its time to stop, and cannot start again on this node until it has ended. Pass its signal to whatever it waits for. Restart the node if it never ends.",
    ],
    see: ["Locks and elections"],
  },
  "election.blocked": {
    text: ["Check the data nodes, and the grants of this node."],
    see: ["Locks and elections"],
  },
};
