import { writeSync } from "node:fs";
import { flushCompileCache } from "node:module";
import { parseArgs } from "node:util";
import { fileStorage } from "../../src/storage/node/file-storage.ts";
import { batchOf, entriesOf, groupOf, hardOf, metaOf, nodeOf, stage } from "./log-fixture.ts";

/*
 * A process that appends until it is killed. It prints each acknowledged index on a line of its standard
 * output.
 */
flushCompileCache(); // a killed process leaves none by itself
const { positionals } = parseArgs({ allowPositionals: true });
const [directory = "", number = "0"] = positionals;

const storage = fileStorage(directory, { tuning: { segmentBytesMax: 8 * 1_024 } });
const log = await storage.open({
  group: groupOf("a"),
  peer: nodeOf("a"),
  signature: "first",
  freshIncarnation: `life-${number}`,
});
const { stored } = log;
const last = stored?.entries.at(-1)?.index ?? stored?.snapshot?.index ?? 0;
writeSync(
  1,
  `${JSON.stringify({ incarnation: log.incarnation, last, term: stored?.hard.term ?? 0 })}\n`,
);
const snapshot = await log.openSnapshot();
for (let chunk = 0; chunk < (snapshot?.chunks ?? 0); chunk++) await snapshot?.read(chunk);
await snapshot?.close();
for (let index = last + 1; ; index++) {
  await log.append(batchOf({ hard: hardOf(index), entries: entriesOf(index, 1, 1) }));
  writeSync(1, `${index}\n`);
  if (index % 40 !== 0) continue;
  await stage(log, metaOf(index - 5), [new Uint8Array(5_000).fill(index)]);
  await log.saveSnapshot(metaOf(index - 5));
  await log.append(batchOf({ hard: hardOf(index), compactTo: index - 5 }));
}
