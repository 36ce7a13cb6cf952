import { createCommand } from "@commander-js/extra-typings";
import { acting, inspecting, joining, listing, parseDuration } from "../config/options.ts";
import type { Environment } from "../environment.ts";

/** The `data` command. */
export function dataCommand(environment: Environment) {
  return createCommand("data")
    .description("inspect, back up and restore the shared data as a whole")
    .addCommand(status(environment))
    .addCommand(locks(environment))
    .addCommand(schedules(environment))
    .addCommand(backup(environment))
    .addCommand(restore(environment))
    .addCommand(recover(environment));
}

function status(environment: Environment) {
  return listing(createCommand("status"))
    .description("list the data nodes, and say how many of them may fail")
    .option("--check", "exit with 7 if they have a problem")
    .action(async (options) => {
      const { dataStatus } = await import("../data/status.ts");
      await dataStatus(environment, options);
    });
}

function locks(environment: Environment) {
  return listing(createCommand("locks"))
    .description("list the locks and elections with their holders and waiters")
    .action(async (options) => {
      const { listLocks } = await import("../data/coordination.ts");
      await listLocks(environment, options);
    });
}

function schedules(environment: Environment) {
  return listing(createCommand("schedules"))
    .description("list the schedules with their last and next runs")
    .action(async (options) => {
      const { printSchedules } = await import("../data/coordination.ts");
      await printSchedules(environment, options);
    });
}

function backup(environment: Environment) {
  return inspecting(createCommand("backup"))
    .description("save all collections, queues and schedules to a file, while clients keep writing")
    .argument("<file>", "file to create; must not exist yet")
    .action(async (file, options) => {
      const { backUp } = await import("../data/backup.ts");
      await backUp(environment, file, options);
    });
}

function restore(environment: Environment) {
  return acting(createCommand("restore"))
    .description("replace all shared data by a backup")
    .argument("<file>", "file that mosaik data backup wrote")
    .option("--save <file>", "file for the present data (default: <file>.before)")
    .action(async (file, options) => {
      const { restore } = await import("../data/backup.ts");
      await restore(environment, file, options);
    });
}

function recover(environment: Environment) {
  return acting(createCommand("recover"))
    .description("continue with the remaining data node after most of them were lost for good")
    .action(async (options) => {
      const { recover } = await import("../data/backup.ts");
      await recover(environment, options);
    });
}

/** The `lock` command. */
export function lockCommand(environment: Environment) {
  return joining(createCommand("lock"))
    .description("run a command while holding a distributed lock")
    .argument("<name>", "name of the lock, as in node.lock(name)")
    .argument("<command...>", "command and its arguments, after --")
    .option(
      "--wait <duration>",
      "longest wait for the lock; 0 to give up at once if it is held (default: no limit)",
      parseDuration,
    )
    .option(
      "--lease <duration>",
      "how long the lock outlasts a crash of this process (default: 4s)",
      parseDuration,
    )
    .action(async (name, command, options) => {
      const { runLocked } = await import("../data/lock.ts");
      await runLocked(environment, name, command, options);
    });
}
