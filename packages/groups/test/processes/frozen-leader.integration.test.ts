import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { systemClock } from "@mosaik/primitives/system";
import { waitFor } from "@mosaik/testing";
import { createProcessReaper } from "@mosaik/testing/internal/processes";
import { expect, it } from "vitest";
import type { MemberProcess } from "./member-process.ts";
import { createMembers } from "./members.ts";

const holds = (condition: () => boolean): Promise<void> =>
  waitFor(condition, { clock: systemClock, withinMs: 120_000, everyMs: 20 });

/** The terms of the runs whose commands were applied, once all commands of a member have ended. */
async function readTerms(member: MemberProcess): Promise<readonly number[]> {
  const change = { operation: 0, key: 0, kind: "write", expected: 0, value: 0 } as const;
  for (;;) {
    await member.ask({ kind: "change", change });
    const reply = await member.ask({ kind: "book" });
    if (reply.kind === "gone" || reply.kind === "unasked") throw new Error("a member has died");
    if (reply.kind === "answer" && typeof reply.value === "object")
      return reply.value.operations.filter((term, at, all) => term > 0 && term !== all[at - 1]);
  }
}

it("the commands of a leader that was frozen never follow those of its successor", async () => {
  const directory = await mkdtemp(join(tmpdir(), "mosaik-frozen-"));
  const reaper = createProcessReaper("frozen leader", directory);
  const ignore = (): void => {};
  const members = await createMembers(directory, reaper, {
    joined: ignore,
    status: ignore,
    died: ignore,
  });
  const leaderBeside = async (frozen?: MemberProcess): Promise<MemberProcess> => {
    let leader: MemberProcess | undefined;
    await holds(() => {
      leader = members.find((one) => one !== frozen && one.status?.role === "leader");
      return leader !== undefined;
    });
    return leader as MemberProcess; // the condition has held
  };
  try {
    for (const member of members) member.start();
    await holds(() => members.every(({ status }) => status?.online === true));
    for (const member of members) void member.ask({ kind: "lead" });
    for (let round = 0; round < 4; round++) {
      const frozen = await leaderBeside();
      await readTerms(frozen);
      frozen.stop();
      await readTerms(await leaderBeside(frozen));
      frozen.resume();
      const terms = await readTerms(frozen);
      expect(terms).toEqual(terms.toSorted((a, b) => a - b));
    }
    expect(new Set(await readTerms(await leaderBeside())).size).toBeGreaterThan(1);
  } finally {
    await Promise.all(members.map((member) => member.kill()));
    await reaper.close();
  }
});
