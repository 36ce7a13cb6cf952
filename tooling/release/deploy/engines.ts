// Runs commands and daemons in the box.
import { spawn } from "node:child_process";
import { appendFileSync, openSync } from "node:fs";
import { run } from "../src/run.ts";
import { build, project, tools } from "./folders.ts";

// Outside the box, these tests would change the machine.
if (!process.env["BOX"]) throw new Error("run these tests with pnpm deploy-test");

/** Runs shell commands in the project until one fails, and returns what they have printed. */
export async function shell(script: string): Promise<string> {
  appendFileSync("/var/log/commands.log", `${new Date().toISOString()} ${script}\n`);
  return (await run("bash", ["-euo", "pipefail", "-c", script], { cwd: project })).trim();
}

/** Starts a daemon, which ends with the box. */
export function startDaemon(name: string, command: string): void {
  const log = openSync(`/var/log/${name}.log`, "a");
  spawn("bash", ["-c", command], { cwd: "/var", stdio: ["ignore", log, log] }).unref();
}

/** Gives the box the address 10.88.0.1, and starts Docker with the substitute for `node:24-slim`. */
export async function startDocker(): Promise<void> {
  // Without a fixed MAC address, a bridge changes its own when a machine is plugged in.
  await shell(`
    ip link add lan up address 02:00:00:00:00:01 type bridge
    ip address add 10.88.0.1/24 dev lan`);
  startDaemon("dockerd", "echo {} >docker.json; dockerd --config-file docker.json");
  await shell(`
    until docker version; do sleep 1; done
    tar --create --exclude ./usr/local -C '${tools}/debian' . -C '${build}/node' usr/local |
      docker import --change 'ENV PATH=/usr/local/bin:/usr/sbin:/usr/bin' - node:24-slim`);
}

/** Builds an image that only runs a command, in place of an image from a registry. */
export async function buildStubImage(name: string, command: readonly string[]): Promise<void> {
  const dockerfile = `FROM node:24-slim\nENTRYPOINT ${JSON.stringify(command)}`;
  await shell(`docker build --tag ${name} - <<'END'\n${dockerfile}\nEND`);
}

/** Freezes a data node, as a disk that hangs can. Only the processes of the box are visible here. */
export async function freeze(name: string): Promise<void> {
  const pid = await shell(`pgrep --full '^node .*mosaik node .*--tag=name=${name}'`);
  process.kill(Number(pid), "SIGSTOP");
}

/** Runs the project's script for a rolling restart, and returns the data nodes in the order of their restarts. */
export async function restartDataNodes(args: string): Promise<string[]> {
  const printed = await shell(`sh scripts/restart-data.sh ${args}`);
  return printed.match(/(?<=^restarting ).*/gm) ?? [];
}
