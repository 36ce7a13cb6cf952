/** @module-tag slow */

import { defineStream } from "@mosaik/streams";
import type { NetworkHealth } from "mosaik/operations";
import { describe, expect, inject, test } from "vitest";
import { findProblemPages } from "../src/commands/problem-pages/index.ts";
import { healthySummary, Plant, services, titlesOf, watchHealthy } from "./plant/plant.ts";

interface Fault {
  readonly strike: (plant: Plant) => Promise<void> | void;
  /** True once the network can know it. Default: at once. */
  readonly isKnown?: (plant: Plant) => boolean;
  readonly title: string | RegExp;
  readonly remedy: RegExp;
  readonly fix?: (plant: Plant) => Promise<void> | void;
}

/** Plays a fault: one problem names cause and remedy within 3 s, until it is over. */
async function play({ strike, isKnown = () => true, title, remedy, fix }: Fault): Promise<void> {
  const plant = new Plant({ seed: 1 });
  await plant.run(async () => {
    await plant.begin();
    const latest = (): NetworkHealth => plant.looks.at(-1)?.health as NetworkHealth;
    expect(titlesOf(latest())).toEqual([]);
    const struck = plant.looks.length;
    await strike(plant);
    await plant.until(() => isKnown(plant), 60_000);
    const knownMs = plant.world.elapsedMs;
    const isNamed = ({ problems }: NetworkHealth): boolean =>
      problems.some((one) => one.title.match(title) !== null && remedy.test(one.remedy));
    await plant.until(() => isNamed(latest()), 20_000).catch(() => {});
    expect(latest().problems).toContainEqual(
      expect.objectContaining({
        title: expect.stringMatching(title),
        remedy: expect.stringMatching(remedy),
      }),
    );
    expect(plant.world.elapsedMs - knownMs).toBeLessThanOrEqual(3_000);
    for (const { health } of plant.looks.slice(struck)) {
      // a smaller network is not healthy
      if (health.state === "healthy") expect(health.summary).toMatch(/^7 nodes,/);
    }
    for (const one of latest().problems) {
      const byId = findProblemPages(one.id);
      expect(findProblemPages(one.title).filter((page) => byId.includes(page))).not.toEqual([]);
    }
    await plant.sleep(11_000); // symptoms that were there before have been over for ten seconds
    const from = plant.looks.length;
    await plant.sleep(3_000);
    for (const { health } of plant.looks.slice(from)) {
      expect(titlesOf(health)).toEqual([expect.stringMatching(title)]);
    }
    if (fix === undefined) return;
    await fix(plant);
    await plant.until(() => latest().state === "healthy", 90_000);
  });
}

let victim = "";
const down = (
  part: "leader" | "follower" | string,
  how: "crash" | "freeze" | "isolate",
): Fault => ({
  strike: (plant) => {
    victim = part === "leader" || part === "follower" ? plant.voter(part) : part;
    plant[how](victim);
  },
  isKnown: (plant) => plant.hasLost(victim),
  title: /^[a-z]+(-\d)? disappeared$/,
  remedy: /^start [a-z]+(-\d)? again, or check its connection/,
  fix: async (plant) => {
    if (how === "crash") await plant.boot(victim);
    else if (how === "freeze") plant.thaw(victim);
    else plant.memory.heal();
  },
});

/** A node disappears, in each of the ways in which each of them can. */
const disappearances: Readonly<Record<string, Fault>> = {
  "a killed leader": down("leader", "crash"),
  "a frozen follower": down("follower", "freeze"),
  "a frozen leader": down("leader", "freeze"),
  "an isolated leader": down("leader", "isolate"),
  "a killed follower": down("follower", "crash"),
  "an isolated follower": down("follower", "isolate"),
  "a killed producer": down("sensor-1", "crash"),
  "a frozen producer": down("sensor-1", "freeze"),
  "a killed consumer": down("archive", "crash"),
  "a frozen consumer": down("archive", "freeze"),
  "a killed seed": down("seed", "crash"),
};

