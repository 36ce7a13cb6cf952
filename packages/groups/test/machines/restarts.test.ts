import { isMosaikError, MosaikError } from "@mosaik/primitives";
import { systemSha256 } from "@mosaik/primitives/system";
import { describe, expect, it } from "vitest";
import { snapshotOfStopped } from "../../src/backup/stopped-member.ts";
import { memoryStorage } from "../../src/storage/memory/index.ts";
import { at } from "../cluster.ts";
import { account, forms } from "./account.ts";
import { read, withHosts } from "./hosts.ts";

const refusal = {
  code: "INCOMPATIBLE",
  message: expect.stringMatching(/`version`.*`previous`/),
};

describe.each(forms)("with `%s`", (form) => {
  const [old, changed] = [account({ form }), account({ form, fee: 1 })];

  it("changed rules apply only to new commands after a member has closed", () =>
    withHosts(async ({ host }) => {
      await (await host.start(old)).execute("withdraw", 10);
      const member = await host.start(changed);
      expect((await member.query("all")).value).toBe(90);
      expect(await member.execute("withdraw", 10)).toBe(79);
    }));

  it("changed rules are refused after a crash, as often as they are tried, and the old release runs again", () =>
    withHosts(async (network) => {
      const { host } = network;
      const member = await host.start(old);
      for (let count = 0; count < 10; count++) await member.execute("withdraw", 1);
      await network.sleep(1_000);
      host.crash();
      // A snapshot is due in the middle of the replay.
      const tuning = { snapshotEntries: 4 };
      for (let count = 0; count < 4; count++)
        await expect(host.start(changed, { tuning })).rejects.toMatchObject(refusal);
      expect(await read(await host.start(old))).toBe(90);
    }));

  it("changed rules are refused if the process has ended right after its only command", () =>
    withHosts(async ({ host }) => {
      await (await host.start(old)).execute("withdraw", 10);
      host.kill();
      await expect(host.start(changed)).rejects.toMatchObject(refusal);
      expect(await read(await host.start(old))).toBe(90);
    }));

  it("changed rules are refused after a crash, even if the replay starts from a snapshot", () =>
    withHosts(async (network) => {
      const { host } = network;
      await (await host.start(old)).execute("withdraw", 10);
      await host.close(); // takes the snapshot
      await (await host.start(old)).execute("withdraw", 10);
      await network.sleep(1_000);
      host.crash();
      await expect(host.start(changed)).rejects.toMatchObject(refusal);
      expect(await read(await host.start(old))).toBe(80);
    }));

  it("changed rules cannot make a backup from the folder of a crashed member", () =>
    withHosts(async (network) => {
      const { host } = network;
      const member = await host.start(old);
      await member.execute("withdraw", 10);
      await network.sleep(1_000);
      const opening = {
        group: member.id,
        peer: host.node.peer,
        signature: old["~raw"].signature,
        freshIncarnation: "unused",
      };
      host.crash();
      const backup = snapshotOfStopped({
        group: member.id,
        definition: changed["~raw"],
        openLog: () => memoryStorage({ disk: host.disk }).open(opening),
        clock: network.world.clock(),
        hash: systemSha256,
      });
      await expect(backup.next()).rejects.toMatchObject(refusal);
    }));

  it("acceptChangedResults accepts the difference that it names, and no later one", () =>
    withHosts(async (network) => {
      const { host } = network;
      await (await host.start(old)).execute("withdraw", 10);
      await network.sleep(1_000);
      host.crash();
      const error = await host.start(changed, { acceptChangedResults: "yes" }).catch((e) => e);
      if (!isMosaikError(error, "INCOMPATIBLE")) return expect.unreachable();
      const options = { acceptChangedResults: String(error.data?.["difference"]) };
      expect((await (await host.start(changed, options)).query("all")).value).toBe(89);
      await network.sleep(1_000);
      host.crash();
      await expect(host.start(old, options)).rejects.toMatchObject(refusal);
      expect(await read(await host.start(changed))).toBe(89);
    }));

  it("a member that the majority has halted runs again after a rollback", { tags: "slow" }, () =>
    withHosts(async (network) => {
      const [right, , wrong] = await network.startAll((host) => (host === 2 ? changed : old));
      await network.sleep(6_000); // a checkpoint that was due after the start must not save the wrong state
      await right.execute("withdraw", 10);
      await network.until(() => wrong.status.value.state === "halted");
      expect(await read(await network.hosts[2].start(old))).toBe(90);
      await network.sleep(10_000);
      expect(network.problems).toEqual([[], [], []]);
    }),
  );
});

it("a member whose snapshot has a later format is refused, and keeps its data", () =>
  withHosts(async ({ host }) => {
    const machine = account({ form: "initial" });
    await (await host.start(machine)).execute("withdraw", 10);
    await host.close(); // takes the snapshot
    const storage = memoryStorage({ disk: host.disk });
    const open: typeof storage.open = async (opening) => {
      const log = await storage.open(opening);
      const openSnapshot = log.openSnapshot.bind(log);
      log.openSnapshot = async () => {
        const source = await openSnapshot();
        if (source === undefined) return expect.unreachable();
        const read = source.read.bind(source);
        // The format is the first byte after the length of the first record.
        return Object.assign(source, { read: async (at: number) => (await read(at)).with(4, 2) });
      };
      return log;
    };
    await expect(host.start(machine, { storage: { ...storage, open } })).rejects.toMatchObject({
      code: "INCOMPATIBLE",
      message: expect.stringContaining("the state has format 2"),
    });
    expect(await read(await host.start(machine))).toBe(90);
  }));

