// The problems that the members of groups report. `mosaik explain` needs an explanation of each.
import { quoteArguments } from "@mosaik/primitives/internal";
import { defineProblem } from "@mosaik/transport";

/** The member has stopped after an error. `group` is the id of its group, and `machine` the name of the state machine. */
export const GroupHalted = defineProblem<{ group: string; machine: string }>("group.halted", {
  severity: "error",
  title: ({ machine }, node) => `${node} halted in ${machine}`,
  remedy: "fix the cause that its log names, and restart it",
  logLevel: "debug", // The member logs the cause, with its stack.
});

/** The member knows of a second instance of its group. */
export const GroupSplit = defineProblem<{ group: string; machine: string }>("group.split", {
  severity: "warning",
  title: ({ machine }, node) => `${node} has met another instance of ${machine}`,
  remedy: ({ group }) =>
    `choose the part to keep with mosaik groups keep --save FILE ${quoteArguments(group.slice(0, 8), "INSTANCE")}`,
  logLevel: "info", // After a recovery, a former member meets the new instance and follows it within seconds.
});

/** The member has raised an alarm about its own node, such as a slow disk. */
export const GroupAlarmRaised = defineProblem<{ group: string; machine: string }>("group.alarm", {
  severity: "warning",
  title: (_, node) => `${node} raises an alarm`,
  remedy: "read its log",
  logLevel: "debug", // The part that raises the alarm logs the cause.
});

/** Code that a former leader of the group has started still sends commands, which are refused. */
export const GroupCommandsFenced = defineProblem<{ group: string; machine: string }>(
  "group.commands-fenced",
  {
    severity: "warning",
    title: ({ machine }, node) => `${node} refuses the commands of a former leader of ${machine}`,
    remedy:
      "open shared sockets, servers and timers in `node.outside()`, end the leader's own with its signal, and restart the node",
  },
);

/** The member has long been waiting for founders or for a leader, or is still catching up. */
export const GroupOffline = defineProblem<{ group: string; machine: string }>("group.offline", {
  severity: "warning",
  title: ({ machine }, node) => `${node} is offline in ${machine}`,
  remedy: "start the other members, and check the connections between them",
});

/** The other members refuse this member, because its release does not know the level of the group. */
export const GroupRefused = defineProblem<{ group: string; machine: string }>("group.refused", {
  severity: "warning",
  title: ({ machine }, node) => `The release of ${node} is too old for ${machine}`,
  remedy: "install the release of the other members on that node",
});

/** The machine of the member `peer` has another first version, codecs, fields or commands, and neither side must give way. */
export const GroupMismatch = defineProblem<{ group: string; machine: string; peer: string }>(
  "group.mismatch",
  {
    severity: "error",
    title: ({ machine }, node) => `${node} has met an incompatible definition of ${machine}`,
    remedy:
      "stop the members whose machine has the wrong `version`, `previous`, codecs, fields or commands",
  },
);

/** A member with a disk has met a member of an instance in memory, which it never joins. Both report it. */
export const GroupMixedStorage = defineProblem<{ group: string; machine: string }>(
  "group.mixed-storage",
  {
    severity: "error",
    title: ({ machine }, node) =>
      `${node} has met a member of ${machine} with another kind of storage`,
    remedy: ({ machine }) =>
      `to keep the group on disks, save its state with mosaik groups backup ${quoteArguments(machine, "FILE")}, stop all members in memory, and run mosaik groups restore ${quoteArguments(machine, "FILE")}; if the state may be lost, choose memory on all members`,
  },
);

/** The results or the states of the members differ, and no majority says which are right. */
export const GroupDiverged = defineProblem<{ group: string; machine: string; subject: string }>(
  "group.diverged",
  {
    severity: "error",
    title: ({ machine }) => `The members of ${machine} disagree`,
    remedy: ({ machine }) =>
      `fix the machine, save one member's state with mosaik groups backup ${quoteArguments(machine, "FILE")}, and give it to all members with mosaik groups restore ${quoteArguments(machine, "FILE")}`,
  },
);

/** The state of a machine with `initial` contains something that is not plain data. */
export const StateUnsupported = defineProblem<{ group: string; machine: string }>(
  "group.state-unsupported",
  {
    severity: "error",
    title: ({ machine }) => `The state of ${machine} cannot be saved`,
    remedy:
      "let `apply` store plain data at the named path, and convert what is there in `migrate`",
  },
);

/** The handler of `command` has recently thrown something other than a `Rejection`, or has returned a promise. */
export const CommandFailed = defineProblem<{ group: string; machine: string; command: string }>(
  "group.command-failed",
  {
    severity: "warning",
    title: ({ machine, command }) => `The command ${command} of ${machine} has failed`,
    remedy:
      "check the state, and fix the handler or let it throw a `Rejection`; the fix needs a new `version` if the handler had already changed the state, or if the command then succeeds",
  },
);

/** The group could not switch to a new version of its machine. */
export const MigrationFailed = defineProblem<{ group: string; machine: string }>(
  "group.migration-failed",
  {
    severity: "error",
    title: ({ machine }) => `The migration of ${machine} has failed`,
    remedy:
      "close each member gracefully and start the old release, and only then release a corrected `migrate`",
  },
);

/** Other members have long had a later version of the machine, and wait for `peer`, whose name is `member`. */
export const SwitchDelayed = defineProblem<{
  group: string;
  machine: string;
  peer: string;
  member: string;
}>("group.switch-delayed", {
  severity: "warning",
  title: ({ machine, member }) => `${member} holds back the new version of ${machine}`,
  remedy: "start the new release on that member, or roll the other members back",
});
