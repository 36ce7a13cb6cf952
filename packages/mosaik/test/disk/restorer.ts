// Three data nodes that restore a backup over other data. Its arguments are their folder, and as JSON a pattern of file
// names. Near the end of the upload, it begins to wait for a sync of such a file, and dies in it. Without a pattern, it
// kills itself as soon as the restore is confirmed.
import { writeFileSync } from "node:fs";
import { downloadSnapshot, uploadSnapshot } from "@mosaik/groups";
import { invariant } from "@mosaik/primitives/internal";
import { Pages, pageKeys, startThree } from "./three-nodes.ts";

const [dir = "", json = '""'] = process.argv.slice(2);
const pattern: string = JSON.parse(json);
// A follower's backup may lack the last write.
const node = (await startThree(dir)).find(
  ({ dataNode }) => dataNode?.group.status.value.role === "leader",
);
const group = node?.dataNode?.group.id;
invariant(node !== undefined && group !== undefined, "the data nodes have settled");
const pages = await node.open(Pages);
const inspection = await node.diagnostics.inspect(node.peer);

// The backup is larger than the engine's buffer, so a part of it reaches the files without a sync.
for (const key of pageKeys) await pages.set(key, "new".padEnd(200_000));
const backup: Uint8Array[] = [];
for await (const part of downloadSnapshot(inspection, group)) backup.push(part);
invariant(Buffer.concat(backup).length > pageKeys.length * 200_000, "the backup has every page");
await pages.setMany(pageKeys.map((key) => [key, "old"]));

function* parts(): Generator<Uint8Array> {
  yield* backup.slice(0, -1);
  if (pattern !== "") writeFileSync(`${process.env["SOAK_UNDO"]}/trigger`, pattern);
  yield* backup.slice(-1);
}
await uploadSnapshot(inspection, group, parts());
if (pattern === "") process.kill(process.pid, "SIGKILL");
