import { createCommand, Option } from "@commander-js/extra-typings";
import { acting, inspecting, listing, parseCount } from "../config/options.ts";
import type { Environment } from "../environment.ts";

/** The `groups` command. */
export function groupsCommand(environment: Environment) {
  return createCommand("groups")
    .description("inspect and control replicated groups")
    .addCommand(ls(environment))
    .addCommand(status(environment))
    .addCommand(leader(environment))
    .addCommand(stepDown(environment))
    .addCommand(configure(environment))
    .addCommand(log(environment))
    .addCommand(snapshot(environment))
    .addCommand(keep(environment))
    .addCommand(recover(environment))
    .addCommand(restore(environment));
}

const groupText = "name of the group's state machine, or a prefix of the group's id";

function ls(environment: Environment) {
  return listing(createCommand("ls"))
    .description("list the groups with their leaders and fault tolerance")
    .action(async (options) => {
      const { listGroups } = await import("../groups/show.ts");
      await listGroups(environment, options);
    });
}

function status(environment: Environment) {
  return listing(createCommand("status"))
    .description("print the members of a group and how far each is behind the leader")
    .argument("<group>", groupText)
    .option("--check", "exit with 7 if the group is not healthy")
    .action(async (group, options) => {
      const { groupStatus } = await import("../groups/show.ts");
      await groupStatus(environment, group, options);
    });
}

function leader(environment: Environment) {
  return listing(createCommand("leader"))
    .description("print the leader of a group")
    .argument("<group>", groupText)
    .action(async (group, options) => {
      const { printLeader } = await import("../groups/leader.ts");
      await printLeader(environment, group, options);
    });
}

function stepDown(environment: Environment) {
  return acting(createCommand("step-down"))
    .description("transfer the leadership of a group")
    .argument("<group>", groupText)
    .option("--to <id>", "peer to transfer to (default: the most up-to-date voter)")
    .action(async (group, options) => {
      const { stepDown } = await import("../groups/leader.ts");
      await stepDown(environment, group, options);
    });
}

function configure(environment: Environment) {
  return acting(createCommand("configure"))
    .description("show or change a group's timings and number of voters")
    .argument("<group>", groupText)
    .addOption(
      new Option(
        "--timings <name>",
        "lan for members in one data centre, default for members anywhere",
      ).choices(["lan", "default"] as const),
    )
    .option("--voters <number>", "number of voting members; the rest are spares", parseCount)
    .option(
      "--min-voters <number>",
      "minimum number of voters, even if members stop answering",
      parseCount,
    )
    .action(async (group, options) => {
      const { configureGroup } = await import("../groups/configure.ts");
      await configureGroup(environment, group, options);
    });
}

function log(environment: Environment) {
  return inspecting(createCommand("log"))
    .description("print decoded entries of a group's log")
    .argument("<group>", groupText)
    .option(
      "--start <position>",
      "first position to print (default: the newest entries)",
      parseCount,
    )
    .option("--limit <number>", "number of entries (default: 50)", parseCount)
    .action(async (group, options) => {
      const { printLog } = await import("../groups/show.ts");
      await printLog(environment, group, options);
    });
}

function snapshot(environment: Environment) {
  return inspecting(createCommand("snapshot"))
    .description("write a snapshot of a group's state to a file")
    .argument("<group>", groupText)
    .option("--out <file>", "output file; must not exist yet")
    .action(async (group, options) => {
      const { writeSnapshot } = await import("../groups/snapshot.ts");
      await writeSnapshot(environment, group, options);
    });
}

function keep(environment: Environment) {
  return acting(createCommand("keep"))
    .description("resolve a split brain: keep one instance of a group and save the other to a file")
    .argument("<group>", groupText)
    .argument("<instance>", "id or id prefix of the instance to keep (see mosaik doctor)")
    .option("--save <file>", "file for the state of the other instance; must not exist yet")
    .action(async (group, instance, options) => {
      const { keepInstance } = await import("../groups/keep.ts");
      await keepInstance(environment, group, instance, options);
    });
}

function recover(environment: Environment) {
  return acting(createCommand("recover"))
    .description("recover a group that has permanently lost a majority of its voters")
    .argument("<group>", groupText)
    .action(async (group, options) => {
      const { recoverGroup } = await import("../groups/recover.ts");
      await recoverGroup(environment, group, options);
    });
}

function restore(environment: Environment) {
  return acting(createCommand("restore"))
    .description("replace a group's state with a snapshot (see mosaik groups snapshot)")
    .argument("<group>", groupText)
    .argument("<file>", "file with the snapshot")
    .option("--save <file>", "file to save the current state to (default: <file>.before)")
    .action(async (group, file, options) => {
      const { restoreGroup } = await import("../groups/recover.ts");
      await restoreGroup(environment, group, file, options);
    });
}