it.each([
  ["initial", "create"],
  ["initial", "open"],
  ["create", "initial"],
] as const)("a change from `%s` to `%s` without a version is refused", (from, to) =>
  withHosts(async ({ host }) => {
    await (await host.start(account({ form: from }))).execute("withdraw", 10);
    await expect(host.start(account({ form: to }))).rejects.toMatchObject(refusal);
    expect(await read(await host.start(account({ form: from })))).toBe(90);
  }),
);

it("the next write records the results, without a second of idleness", () =>
  withHosts(async ({ host }) => {
    const member = await host.start(account());
    await member.execute("withdraw", 10);
    await member.execute("withdraw", 10);
    host.crash();
    await expect(host.start(account({ fee: 1 }))).rejects.toMatchObject(refusal);
  }));

it("a member whose files fail at the start of its replay still shows its group, and recovers", () =>
  withHosts(async (network) => {
    const { host } = network;
    const before = await host.start(account({ form: "open" }));
    await before.execute("withdraw", 10);
    await before.execute("withdraw", 10);
    const { instance } = before.status.value;
    host.crash();
    const failures = [new MosaikError("STORAGE_FAILED", "a page cannot be read")];
    const onWithdraw = (): void => {
      if (failures.length > 0) throw failures.pop();
    };
    const member = await host.start(account({ form: "open", onWithdraw }));
    expect(member.status.value).toMatchObject({
      state: "halted",
      instance,
      members: [{ id: member.me }],
    });
    await member.when.online();
    expect(await read(member)).toBe(80);
  }));

it("an acknowledgement waits for the sync of its command, but not for that of its result", () =>
  withHosts(async (network) => {
    const member = await network.host.start(account());
    await member.execute("withdraw", 1);
    await network.sleep(1_000);
    network.host.onCall = async ({ kind }) => {
      if (kind === "sync") await network.sleep(100);
      return "done" as const;
    };
    const beforeMs = network.world.elapsedMs;
    await member.execute("withdraw", 1);
    expect(network.world.elapsedMs - beforeMs).toBeCloseTo(100);
  }));

it(
  "a reworded rejection is a difference neither in a replay nor between members",
  { tags: "slow" },
  () =>
    withHosts(async (network) => {
      const [member] = await network.startAll((host) => account({ refusal: `wording ${host}` }));
      await expect(member.execute("withdraw", 500)).rejects.toMatchObject({
        data: { reason: "wording 0" },
      });
      await network.sleep(1_000);
      network.hosts[0].crash();
      await network.hosts[0].start(account({ refusal: "not enough money" }));
      await network.sleep(10_000);
      expect(network.problems).toEqual([[], [], []]);
    }),
);

it.each([0, 1, 2])(
  "members that all close right after member %i has acknowledged a command keep its effect",
  { tags: "slow" },
  (caller) =>
    withHosts(
      async (network) => {
        await at(await network.startAll(() => account()), caller).execute("withdraw", 10);
        await Promise.all(network.hosts.map((host) => host.close()));
        const members = await network.startAll(() => account({ fee: 1 }));
        expect(await Promise.all(members.map(read))).toEqual([90, 90, 90]);
      },
      { latencyMs: [1, 30] },
    ),
);

it("a follower with a slow disk that closes with its leader learns the last commit before the handover", () =>
  withHosts(async (network) => {
    const before = await network.startAll(() => account());
    const leader = before.findIndex(({ status }) => status.value.role === "leader");
    const slow = at(network.hosts, (leader + 1) % 3);
    slow.onCall = async ({ kind }) => {
      if (kind === "sync") await network.sleep(100);
      return "done" as const;
    };
    // Otherwise, the next leader might happen to tell it in time.
    const stall = network.memory.stall(
      slow.node.peer,
      at(network.hosts, (leader + 2) % 3).node.peer,
    );
    await at(before, leader).execute("withdraw", 10);
    await Promise.all([at(network.hosts, leader).close(), slow.close()]);
    stall[Symbol.dispose]();
    expect(await read(await slow.start(account({ fee: 1 })))).toBe(90);
  }));

it("a member that is known to differ takes no snapshot when it closes", () =>
  withHosts(async (network) => {
    const [member] = await network.startAll((fee) => account({ fee }));
    await member.execute("withdraw", 10);
    await network.until(() => network.hosts[1].problems.length > 0, 60_000);
    // With a snapshot, there would be no replay to refuse.
    await expect(network.hosts[1].start(account())).rejects.toMatchObject(refusal);
  }));

it("a full disk neither blocks closing nor loses the log", () =>
  withHosts(async (network) => {
    const { host } = network;
    await (await host.start(account())).execute("withdraw", 10);
    await network.sleep(1_000);
    host.onCall = ({ kind }) => (kind === "write" ? "full" : "done");
    await network.within(1_000, host.close());
    host.onCall = () => "done";
    await expect(host.start(account({ fee: 1 }))).rejects.toMatchObject(refusal);
    expect(await read(await host.start(account()))).toBe(90);
  }));
