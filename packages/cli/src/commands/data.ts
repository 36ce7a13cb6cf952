import { createCommand } from "@commander-js/extra-typings";
import { acting, inspecting, joining, listing, parseDuration } from "../config/options.ts";
import type { Environment } from "../environment.ts";

/** The `data` command. */
export function dataCommand(environment: Environment) {
  return createCommand("data")
    .description("inspect, back up and restore the shared data")
    .addCommand(status(environment))
    .addCommand(locks(environment))
    .addCommand(schedules(environment))
    .addCommand(backup(environment))
    .addCommand(restore(environment))
    .addCommand(recover(environment));
}

function status(environment: Environment) {
  return listing(createCommand("status"))
    .description("list the data nodes and show how many failures they tolerate")
    .option("--check", "exit with 7 if the data nodes have a problem")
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
    .description("replace all shared data with a backup")
    .argument("<file>", "file created by mosaik data backup")
    .option("--save <file>", "file to save the current data to (default: <file>.before)")
    .action(async (file, options) => {
      const { restore } = await import("../data/backup.ts");
      await restore(environment, file, options);
    });
}

function recover(environment: Environment) {
  return acting(createCommand("recover"))
    .description("recover from a surviving data node after a majority was permanently lost")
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
      "how long to wait for the lock; 0 fails at once if it is held (default: no limit)",
      parseDuration,
    )
    .option(
      "--lease <duration>",
      "how long the lock stays held if this process crashes (default: 4s)",
      parseDuration,
    )
    .action(async (name, command, options) => {
      const { runLocked } = await import("../data/lock.ts");
      await runLocked(environment, name, command, options);
    });
}