const faults: Readonly<Record<string, Fault>> = {
  "no producer left": {
    strike: (plant) => {
      plant.crash("sensor-1");
      plant.crash("sensor-2");
    },
    isKnown: (plant) => plant.hasLost("sensor-1") && plant.hasLost("sensor-2"),
    title: "telemetry has no producer",
    remedy: /^start sensor-1 and sensor-2 again/,
    fix: async (plant) => {
      await plant.boot("sensor-1");
      await plant.boot("sensor-2");
    },
  },
  "a lost quorum": {
    strike: (plant) => {
      plant.crash("aggregator-2");
      plant.crash("aggregator-3");
    },
    isKnown: (plant) => plant.hasLost("aggregator-2") && plant.hasLost("aggregator-3"),
    title: "ledger cannot commit",
    remedy: /^start 1 of them again with its data; .* mosaik groups recover/,
    fix: async (plant) => {
      await plant.boot("aggregator-2");
      await plant.boot("aggregator-3");
    },
  },
  "a partition": {
    strike: (plant) => plant.isolate("sensor-1", "aggregator-1", "archive"),
    isKnown: (plant) =>
      ["sensor-1", "aggregator-1", "archive"].every((name) => plant.hasLost(name)),
    title: /^(sensor-1|aggregator-1|archive), .* disappeared$/,
    remedy: /^check their machine and its network/,
    fix: (plant) => plant.memory.heal(),
  },
  "a slow consumer": {
    strike: (plant) => {
      plant.archiveMs = 5_000;
      plant.readingMs = 100;
    },
    isKnown: ({ machines }) => {
      const { consumers = [] } = machines.get("sensor-1")?.readings ?? {};
      return consumers.some(({ dropped }) => dropped > 0);
    },
    title: "archive cannot keep up with telemetry",
    remedy: /^look at its next stage first/,
    fix: (plant) => {
      plant.archiveMs = 0;
      plant.readingMs = 500;
    },
  },
  "a slow disk": {
    strike: (plant) => {
      plant.get(plant.voter("follower")).diskIs = "slow";
    },
    isKnown: ({ machines }) => [...machines.values()].some(({ hasWaited }) => hasWaited),
    title: /^The disk of aggregator-\d needs attention$/,
    remedy: /^use a faster or dedicated disk/,
    fix: (plant) => {
      for (const machine of plant.machines.values()) machine.diskIs = "fine";
    },
  },
  "a full disk": {
    strike: (plant) => {
      plant.get(plant.voter("follower")).diskIs = "full";
    },
    title: /^aggregator-\d halted in ledger$/,
    remedy: /^free up space on its disk/,
    fix: (plant) => {
      for (const machine of plant.machines.values()) machine.diskIs = "fine";
    },
  },
  "a disk that damages files": {
    strike: async (plant) => {
      const follower = plant.voter("follower");
      plant.crash(follower);
      plant.damage(follower);
      await plant.boot(follower);
    },
    isKnown: ({ looks }) => looks.at(-1)?.health.groups[0]?.present === 3,
    title: /^The disk of aggregator-\d damaged files$/,
    remedy: /^check the disk/,
  },
  "a wrong clock": {
    strike: (plant) => plant.get("sensor-1").node.clock.step(60_000),
    title: "The clock of sensor-1 is wrong",
    remedy: /NTP/,
    fix: (plant) => plant.get("sensor-1").node.clock.step(-60_000),
  },
  "a process that restarts again and again": {
    strike: async (plant) => {
      const flap = async (): Promise<void> => {
        while (!plant.isOver) {
          plant.crash("sensor-1");
          await plant.sleep(4_000);
          if (!plant.isOver) await plant.boot("sensor-1");
          await plant.sleep(4_000);
        }
      };
      void flap();
      await plant.sleep(24_000);
    },
    title: "sensor-1 keeps leaving and rejoining",
    remedy: /^check its log/,
  },
  "different definitions of a stream": {
    strike: async (plant) => {
      plant.crash("archive");
      await plant.boot("archive", { stream: defineStream<number>("telemetry", { version: 2 }) });
    },
    title: "archive cannot read telemetry from sensor-1 and sensor-2",
    remedy: /^define the stream with the same codec/,
    fix: async (plant) => {
      plant.crash("archive");
      await plant.boot("archive");
    },
  },
  "two nodes with one key": {
    strike: async (plant) => {
      const { secretKey } = plant.get("sensor-1");
      const tags = ["sensor", "name=sensor-1"];
      await plant.start(services(), { tags, secretKey, seededWith: "all" });
    },
    isKnown: ({ machines }) =>
      machines.get("sensor-1")?.node.discovery.duplicate.value !== undefined,
    title: "Two nodes run with the key of sensor-1",
    remedy: /^stop the copy/,
  },
};

describe("the verdict names cause and remedy within 3 s, as one problem, until it is over:", () => {
  const some = Object.entries(disappearances).slice(0, inject("casesMax"));
  test.each([...some, ...Object.entries(faults)])("%s", (_, fault) => play(fault));
});

// On every change, each test above checks that there is no problem before its fault, and no other after it.
test("a healthy cluster has no problem", { tags: "nightly" }, async () => {
  // `pnpm sim false-alarms` watches more of them, and for longer
  expect(await watchHealthy(2, 60_000)).toEqual({ summary: healthySummary, problems: [] });
});

test("a report from the middle of a group's first election causes no alarm", async () => {
  expect(await watchHealthy(134_022_019, 0)).toEqual({ summary: healthySummary, problems: [] });
});
