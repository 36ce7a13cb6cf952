// Writes one piece of a set. `../freeze.ts` runs it in a checkout of the release, once for each piece.
import assert from "node:assert/strict";
import { cp, glob, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { PGlite } from "@electric-sql/pglite";
import { mosaikIn } from "../cli.ts";
import { formatFacts, type NetworkFacts } from "../facts.ts";
import { type Network, startNetwork } from "../network.ts";
import { foldersOf, type NetworkName, readNetworkFacts } from "../set.ts";
import type { Part } from "../subject.ts";
import { writeCredentials } from "../subjects/credentials.ts";
import { writeGroupBackup } from "../subjects/group.ts";
import { subjects } from "../subjects/index.ts";

const [piece, set] = process.argv.slice(2);
assert.ok(set !== undefined, "usage: main.ts PIECE FOLDER");
const database = await PGlite.create();

async function writePart(network: Network, part: Part): Promise<Record<string, unknown>> {
  const written = Object.entries(subjects).map(async ([name, subject]) => [
    name,
    await subject.write({ ...network, part, database }),
  ]);
  return Object.fromEntries(await Promise.all(written));
}

function saveFacts(set: string, name: NetworkName, facts: NetworkFacts): Promise<void> {
  return writeFile(join(set, `${name}.json`), formatFacts(facts));
}

const peersOf = ({ dataNodes }: Network): string[] => dataNodes.map(({ peer }) => peer);

/** A data node that has been backed up and closed, while its client still had locks and a job. */
async function writeClosed(set: string): Promise<void> {
  const network = await startNetwork(foldersOf(set, "closed"));
  const earlier = await writePart(network, "earlier");
  await mosaikIn(network, ["data", "backup", join(set, "data.backup")]);
  await writeGroupBackup(network, join(set, "group.backup"));
  await network.dataNodes[0].close();
  await saveFacts(set, "closed", { peers: peersOf(network), parts: { earlier } });
}

/** The same data node, which has started again, and has taken no checkpoint since. */
async function writeKilled(set: string): Promise<void> {
  const [folder] = foldersOf(set, "killed");
  await cp(foldersOf(set, "closed")[0], folder, { recursive: true });
  const { peers, parts } = await readNetworkFacts(set, "closed");
  const network = await startNetwork([folder]);
  const checkpoints = await readCheckpoints(folder);
  const later = await writePart(network, "later");
  await saveFacts(set, "killed", { peers, parts: { ...parts, later } });
  assert.ok(
    checkpoints.equals(await readCheckpoints(folder)),
    "the data node has taken a checkpoint, so its journal would not be replayed; try again on an idle machine",
  );
}

async function readCheckpoints(folder: string): Promise<Buffer> {
  const contents: Buffer[] = [];
  for await (const file of glob("groups/*/state-+([0-9]){,-wal}", { cwd: folder }))
    contents.push(await readFile(join(folder, file)));
  assert.ok(contents.length > 0, `${folder} has no database`);
  return Buffer.concat(contents);
}

/** Three data nodes, of which the third has been closed, and so lacks the later part. */
async function writeThree(set: string): Promise<void> {
  const network = await startNetwork(foldersOf(set, "three"));
  const earlier = await writePart(network, "earlier");
  const [first, second, third] = network.dataNodes;
  assert.ok(second && third);
  await third.close();
  const later = await writePart({ ...network, dataNodes: [first, second] }, "later");
  await saveFacts(set, "three", { peers: peersOf(network), parts: { earlier, later } });
}

switch (piece) {
  case "closed":
    await writeClosed(set);
    break;
  case "killed":
    await writeKilled(set);
    break;
  case "three":
    await writeThree(set);
    break;
  case "credentials":
    await writeFile(join(set, "credentials.json"), formatFacts(await writeCredentials(set)));
    break;
  default:
    throw new RangeError(`a set has no piece "${piece}"`);
}
// Whatever still runs gets no chance to clean up.
process.kill(process.pid, "SIGKILL");
