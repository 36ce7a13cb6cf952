import { execFileSync } from "node:child_process";
import { cp, readdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { sample } from "@mosaik/primitives/internal";
import { quieten } from "./audit.ts";
import { type Cluster, Host } from "./cluster.ts";
import type { Scene, SoakStory } from "./story.ts";

const founders = 3;

/** What happens to a deployment in its life. After each episode it must become healthy without further help. */
const episodes: Readonly<Record<string, (scene: Scene) => Promise<void>>> = {
  "clean deploy": ({ cluster }) => deploy(cluster, "close"),
  "kill deploy": ({ cluster }) => deploy(cluster, "kill"),

  async scaling({ cluster }) {
    await addDataNodes(cluster, 2);
    for (const host of sample(cluster.random, cluster.dataNodes, 2)) {
      await cluster.settle();
      await cluster.drain(host);
      await cluster.remove(host, "close");
    }
  },

  async "replaced machine"({ cluster }) {
    await cluster.remove(cluster.pick(cluster.dataNodes), "kill");
    await addDataNodes(cluster, 1);
  },

  /** The second loss leaves one of the first three voters, so writes go on only if the spare has replaced the first. */
  async "spare takes over"({ cluster }) {
    const voters = sample(cluster.random, cluster.dataNodes, 2);
    await addDataNodes(cluster, 1);
    for (const host of voters) {
      await cluster.settle();
      await cluster.remove(host, "kill");
    }
    await expectWrites(cluster);
    await addDataNodes(cluster, 1);
  },

  async "all killed"({ cluster }) {
    await Promise.all(cluster.dataNodes.map((host) => host.stop("kill")));
    await Promise.all(cluster.dataNodes.map((host) => host.start()));
  },

  /** A disk is replaced by an older copy of itself, so its data node has forgotten writes that it had confirmed. */
  async "restored disk"({ cluster }) {
    const host = cluster.pick(cluster.dataNodes);
    const backup = `${host.dir}.backup`;
    await host.stop("kill");
    await cp(host.dir, backup, { recursive: true, filter: (path) => !path.endsWith(".sock") });
    await host.start();
    await cluster.settle();
    await expectWrites(cluster);
    await host.stop("kill");
    await rm(host.dir, { recursive: true });
    await rename(backup, host.dir);
    await host.start();
  },

  async "damaged disk"({ cluster }) {
    const host = cluster.pick(cluster.dataNodes);
    await host.stop("kill");
    const names = await readdir(join(host.dir, "groups"), { recursive: true });
    // Folders with a suffix, such as `.damaged`, are archives that nothing reads.
    const logs = names.filter((name) => /^[^.]*\blog-/.test(name));
    if (logs.length === 0) throw new Error(`${host.name} has no log`);
    for (const name of logs) {
      const path = join(host.dir, "groups", name);
      const content = await readFile(path);
      // This is an early record. A damaged last one looks like a write that was never confirmed.
      content[200] = (content[200] ?? 0) ^ 0xff;
      await writeFile(path, content);
    }
    await host.start();
  },

  async "shared disk"({ cluster }) {
    const { part, name } = cluster.pick(cluster.dataNodes);
    const second = new Host(cluster, `second-${name}`, { ...part, ...{ port: 0 } });
    await second.start();
    await second.stop("kill");
    second.output.close();
    if (second.failure === undefined) throw new Error(`two processes use the folder of ${name}`);
  },

  // Only Linux can limit the size of the files of a running process.
  ...(process.platform === "linux" && {
    async "full disk"({ cluster }: Scene) {
      const host = cluster.pick(cluster.dataNodes);
      execFileSync("prlimit", [`--pid=${host.pid}`, "--fsize=1024:"]);
      await cluster.expect(`${host.name} has halted`, () => host.replica?.state === "halted");
      await expectWrites(cluster);
      execFileSync("prlimit", [`--pid=${host.pid}`, "--fsize=unlimited:"]);
    },
  }),

  /** A recovery loses the writes that only the lost disks had. Here the leader survives, so there are none. */
  async "lost majority"({ cluster, witness }) {
    await quieten(cluster, witness);
    witness.isQuiet = true;
    const survivor = cluster.leaderOf("default");
    const instance = survivor.replica?.instance;
    const period = { from: cluster.now, to: Number.POSITIVE_INFINITY };
    cluster.journal.restores.push(period);
    const lost = cluster.dataNodes.filter((host) => host !== survivor);
    await Promise.all(lost.map((host) => cluster.remove(host, "kill")));
    await cluster.expect(
      "the survivor has lost its majority",
      () => survivor.replica?.online === false,
    );
    const resyncs = witness.resyncs;
    survivor.tell({ kind: "recover" });
    await cluster.expect(
      "the survivor has recovered",
      () => survivor.replica?.instance !== instance,
    );
    await addDataNodes(cluster, lost.length);
    await cluster.settle();
    await cluster.expect(
      "both watchers of the witness have resynced",
      () => witness.resyncs >= resyncs + 2,
    );
    period.to = cluster.now;
    await quieten(cluster, witness);
    witness.isQuiet = false;
    await cluster.setWriting(true);
  },
};

/** `pnpm soak operations`: what docs/operations describes, one thing at a time, while clients keep writing. */
export const operations: SoakStory = {
  dataNodes: founders,
  founders: () => founders,
  spaces: ["default"],
  canLosePower: false,
  clients: [
    [["registers", "counter", "transfers", "lock", "elect", "schedule", "watch"]],
    [["registers", "counter", "transfers", "lock", "elect", "cache", "replica", "worker"]],
  ],
  models: () => [],
  faults: Object.keys(episodes),
  expectedCounts: () => ["set", "increment", "transfer", "election", "schedule", "copies", "jobs"],
  async play(scene) {
    const { cluster, endsAt, faults, note, audit } = scene;
    const chosen = Object.entries(episodes).filter(([name]) => faults.includes(name));
    // The first round is always played to its end, so that a pass covers every episode.
    for (let round = 0; round === 0 || cluster.now < endsAt; round++) {
      await cluster.setWriting(true);
      for (const [name, play] of sample(cluster.random, chosen, chosen.length)) {
        if (round > 0 && cluster.now > endsAt) break;
        const beganAt = cluster.now;
        try {
          await play(scene);
          await cluster.settle();
          await expectWrites(cluster);
        } catch (cause) {
          throw new Error(`${name}: ${cause}`, { cause });
        }
        const [tookMs, gapMs] = [cluster.now - beganAt, longestGapMs(cluster, beganAt)].map(
          Math.round,
        );
        note(name, `healthy after ${tookMs} ms, at most ${gapMs} ms without an acknowledged write`);
      }
      await audit();
    }
  },
};

/** Restarts the data nodes, each once the others are ready, and then the clients. */
async function deploy(cluster: Cluster, how: "close" | "kill"): Promise<void> {
  for (const host of cluster.dataNodes) {
    await host.stop(how);
    await host.start();
    await cluster.settle();
  }
  for (const host of cluster.clients) {
    await host.stop(how);
    await host.start();
  }
}

async function addDataNodes(cluster: Cluster, count: number): Promise<void> {
  const added: Host[] = [];
  while (added.length < count) added.push(await cluster.addDataNode(founders));
  await Promise.all(added.map((host) => host.start()));
}

/** Waits until each process of clients has had a new write acknowledged. */
async function expectWrites(cluster: Cluster): Promise<void> {
  const since = cluster.now;
  await cluster.expect("all clients write again", () => {
    const writers = new Set(writesSince(cluster, since).map(({ process }) => process));
    return writers.size === operations.clients.flat().length;
  });
}

function writesSince({ journal }: Cluster, since: number) {
  return [...journal.operations.values()].filter(
    ({ calledAt, outcome, writes }) =>
      calledAt > since && outcome === "ok" && Object.keys(writes).length > 0,
  );
}

function longestGapMs(cluster: Cluster, since: number): number {
  const times = writesSince(cluster, since)
    .map(({ returnedAt }) => returnedAt)
    .sort((a, b) => a - b);
  return Math.max(0, ...times.map((time, at) => time - (times[at - 1] ?? since)));
}
