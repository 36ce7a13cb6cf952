import { memoryStorage } from "@mosaik/groups/memory";
import { createLogger } from "@mosaik/primitives";
import { abortable } from "@mosaik/primitives/internal";
import { describe, expect, test } from "vitest";
import type { Leadership } from "../../src/index.ts";
import { type Client, type Cluster, inCluster, leaderOf } from "../cluster.ts";
import { leadOnce } from "./lead-once.ts";

const untilAborted = (signal: AbortSignal) => abortable(new Promise<never>(() => {}), signal);

/** Records who leads, and notes each start at which the signal of a living former leader had not aborted. */
class Election {
  readonly terms: (Leadership & { readonly node: Client })[] = [];
  readonly #cluster: Cluster;
  readonly #dead = new Set<Client>();
  overlaps = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  get leaders(): Client[] {
    const current = this.terms.filter(
      ({ signal, node }) => !signal.aborted && !this.#dead.has(node),
    );
    return current.map(({ node }) => node);
  }

  join(node: Client): Client {
    void node.lead("importer", (leadership) => {
      this.overlaps += this.leaders.length;
      this.terms.push({ ...leadership, node });
    });
    return node;
  }

  kill(node: Client): void {
    this.#dead.add(node);
    this.#cluster.kill(node);
  }

  async leader(withinMs: number): Promise<Client> {
    await this.#cluster.until(() => this.leaders.length > 0, withinMs);
    const [leader] = this.leaders;
    if (leader === undefined) throw new Error("no node leads");
    return leader;
  }

  expectOrderly(): void {
    const tokens = this.terms.map(({ token }) => token);
    expect(tokens).toEqual([...new Set(tokens)].sort((a, b) => a - b));
    expect(this.overlaps).toBe(0);
  }
}

describe("node.lead", () => {
  test.each([1, 2, 3])(
    "moves within 11 seconds when its node is also the leading data node and is killed (seed %i)",
    { tags: "slow" },
    (seed) =>
      inCluster(
        async (cluster) => {
          const servers = await cluster.dataNodes();
          await cluster.sleep(3_000);
          const election = new Election(cluster);
          const first = election.join(leaderOf(servers));
          await election.leader(100);
          for (const server of servers) if (server !== first) election.join(server);
          await cluster.sleep(seed * 170);
          election.kill(first);
          await election.leader(11_000);
          election.expectOrderly();
        },
        { seed },
      ),
  );

  test(
    "never runs on a node that is cut off, whose signal aborts before the next node starts",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const servers = await cluster.dataNodes();
        const spare = await cluster.dataNode();
        const election = new Election(cluster);
        election.join(spare);
        await election.leader(10_000);
        for (const server of servers) election.join(server);
        const cut = cluster.memory.partition(
          [spare.peer],
          servers.map(({ peer }) => peer),
        );
        await cluster.sleep(40_000);
        expect(election.terms[0]?.signal.reason).toMatchObject({ code: "LEASE_LOST" });
        cut[Symbol.dispose]();
        await cluster.sleep(5_000);
        expect(election.terms).toHaveLength(2);
        election.expectOrderly();
      }),
  );

  test("reports that it cannot take part without a data node, and starts when there is one", () =>
    inCluster(async (cluster) => {
      const election = new Election(cluster);
      const node = election.join(await cluster.client());
      const problems = () =>
        node.status.value.problems.filter(({ name }) => name === "election.blocked");
      await cluster.sleep(12_000);
      expect(problems()).toMatchObject([
        { message: expect.stringContaining("knows no data node") },
      ]);
      await cluster.dataNode({ founders: "this-node" });
      await election.leader(5_000);
      await cluster.until(() => problems().length === 0);
    }));

  test("stops without a quorum, and starts again with one", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const servers = await cluster.dataNodes();
      const election = new Election(cluster);
      election.join(await cluster.client());
      election.join(await cluster.client());
      await cluster.sleep(5_000);
      for (const server of servers.slice(1)) cluster.kill(server);
      await cluster.sleep(15_000);
      expect(election.leaders).toEqual([]);
      for (const server of servers.slice(1)) await cluster.restart(server);
      await election.leader(15_000);
      election.expectOrderly();
    }),
  );

  test("goes on in a new key space in memory", () =>
    inCluster(async (cluster) => {
      const inMemory = () => cluster.dataNode({ founders: "this-node", storage: memoryStorage() });
      const server = await inMemory();
      const election = new Election(cluster);
      election.join(await cluster.client());
      await election.leader(3_000);
      cluster.kill(server);
      await inMemory();
      await cluster.until(() => election.terms.length === 2, 15_000);
      election.expectOrderly();
    }));

  test("lets the function end when its node closes, and then starts on the next node at once", () =>
    inCluster(async (cluster) => {
      await cluster.dataNode({ founders: "this-node" });
      const [first, second] = [await cluster.client(), await cluster.client()];
      const events: string[] = [];
      const ended = first.lead("importer", async ({ signal }) => {
        events.push("first started");
        await untilAborted(signal).catch(() => cluster.sleep(2_000));
        events.push("first ended");
        signal.throwIfAborted();
      });
      await cluster.until(() => events.length === 1);
      const next = leadOnce(second, "importer", () => events.push("second started"));
      await cluster.sleep(1_000);
      const closing = first.close();
      await cluster.within(2_050, next);
      expect(events).toEqual(["first started", "first ended", "second started"]);
      await closing;
      await expect(ended).rejects.toMatchObject({ code: "CLOSED" });
    }));

  test("starts elsewhere when the function throws, and here again after a pause", () =>
    inCluster(async (cluster) => {
      const errors: string[] = [];
      const log = createLogger(
        (level, _name, text) => void (level === "error" && errors.push(text)),
      );
      const first = await cluster.dataNode({ founders: "this-node" }, { log });
      const second = await cluster.client();
      await second.data.list();
      const starts: string[] = [];
      const result = leadOnce(first, "importer", async () => {
        if (starts.push("first") > 1) return "imported";
        await cluster.sleep(100);
        throw new Error("no file");
      });
      await cluster.sleep(10);
      await cluster.within(
        200,
        leadOnce(second, "importer", () => starts.push("second")),
      );
      await cluster.sleep(500);
      expect(starts).toEqual(["first", "second"]);
      expect(await cluster.within(1_000, result)).toBe("imported");
      expect(errors).toEqual([expect.stringContaining('election "importer" failed')]);
    }));

  test("gives up on a function that ignores its signal, but never runs it twice at once on a node", () =>
    inCluster(async (cluster) => {
      await cluster.dataNode({ founders: "this-node" });
      const [first, second] = [await cluster.client(), await cluster.client()];
      let starts = 0;
      const stubborn = () => {
        starts++;
        return new Promise<never>(() => {});
      };
      const stop = new AbortController();
      void first.lead("importer", stubborn, { signal: stop.signal });
      await cluster.until(() => starts === 1);
      await expect(first.lead("importer", stubborn)).rejects.toThrow("already takes part");
      stop.abort();
      void first.lead("importer", stubborn);
      await cluster.within(
        10_100,
        leadOnce(second, "importer", () => {}),
      );
      await cluster.sleep(1_000);
      expect(starts).toBe(1);
      await cluster.within(10_100, first.close());
    }));

  test("does not share names with locks", () =>
    inCluster(async (cluster) => {
      const node = await cluster.dataNode({ founders: "this-node" });
      await node.lock("importer");
      expect(
        await cluster.within(
          100,
          leadOnce(node, "importer", () => "ran"),
        ),
      ).toBe("ran");
    }));
});
