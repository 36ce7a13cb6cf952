import { randomBytes } from "node:crypto";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { freePort, type ProcessReaper } from "@mosaik/testing/internal/processes";
import { type MemberListener, MemberProcess } from "./member-process.ts";

const memberCount = 3;

/** Three members of a group of their own, not started yet, with disks in a directory. */
export async function createMembers(
  directory: string,
  reaper: ProcessReaper,
  listener: MemberListener,
): Promise<MemberProcess[]> {
  const ports = await Promise.all(Array.from({ length: memberCount }, freePort));
  const secret = randomBytes(32).toString("hex");
  const members: MemberProcess[] = [];
  for (let number = 0; number < memberCount; number++) {
    const own = join(directory, `member-${number}`);
    await mkdir(own);
    members.push(new MemberProcess({ number, secret, ports, directory: own }, reaper, listener));
  }
  return members;
}
