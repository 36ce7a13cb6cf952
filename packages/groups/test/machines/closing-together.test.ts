import { onAbort } from "@mosaik/primitives/internal";
import { expect, it } from "vitest";
import { memoryStorage } from "../../src/storage/memory/index.ts";
import { at } from "../cluster.ts";
import { Host, type HostNetwork, read, withHosts } from "./hosts.ts";
import { Notes, type NotesGroup, startTrio } from "./notes.ts";

/** Lets members lead with a function that saves 300 ms after it is told to stop. Returns the outcomes of the saves. */
async function saveOnStop(network: HostNetwork, members: readonly NotesGroup[]) {
  const outcomes: string[] = [];
  for (const member of members) {
    void member.lead(async ({ signal }) => {
      await new Promise((resolve) => onAbort(signal, resolve));
      await network.sleep(300);
      const saved = member.execute("add", "position").then(() => "saved");
      outcomes.push(await saved.catch((error) => error.code));
    });
  }
  await network.sleep(1);
  return outcomes;
}

const ways: Record<string, (host: Host, member: NotesGroup) => Promise<unknown>> = {
  "node.close()": (host) => host.close(),
  SIGTERM: (host) => host.node["~termination"].advance("leave", 25_000),
  "group.close()": (_, member) => member.close(),
};

it.each(Object.entries(ways))(
  "the leader's last command is stored if all members stop at once by %s",
  (_, stop) =>
    withHosts(async (network) => {
      const { members } = await startTrio(network);
      const outcomes = await saveOnStop(network, members);
      const stopping = members.map((member, index) => stop(at(network.hosts, index), member));
      await network.within(300 + 200, Promise.all(stopping));
      expect(outcomes).toEqual(["saved"]);
      const [restarted] = await network.startAll(() => Notes);
      expect(await read(restarted)).toMatchObject([{ text: "position" }]);
    }),
);

it("the leader's last command is stored if the followers begin to close a second earlier", () =>
  withHosts(async (network) => {
    const { members, leaderHost } = await startTrio(network);
    const outcomes = await saveOnStop(network, members);
    const closing = network.hosts.map(async (host) => {
      if (host === leaderHost) await network.sleep(1_000);
      await host.close();
    });
    await network.within(1_000 + 300 + 200, Promise.all(closing));
    expect(outcomes).toEqual(["saved"]);
  }));

it.each([
  ["five members with disks", 5, () => ({})],
  ["three members in memory", 3, () => ({ storage: memoryStorage() })],
])(
  "the leader's last command succeeds if %s close at once",
  { tags: "slow" },
  (_, count, options) =>
    withHosts(async (network) => {
      const hosts = Array.from({ length: count }, () => new Host(network, count));
      const members: NotesGroup[] = [];
      for (const host of hosts) members.push(await host.start(Notes, options()));
      await network.until(() => members.every(({ status }) => status.value.settled), 60_000);
      const outcomes = await saveOnStop(network, members);
      await network.within(300 + 200, Promise.all(hosts.map((host) => host.close())));
      expect(outcomes).toEqual(["saved"]);
    }),
);

it("a follower stays only if the leader needs its vote, and for five seconds at most", () =>
  withHosts(async (network) => {
    const { members, nextHost, third } = await startTrio(network);
    await saveOnStop(network, members);
    await network.within(100, nextHost.close());
    const startMs = network.world.elapsedMs;
    await third.close();
    expect(network.world.elapsedMs - startMs).toBeCloseTo(5_000, -3);
  }));
