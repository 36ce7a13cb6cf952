import { discovery } from "@mosaik/discovery";
import { digest } from "@mosaik/primitives";
import { concatBytes } from "@mosaik/primitives/internal";
import { systemClock as clock } from "@mosaik/primitives/system";
import { waitFor } from "@mosaik/testing";
import { composeNode } from "@mosaik/transport";
import { libp2pTransport } from "@mosaik/transport/libp2p";
import { expect, it } from "vitest";
import { groups, lanTimings } from "../../src/index.ts";
import { Member as AnyMember, snapshotEntries } from "../grower.ts";

function start(seeds: readonly string[]) {
  return composeNode({
    network: "groups-net-test",
    seeds: [...seeds],
    transport: libp2pTransport({ listen: ["/ip4/127.0.0.1/tcp/0"] }),
    services: { discovery: discovery(), groups: groups() },
  });
}
class Member extends AnyMember<Awaited<ReturnType<typeof start>>> {}

/** The work of several processes in one, beside other tests: elections are not tested here. */
const timings = { ...lanTimings, heartbeatMs: 100, minElectionMs: 1_500, maxElectionMs: 2_000 };
/** The state has 8 MiB: 32 chunks. */
const records = 128;

async function stateOf(member: Member): Promise<string> {
  return digest("test/state", concatBytes(...(await member.records())));
}

const eventually = (holds: () => boolean): Promise<void> =>
  waitFor(holds, { clock, withinMs: 30_000 });

/** Three members with a large state, the leader first, and a node that has not joined. */
async function scene(members: Member[]): Promise<readonly [Member, Member, Member, Member]> {
  const seeds: string[] = [];
  for (let count = 0; count < 4; count++) {
    const node = await start(seeds);
    seeds.push(node.invite());
    members.push(new Member(node));
  }
  const [newcomer, ...old] = members;
  await Promise.all(old.map((member) => member.join(3, { timings })));
  await eventually(() => old.every(({ group }) => group.status.value.online));
  const leads = ({ group }: Member): boolean => group.status.value.role === "leader";
  const leader = old.find(leads);
  const [one, two] = old.filter((member) => !leads(member));
  if (!newcomer || !leader || !one || !two) throw new Error("no such group");
  // All save one snapshot, at the same position: the next is far away, as the state is large.
  for (let next = records; ; next = 0) {
    await leader.group.execute("grow", next);
    if (leader.group.status.value.committed % snapshotEntries === 0) break;
  }
  await eventually(() => old.every(({ saved }) => saved > 0));
  return [leader, one, two, newcomer];
}

it("a newcomer gets a large state over sockets in chunks from several members, while writes go on and one of them is closed", async () => {
  const members: Member[] = [];
  try {
    const [leader, closing, staying, newcomer] = await scene(members);
    let closed: Promise<void> | undefined;
    closing.instead = (read) => {
      closed ??= closing.node.close(); // as soon as it is asked for a chunk
      return read();
    };
    // However late they are asked, the leader leaves them some of the 32 chunks. It read each before, for the hashes.
    leader.instead = async (read, count) => {
      if (count > 32 + 8) await eventually(() => closed !== undefined && staying.reads > 3);
      return read();
    };
    staying.instead = async (read, count) => {
      if (count > 8) await eventually(() => closed !== undefined);
      return read();
    };
    let isOver = false;
    let written = 0;
    const writing = (async () => {
      for (; !isOver; written++) await leader.group.execute("grow", written % 50 === 0 ? 1 : 0);
    })();
    await newcomer.join(3, { timings });
    await eventually(() => newcomer.group.status.value.applied > 0);
    isOver = true;
    await writing;

    const { committed } = leader.group.status.value;
    await newcomer.group.when.committed(committed);
    await staying.group.when.committed(committed);
    await closed;
    expect(closing.group.status.value.state).toBe("closed");
    expect(staying.reads).toBeGreaterThan(3);
    expect(written).toBeGreaterThan(0);
    const [one, ...others] = await Promise.all([leader, staying, newcomer].map(stateOf));
    expect(others).toEqual([one, one]);
  } finally {
    await Promise.all(members.map(({ node }) => node.close()));
  }
});
