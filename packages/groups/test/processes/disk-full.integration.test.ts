import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { systemClock } from "@mosaik/primitives/system";
import { waitFor } from "@mosaik/testing";
import { createProcessReaper } from "@mosaik/testing/internal/processes";
import { expect, it } from "vitest";
import type { MemberProcess, Reply } from "./member-process.ts";
import { createMembers } from "./members.ts";

it("a member stops when its disk is full, the others continue, and it returns as the same member when there is space", async () => {
  const directory = await mkdtemp(join(tmpdir(), "mosaik-full-"));
  const reaper = createProcessReaper("disk full", directory);
  const died: string[] = [];
  const ids = new Map<number, Set<string>>();
  const members = await createMembers(directory, reaper, {
    joined: ({ number }, me) => ids.set(number, (ids.get(number) ?? new Set()).add(me)),
    status: () => {},
    died: ({ number }, how) => died.push(`${number}: ${how}`),
  });
  const [full, ...others] = members as [MemberProcess, MemberProcess, MemberProcess];
  const holds = (condition: () => boolean): Promise<void> =>
    waitFor(condition, { clock: systemClock, withinMs: 120_000, everyMs: 20 });
  try {
    full.start({ fileBytesMax: 300 * 1_024 });
    for (const member of others) member.start();
    await holds(() => members.every(({ status }) => status?.online === true));
    const acknowledged: number[] = [];
    let made = 0;
    const change = async (): Promise<void> => {
      const operation = ++made;
      const change = { operation, key: 1, kind: "write", expected: 0, value: operation } as const;
      const reply = await others[0].ask({ kind: "change", change });
      if (reply.kind === "answer") acknowledged.push(operation);
      else expect(["UNKNOWN_OUTCOME", "NO_QUORUM", "OVERLOADED"]).toContain(codeOf(reply));
    };
    while (full.status?.state !== "halted") await Promise.all(Array.from({ length: 16 }, change));
    expect(full.status.reason).toMatch(/^the storage failed: no space is left for .*mosaik-full-/);
    const before = acknowledged.length;
    while (acknowledged.length < before + 20) await change();
    await full.kill();
    full.start();
    await holds(() => full.status?.online === true);
    const [book, ...same] = await Promise.all(
      members.map((member) => member.ask({ kind: "book" })),
    );
    for (const other of same) expect(other).toEqual(book);
    const value = book?.kind === "answer" ? book.value : undefined;
    if (typeof value !== "object") throw new Error("no book");
    const applied = new Set(value.operations);
    expect(applied.size).toBe(value.operations.length);
    expect(acknowledged.filter((operation) => !applied.has(operation))).toEqual([]);
    expect([...ids.values()].map(({ size }) => size)).toEqual([1, 1, 1]);
    expect(died).toEqual([]);
  } finally {
    await Promise.all(members.map((member) => member.kill()));
    await reaper.close();
  }
});

function codeOf(reply: Reply): string {
  return reply.kind === "failure" ? reply.code : reply.kind;
}
