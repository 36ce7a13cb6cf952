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

const groupText = "name of the group's state machine, or the start of the group's id";

function ls(environment: Environment) {
  return listing(createCommand("ls"))
    .description("list the groups with their leaders, and how many losses each survives")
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
    .description("change the timings and the number of voters of a group, or print them")
    .argument("<group>", groupText)
    .addOption(
      new Option(
        "--timings <name>",
        "lan: for one data centre; default: for members anywhere",
      ).choices(["lan", "default"] as const),
    )
    .option("--voters <number>", "number of members that vote; others are spares", parseCount)
    .option(
      "--min-voters <number>",
      "number of voters that remain when members fall silent",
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
    .description("end a split brain: keep one instance of a group and save the other to a file")
    .argument("<group>", groupText)
    .argument("<instance>", "id of the instance to keep, or the start of it (see mosaik doctor)")
    .option("--save <file>", "output file for the state of the other; must not exist yet")
    .action(async (group, instance, options) => {
      const { keepInstance } = await import("../groups/keep.ts");
      await keepInstance(environment, group, instance, options);
    });
}

function recover(environment: Environment) {
  return acting(createCommand("recover"))
    .description("continue a group after most of its voters were lost for good")
    .argument("<group>", groupText)
    .action(async (group, options) => {
      const { recoverGroup } = await import("../groups/recover.ts");
      await recoverGroup(environment, group, options);
    });
}

function restore(environment: Environment) {
  return acting(createCommand("restore"))
    .description("replace the state of a group by a snapshot (see mosaik groups snapshot)")
    .argument("<group>", groupText)
    .argument("<file>", "file with the snapshot")
    .option("--save <file>", "output file for the present state (default: <file>.before)")
    .action(async (group, file, options) => {
      const { restoreGroup } = await import("../groups/recover.ts");
      await restoreGroup(environment, group, file, options);
    });
}
