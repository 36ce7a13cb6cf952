import { expect, it } from "vitest";
import { defineMachine } from "../../src/index.ts";
import { at } from "../cluster.ts";
import { read, withHosts } from "./hosts.ts";

const Notes = defineMachine("notes", {
  initial: () => ({ notes: [] as string[] }),
  apply: { add: ({ notes }, note: string) => notes.push(note) },
  query: { all: ({ notes }) => notes },
});

it.each(["execute", "feed"] as const)(
  "%s() does not send a command whose signal aborts while it waits for a leader",
  (method) =>
    withHosts(async ({ host }) => {
      const member = await host.start(Notes);
      const stop = new AbortController();
      const before = member.execute("add", "before");
      const aborted = member[method]("add", "aborted", { signal: stop.signal });
      const after = member.execute("add", "after");
      stop.abort("enough");
      await expect(aborted).rejects.toBe("enough");
      expect([await before, await after]).toEqual([1, 2]);
    }),
);

it.each(["execute", "feed"] as const)(
  "a former leader does not repeat what its run has passed to %s(), and its other commands keep their order",
  (method) =>
    withHosts(async (network) => {
      const members = await network.startAll(() => Notes);
      const leads = members.findIndex(({ when }) => when.isLeader().met);
      const [former, other] = [at(members, leads), at(members, (leads + 1) % 3)];
      const run = Promise.withResolvers<AbortSignal>();
      void former.lead(({ signal }) => {
        run.resolve(signal);
        return former.when.isFollower();
      });
      const signal = await run.promise;
      const { node } = at(network.hosts, leads);
      network.pause(node);
      await other.when.leaderChanged();
      await other.execute("add", "successor");

      // The former leader sends these before it hears of its successor.
      const stalls = network.hosts.map((host) => network.memory.stall(node.peer, host.node.peer));
      network.resume(node);
      const before = former.execute("add", "before");
      former[method]("add", "stale", { signal }).catch(() => {});
      const after = former.execute("add", "after");
      const { lastPosition } = former.status.value;
      await network.until(() => former.status.value.lastPosition > lastPosition);
      for (const stall of stalls) stall[Symbol.dispose]();
      await network.within(2_000, Promise.all([before, after]));
      expect(await read(other)).toEqual(["successor", "before", "after"]);
    }),
);
