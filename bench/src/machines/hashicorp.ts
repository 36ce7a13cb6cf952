import { execFileSync, spawn, spawnSync } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { root } from "../build.ts";
import { freePorts } from "../etcd/members.ts";
import type { BenchOptions } from "../options.ts";
import type { Site } from "../speed/systems.ts";
import type { Calls, MeasureRate } from "./calls.ts";

const source = join(import.meta.dirname, "hashicorp");
const program = join(root, "bench/node_modules/.cache/hashicorp/member");

/** Builds the program of a member, and reports its versions to `met`. Returns `false` if Go is not installed. */
export function buildHashicorp(met: BenchOptions["met"]): boolean {
  if (spawnSync("go", ["version"]).status !== 0) {
    console.error("hashicorp is left out, because Go is not on the PATH");
    return false;
  }
  const go = (...words: string[]) =>
    execFileSync("go", words, { cwd: source, encoding: "utf8" }).trim();
  go("build", "-buildvcs=false", "-o", program);
  for (const name of ["hashicorp/raft", "hashicorp/raft-wal"])
    met(`${name} ${go("list", "-m", "-f", "{{.Version}}", `github.com/${name}`)}`);
  met(go("env", "GOVERSION"));
  return true;
}

/** Starts three members, which end with the site, and fills their state. */
export async function startHashicorp(site: Site<Calls>, entries: number): Promise<MeasureRate> {
  const addresses = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const members = addresses.map((own, number) =>
    startMember(site, [join(site.folder, String(number)), own, ...addresses]),
  );
  const leads = await Promise.all(members.map((ask) => ask({ call: "isLeader" })));
  const askLeader = members[leads.indexOf(true)];
  if (askLeader === undefined) throw new Error("the cluster of hashicorp has no leader");
  await askLeader({ call: "fill", entries });
  return async (load) => Number(await askLeader({ call: "rate", ...load }));
}

function startMember({ reaper }: Site<Calls>, words: readonly string[]) {
  const { pid, stdin, stdout } = spawn(program, words, { stdio: ["pipe", "pipe", "inherit"] });
  if (pid !== undefined) reaper.add(pid);
  stdin.on("error", () => undefined); // The missing answer reports it below.
  const lines = createInterface(stdout)[Symbol.asyncIterator]();
  return async (request: object): Promise<unknown> => {
    stdin.write(`${JSON.stringify(request)}\n`);
    const line = await lines.next();
    if (line.done) throw new Error("a member of hashicorp has ended");
    return JSON.parse(line.value);
  };
}
