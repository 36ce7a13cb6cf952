// What a released version has stored opens, whole, with today's code. README.md describes the sets.
import { existsSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PGlite } from "@electric-sql/pglite";
import { defineCell } from "mosaik";
import { openDataFolder } from "mosaik/advanced";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { z } from "zod";
import { releasedCommits } from "../released.ts";
import { archiveOf, unpackSet } from "./archive.ts";
import { mosaikIn } from "./cli.ts";
import { setClock } from "./clock.ts";
import { closeNetwork, type Network, networkName, spaces, startNetwork } from "./network.ts";
import { foldersOf, type NetworkName, type Origin, readJson, readNetworkFacts } from "./set.ts";
import { hourMs, type OpenedPlace, type Part } from "./subject.ts";
import { checkCredentials } from "./subjects/credentials.ts";
import { checkGroupBackup } from "./subjects/group.ts";
import { subjects } from "./subjects/index.ts";

interface Scene {
  readonly title: string;
  /** The network whose data is opened. */
  readonly network: NetworkName;
  /** True if the data comes from that network's backup instead of its folders. */
  readonly isRestored: boolean;
  /** The clock of each start, in days after the writing. The work is resumed in the last start. */
  readonly days: readonly number[];
}

// A second start reads what today's code has made of the old data.
const scenes: readonly Scene[] = [
  { title: "a closed folder", network: "closed", isRestored: false, days: [-365, 1] },
  { title: "a killed folder", network: "killed", isRestored: false, days: [1, 3_000] },
  { title: "three data nodes", network: "three", isRestored: false, days: [3_000] },
  { title: "a restored backup", network: "closed", isRestored: true, days: [3_000] },
];

const versions = [...new Set(releasedCommits.map(({ formatVersion }) => formatVersion))];
const scratch = await mkdtemp(join(tmpdir(), "mosaik-frozen-"));
const database = await PGlite.create();

afterAll(async () => {
  await database.close();
  await rm(scratch, { recursive: true, force: true });
});

it.each(versions)("version %i of the formats has a frozen set", (version) => {
  expect(
    existsSync(archiveOf(version)),
    "tooling/release/frozen/README.md says how to write it",
  ).toBe(true);
});

/** Checks the addresses that a data node remembers, and removes them, because their ports may be anybody's by now. */
async function forgetAddresses(folder: string): Promise<void> {
  const file = join(folder, "peers");
  if (!existsSync(file)) return;
  const stored = await readJson(file);
  const data = await openDataFolder(folder, networkName);
  const loaded = await data.addressBook.load();
  await data.addressBook.save([]);
  await data.close();
  expect(loaded).toEqual(stored);
}

/** Restores a backup on a new data node, and closes that node. */
async function restore(backup: string, folder: string): Promise<void> {
  const network = await startNetwork([folder]);
  try {
    // A space must run before it can be replaced.
    for (const space of spaces) {
      const Probe = defineCell(`probe.${space}`, { schema: z.number(), space });
      await (await network.client.open(Probe)).set(1);
    }
    await mosaikIn(network, ["data", "restore", backup, "--yes"]);
  } finally {
    await closeNetwork(network);
  }
}

for (const version of versions.filter((version) => existsSync(archiveOf(version)))) {
  const set = await mkdtemp(join(scratch, "set-"));
  await unpackSet(version, set);
  const origin = await readJson<Origin>(join(set, "origin.json"));
  const setDay = async (day: number): Promise<void> => {
    // PostgreSQL has a timer for statistics that it has not flushed. Setting the clock back by years would overflow it.
    await database.exec("select pg_stat_force_next_flush()");
    setClock(Date.parse(origin.writtenAt) + day * 24 * hourMs);
  };

  describe(`version ${version}`, () => {
    it("has a key, a ticket, an invite and a context that say what they said", async () => {
      await setDay(3_000);
      await checkCredentials(set, await readJson(join(set, "credentials.json")));
    });

    it("has a backup of a group with the whole state", () =>
      checkGroupBackup(join(set, "group.backup")));

    describe.each(scenes)("$title", async ({ network: name, isRestored, days }) => {
      const { peers, parts } = await readNetworkFacts(set, name);
      const folders: [string, ...string[]] = isRestored
        ? [join(set, "restored")]
        : foldersOf(set, name);
      // A set lacks the subjects that are younger than it.
      const written = Object.entries(parts).flatMap(([part, facts]) =>
        Object.entries(facts).map(([title, facts]) => {
          const subject = subjects[title];
          if (subject === undefined) throw new Error(`nothing checks the subject "${title}"`);
          return { title, subject, facts, part: part as Part }; // the keys of `parts`
        }),
      );

      beforeAll(async () => {
        await setDay(1);
        if (isRestored) await restore(join(set, "data.backup"), folders[0]);
      });

      describe.each(days)("started on day %i", (day) => {
        let network: Network;
        const placeOf = (part: Part): OpenedPlace => ({ ...network, part, database, isRestored });

        beforeAll(async () => {
          await setDay(day);
          for (const folder of folders) await forgetAddresses(folder);
          network = await startNetwork(folders);
          return () => closeNetwork(network);
        });

        if (!isRestored)
          it("the data nodes have their identities", () => {
            expect(network.dataNodes.map(({ peer }) => peer)).toEqual(peers);
          });

        for (const { title, subject, facts, part } of written) {
          it.concurrent(`the ${part} part has its ${title}`, async () => {
            await subject.check(placeOf(part), facts);
            if (day === days.at(-1)) await subject.resume?.(placeOf(part), facts);
          });
        }
      });
    });
  });
}
