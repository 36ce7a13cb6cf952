import { isMosaikError } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import type { FaultName, Process, Program, Workload } from "@mosaik/simulator";
import { type CachedKey, CacheServer } from "./cache.ts";
import { chooseServer } from "./clients.ts";
import { storeBugs } from "./planted-bugs.ts";
import { SessionServer, visitAndLogOut } from "./sessions.ts";
import { faults } from "./workload.ts";

/**
 * Web servers keep sessions and a cache. No slow request may undo a logout, and the cache may not serve a value that a
 * failed write was to replace.
 */
export const webStores: Workload<{ readonly faults: readonly FaultName[] }> = {
  name: "web-stores",
  plan: (dice) => ({ faults: dice.some(faults, 0.4) }),
  conditions: ({ faults }) => ({ faults, faultEveryMs: 2_000, stormMs: 10_000 }),
  plantedBugs: storeBugs,
  create(sim, _plan, dice) {
    const servers = new Set<SessionServer>();
    const caches = new Set<CacheServer>();
    const keys: CachedKey[] = [];
    let isOver = false;
    sim.sets.push({ collections: ["sessions"] }, { collections: ["cache"] });

    function program(process: Process): Program {
      const [sessions, cache] = [new SessionServer(process), new CacheServer(sim, process)];
      servers.add(sessions);
      caches.add(cache);
      keys.push(...cache.keys);
      const repeat = async (step: () => Promise<void>): Promise<void> => {
        while (!isOver && !process.isClosing) {
          await step();
          await sleep(process.clock, process.dice.between(0, 200));
        }
      };
      void repeat(() => cache.write());
      void repeat(() => cache.read(process.dice.pick(keys)));
      // The moment after a failure is the most dangerous, and it is short.
      void repeat(async () => void Promise.all(cache.keys.map((key) => cache.read(key))));
      return {
        ended() {
          servers.delete(sessions);
          caches.delete(cache);
        },
      };
    }

    async function serve<Result>(request: (server: SessionServer) => Promise<Result>) {
      const server = await chooseServer({ sim, dice, servers });
      const ended = server.process.ended.then(() => undefined);
      return Promise.race([request(server), ended]).catch((error) => {
        if (!isMosaikError(error)) throw error;
        return undefined;
      });
    }

    return {
      async start() {
        await sim.untilSettled();
        for (const name of ["a", "b", "c"]) {
          await sim.addMachine({ name: `web server ${name}`, program }).start();
        }
        // These reads create the maps, which can then be moved.
        await serve((server) => server.begin("unknown"));
        for (const cache of caches) await cache.read(dice.pick(keys));
      },
      async act() {
        const user = async (): Promise<void> => {
          while (sim.isStormy) {
            await visitAndLogOut(sim, dice, serve);
            await sim.sleep(10);
          }
        };
        await Promise.all([user(), user(), user()]);
        isOver = true;
      },
      async settle() {
        // A writer that has survived deletes its stale keys once it reaches the data nodes again.
        await sim.sleep(30_000);
        const surviving = keys.filter(({ writer }) => caches.has(writer));
        for (const key of surviving) key.oldestElsewhere = key.oldestAtWriter;
        for (const cache of caches) await Promise.all(surviving.map((key) => cache.read(key)));
      },
      check: () => [],
    };
  },
};
