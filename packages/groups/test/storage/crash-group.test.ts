/** @module-tag slow */

import { encodeUtf8 } from "@mosaik/primitives/internal";
import { describe, expect, it } from "vitest";
import { defineCustomMachine, type Group, lanTimings } from "../../src/index.ts";
import { type CrashOutcome, MemoryDisk, memoryStorage } from "../../src/storage/memory/index.ts";
import { type Cluster, inCluster, type Node, testKey } from "../cluster.ts";

const commands = 200;
const outstanding = 4;

/** Interval between the disk calls at which a crash is tried. `MOSAIK_COMPLETE=1` tries all, in ten minutes. */
const { MOSAIK_COMPLETE } = process.env;
const stride = MOSAIK_COMPLETE ? 1 : 97;

/** A machine that stores the numbers that it receives, in order. */
const Numbers = defineCustomMachine("numbers", {
  create: () => {
    const numbers: number[] = [];
    return {
      numbers,
      snapshot: () => [encodeUtf8(JSON.stringify(numbers))],
      restore: (chunk: Uint8Array) =>
        void numbers.push(...JSON.parse(new TextDecoder().decode(chunk))),
      fingerprint: () => encodeUtf8(String(numbers.length)),
    };
  },
  apply: { add: ({ numbers }, number: number) => numbers.push(number) },
  query: { all: ({ numbers }) => [...numbers] },
});

type NumbersGroup = Group<typeof Numbers>;

/** A member, and the disk with which it restarts. */
interface Member {
  readonly node: Node;
  readonly disk: MemoryDisk;
  readonly group: NumbersGroup;
}

/** A crash: the member, the last call to its disk, and the fate of unsynced data. */
interface Crash {
  readonly role: "leader" | "follower";
  readonly outcome: CrashOutcome;
  readonly call: number;
}

function join(node: Node, disk: MemoryDisk): Promise<NumbersGroup> {
  return node.groups.join(Numbers, {
    key: testKey(),
    storage: memoryStorage({ disk, tuning: { segmentBytesMax: 2_048 } }),
    founders: 3,
    timings: lanTimings,
    tuning: { snapshotEntries: 40, snapshotTrailing: 8 },
  });
}

/** Runs the workload. Resolves with true if the call to crash at was reached. */
async function crashOnce(cluster: Cluster, crash: Crash): Promise<boolean> {
  let calls = 0;
  let victim: Member | undefined;
  let crashed = false;
  const nodes = await cluster.nodes(3);
  const members: Member[] = await Promise.all(
    nodes.map(async (node) => {
      const disk: MemoryDisk = new MemoryDisk({
        onCall: () => {
          if (victim?.disk !== disk || crashed || ++calls < crash.call) return "done";
          crashed = true;
          cluster.kill(node);
          disk.crash(crash.outcome);
          return "failed";
        },
      });
      return { node, disk, group: await join(node, disk) };
    }),
  );
  await cluster.until(() => members.every(({ group }) => group.status.value.online), 20_000);
  const isLeader = ({ group }: Member): boolean => group.status.value.role === "leader";
  victim = members.find((member) => isLeader(member) === (crash.role === "leader"));
  const client = members.find((member) => member !== victim && !isLeader(member));
  if (victim === undefined || client === undefined) throw new Error("a role is not there");
  const acknowledged = await work(client.group);
  if (!crashed) return false;

  const node = await cluster.node({ secretKey: cluster.keyOf(victim.node) });
  const back = { node, disk: victim.disk, group: await join(node, victim.disk) };
  const all = [...members.filter((member) => member !== victim), back].map(({ group }) => group);
  const { position } = await client.group.query("all", undefined, { consistency: "strong" });
  await Promise.all(all.map((group) => cluster.within(30_000, group.when.committed(position))));
  expect(back.group.me, "it came back as who it was").toBe(victim.group.me);
  const states = await Promise.all(all.map(async (group) => (await group.query("all")).value));
  for (const state of states) {
    expect(state).toEqual(states[0]);
    expect(new Set(state).size, "each was carried out once").toBe(state.length);
    expect(
      acknowledged.filter((number) => !state.includes(number)),
      "none is lost",
    ).toEqual([]);
  }
  return true;
}

/** Executes the commands at a member, a few at a time. Resolves with the acknowledged ones. */
async function work(group: NumbersGroup): Promise<number[]> {
  const acknowledged: number[] = [];
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < commands) {
      const number = next++;
      await group.execute("add", number).then(
        () => acknowledged.push(number),
        () => {}, // not acknowledged, so it may be applied or not
      );
    }
  };
  await Promise.all(Array.from({ length: outstanding }, worker));
  expect(acknowledged.length).toBeGreaterThan(commands / 2);
  return acknowledged;
}

describe("a group of three through 200 commands, with a crash at a call to the disk of", () => {
  const outcomes = ["kept", "dropped", "torn", "reordered"] as const;
  const cases = (["leader", "follower"] as const).flatMap((role) =>
    outcomes.map((outcome) => ({ role, outcome })),
  );

  it.each(cases)(
    "the $role, where unsynced data is $outcome: nothing acknowledged is lost",
    {
      timeout: MOSAIK_COMPLETE ? 7_200_000 : 120_000,
    },
    async ({ role, outcome }) => {
      let crashes = 0;
      for (let call = 1; ; call += stride) {
        let reached = false;
        await inCluster(async (cluster) => {
          reached = await crashOnce(cluster, { role, outcome, call });
        });
        if (!reached) break;
        crashes += 1;
      }
      expect(crashes).toBeGreaterThan(200 / stride);
      if (MOSAIK_COMPLETE) console.warn(`${crashes} crashes of the ${role}, ${outcome}`);
    },
  );
});
