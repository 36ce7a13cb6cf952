// Runs in namespaces of its own, with whose first process all others end. It starts a member in a second network
// namespace and `mosaik inspect` in this one, and prints what the page is told. Its arguments are a folder and the rights.

import { execFileSync, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { GroupLogSection } from "@mosaik/groups/internal";
import { ed25519 } from "@mosaik/primitives/system";
import { pageAt } from "../page.ts";

const [folder = "", rights] = process.argv.slice(2);
const env = {
  ...process.env,
  XDG_CONFIG_HOME: folder,
  FAR_SECRET: randomBytes(32).toString("hex"),
};
const node = [process.execPath, "--conditions=mosaik-source"];

/** Starts a program, and resolves with its first line as JSON. */
async function start(command = "", ...args: string[]): Promise<Record<string, string>> {
  const child = spawn(command, args, { cwd: folder, env, stdio: ["ignore", "pipe", "inherit"] });
  child.once("exit", () => process.exit(1));
  const [line] = await once(createInterface(child.stdout), "line");
  return JSON.parse(line);
}

execFileSync("mount", ["-t", "tmpfs", "none", "/run"]); // `ip` keeps the names of namespaces there.
for (const command of [
  "link set lo up",
  "netns add far",
  "link add near up type veth peer name eth0 netns far",
  "address add 10.0.0.1/24 dev near",
  "-netns far address add 10.0.0.2/24 dev eth0",
  "-netns far link set eth0 up",
  "-netns far link set lo up",
]) {
  execFileSync("ip", command.split(" "));
}

const key = randomBytes(32);
writeFileSync(join(folder, "authority.key"), key.toString("hex"), { mode: 0o600 });
writeFileSync(join(folder, "index.html"), "the page");
const hasAuthority = rights === "authority";
const { peer, group } = await start(
  ...["ip", "netns", "exec", "far", ...node, join(import.meta.dirname, "member.ts")],
  ...(hasAuthority ? [ed25519.identity(key).peer] : []),
);
const { url = "" } = await start(
  ...[...node, join(import.meta.dirname, "../../src/bin.ts"), "inspect", "--network", "far"],
  ...["--seed", "10.0.0.2:4180", "--secret-env", "FAR_SECRET", "--timeout", "1m"],
  ...["--page", folder, "--port", "0", "--json"],
  ...(hasAuthority ? ["--authority-key", "authority.key"] : []),
);

const page = pageAt((await fetch(url)).url);
let told: unknown;
while (told === undefined) {
  using feed = await page.feed();
  told = await feed.until((message) => message.kind === "access" && message.peer === peer);
}
const { name, version } = GroupLogSection;
const log = await page.call("node.read", { peer, name, version, query: { group, from: 1 } });
const query = await page.call("group.query", { peer, group, name: "total" });
process.stdout.write(JSON.stringify({ told, log, query }), () => process.exit());
