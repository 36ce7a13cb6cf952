// `pnpm record-log` runs each scene of the scenario in a simulated network, and records their logs for the latest level.
import { writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { releasedCommits } from "../../../../tooling/release/released.ts";
import type { KeyspaceCommand } from "../../src/engine/commands.ts";
import { KeyspaceMachine } from "../../src/engine/machine.ts";
import { latestLevel } from "../../src/server/kinds.ts";
import { inCluster } from "../cluster.ts";
import { formatCommand, Replay, recordingFile, storedTextLines } from "./recording.ts";
import { createStage, scenes } from "./scenario.ts";

const file = fileURLToPath(recordingFile(latestLevel));
if (releasedCommits.some(({ level }) => level >= latestLevel)) {
  console.error(
    `Level ${latestLevel} has been released, so ${file} must stay as it is: data nodes run these rules. Raise ` +
      "latestLevel in kinds.ts, make your change depend on context.level, and run this command again to record the new level.",
  );
  process.exit(1);
}

// The errors of jobs are in the log, and their stacks would hold the paths of this machine.
Error.stackTraceLimit = 0;

let scene = "";
let chosenLevel: number | undefined;
const log: {
  scene: string;
  machine: KeyspaceMachine;
  level: number;
  position: number;
  command: KeyspaceCommand;
}[] = [];
const { apply } = KeyspaceMachine.prototype;
KeyspaceMachine.prototype.apply = function (this: KeyspaceMachine, command, entry) {
  if (chosenLevel !== undefined) this.raiseLevel(chosenLevel);
  log.push({
    scene,
    machine: this,
    level: this.level,
    position: entry?.position ?? 0,
    command: structuredClone(command),
  });
  return apply.call(this, command, entry);
};
const lastFrame = () => log.findLast(({ command }) => command.kind === "frame")?.command;
const useLevel = (level: number): void => {
  chosenLevel = level;
};
for (const [name, run] of Object.entries(scenes)) {
  scene = name;
  chosenLevel = undefined;
  await inCluster(async (cluster) => run(await createStage(cluster, lastFrame, useLevel)));
}
KeyspaceMachine.prototype.apply = apply;

const replay = new Replay();
const paragraphs = log.map(({ scene, machine, level, position, command }) => {
  const space = machine.head.names.isNamedSpace ? "other" : "default";
  return replay.apply(formatCommand(`${scene}/${space}`, level, position, command));
});
const title =
  "# `pnpm record-log` has written this file from scenario.ts. recording.ts explains the format.";
writeFileSync(file, `${[[title, ...storedTextLines()].join("\n"), ...paragraphs].join("\n\n")}\n`);
process.stdout.write(`Recorded ${log.length} commands in ${file}.\n`);
