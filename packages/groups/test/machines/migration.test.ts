import { expect, expectTypeOf, it } from "vitest";
import { defineCustomMachine, defineMachine } from "../../src/index.ts";
import { peerOfMember } from "../cluster.ts";
import { read, withHosts } from "./hosts.ts";

/** The rules of a sum in the usual form. Its answer names the version. */
const plain = (version: number) => ({
  version,
  initial: () => ({ total: 0 }),
  apply: {
    add: (state: { total: number }, add: number) => {
      state.total += add;
    },
  },
  query: { all: ({ total }: { total: number }) => ({ version, total }) },
});

class Sum {
  total = 0;

  snapshot(): Uint8Array[] {
    return [Uint8Array.of(this.total)];
  }

  restore(chunk: Uint8Array): void {
    this.total = totalOf([chunk]);
  }
}

/** The same rules with a snapshot of one byte. */
const handWritten = (version: number) => ({
  version,
  create: () => new Sum(),
  apply: plain(version).apply,
  query: plain(version).query,
});

const totalOf = ([chunk]: Iterable<Uint8Array>): number => chunk?.[0] ?? Number.NaN;

// Each migration doubles the sum.
const First = defineMachine("sum", plain(1));
const Second = defineMachine("sum", {
  ...plain(2),
  previous: First,
  migrate: (old) => {
    expectTypeOf(old).toEqualTypeOf<{ total: number }>();
    return { total: 2 * old.total };
  },
});
const Third = defineCustomMachine("sum", {
  ...handWritten(3),
  previous: Second,
  migrate: ({ total }) => [Uint8Array.of(2 * total)],
});
const Fourth = defineCustomMachine("sum", {
  ...handWritten(4),
  previous: Third,
  migrate: (chunks) => [Uint8Array.of(2 * totalOf(chunks))],
});
const Fifth = defineMachine("sum", {
  ...plain(5),
  previous: Fourth,
  migrate: (chunks) => ({ total: 2 * totalOf(chunks) }),
});

it.each(["close", "crash"] as const)(
  "migrate converts between all forms, and a rollback past a switch is refused after a %s",
  (end) =>
    withHosts(async (network) => {
      const { host } = network;
      await (await host.start(First)).execute("add", 1);
      for (const [at, release] of [Second, Third, Fourth, Fifth].entries()) {
        const member = await host.start(release);
        await member.when.online();
        await network.sleep(1_000);
        expect(await read(member)).toEqual({ version: at + 2, total: 2 ** (at + 1) });
        await host[end]();
        await expect(host.start(First)).rejects.toMatchObject({ code: "INCOMPATIBLE" });
      }
      expect(await read(await host.start(Fifth))).toEqual({ version: 5, total: 16 });
    }),
);

it("migrate is demanded if the state gains a field or the form changes", () => {
  defineMachine("sum", { ...plain(2), previous: First });
  const wider = { ...plain(2), initial: () => ({ total: 0, count: 0 }), previous: First };
  defineMachine("sum", { ...wider, migrate: (old) => ({ ...old, count: 0 }) });
  // @ts-expect-error: the old state has no count
  expect(() => defineMachine("sum", wider)).toThrow("`migrate`");
  // @ts-expect-error: the migrated state has no count either
  defineMachine("sum", { ...wider, migrate: (old) => old });
  // @ts-expect-error: chunks are not a state
  expect(() => defineMachine("sum", { ...plain(4), previous: Third })).toThrow("`migrate`");
  expect(() => defineCustomMachine("sum", { ...handWritten(2), previous: First })).toThrow(
    "`migrate`",
  );
});

it("a migrate that throws half-way leaves the old state and the old rules", () =>
  withHosts(async (network) => {
    let hasRun = false;
    const Broken = defineMachine("sum", {
      ...plain(2),
      previous: First,
      migrate: (old) => {
        hasRun = true;
        old.total = 0;
        throw new Error("a bug");
      },
    });
    await (await network.host.start(First)).execute("add", 7);
    const member = await network.host.start(Broken);
    await network.until(() => hasRun, 10_000);
    expect(await read(member)).toEqual({ version: 1, total: 7 });
    expect(network.host.problems).toEqual(["group.migration-failed"]);
  }));

it(
  "a member that was rolled back holds up the switch, although the log has its announcement",
  { tags: "slow" },
  () =>
    withHosts(async (network) => {
      const [canary, late] = network.hosts;
      const [, , steady] = await network.startAll((host) => (host === 2 ? Second : First));
      await late.close();
      await (await canary.start(Second)).execute("add", 1);
      await network.sleep(1_000);
      const rolledBack = await canary.start(First);
      await rolledBack.when.online();
      // This member reads the announcement only now, when the canary is connected again.
      const next = await late.start(Second);
      await next.when.settled();
      await steady.transferLeadership(peerOfMember(next));
      await next.when.isLeader();
      await network.sleep(5_000);
      expect(await read(rolledBack)).toEqual({ version: 1, total: 1 });
    }),
);
