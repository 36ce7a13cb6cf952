import { type ChildProcess, spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import { formatGroupKey, type GroupKey } from "@mosaik/groups";

const program = fileURLToPath(new URL("./group-member.ts", import.meta.url));

/** Arguments of {@link startMember}. */
export interface MemberArguments {
  readonly network: string;
  readonly seed: string;
  readonly key: GroupKey;
  /** The folder for the data of one of three members. Default: one of two, in memory. */
  readonly folder?: string;
}

/** Starts a member of a group in a process of its own: kill it to lose it without notice. */
export function startMember(member: MemberArguments): ChildProcess {
  const { network, seed, key, folder = "" } = member;
  const args = ["--conditions=mosaik-source", program, network, seed, formatGroupKey(key), folder];
  return spawn(process.execPath, args, { stdio: ["ignore", "ignore", "inherit"] });
}
