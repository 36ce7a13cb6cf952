import { ImportFile, ListImported } from "../imports.ts";
import { type Act, membersOf, type Stage } from "./act.ts";

const linesPerFile = 250;
/** The number of the line that is bad in the file of the first sensor. */
const badNumber = 100;
const timeoutMs = 60_000;

/** All sensors send a file to the recorders at once, and one line cannot be stored. */
export const badLine: Act = {
  title: "all sensors feed the recorders in batches, and one line is bad",
  async play(stage) {
    const startedAt = performance.now();
    const files = await importFiles(stage);
    const ms = Math.round(performance.now() - startedAt);
    const { stored, rejected, batches } = await readImported(stage);
    const bad = `${files[0]}:${badNumber}`;
    stage.checks.note({
      name: "the bad line becomes a dead letter, and all other lines are stored",
      ok:
        rejected.size === 1 &&
        rejected.has(bad) &&
        !stored.has(bad) &&
        stored.size === files.length * linesPerFile - 1,
      ms,
      targetMs: 2_000,
      detail: `${stored.size} lines of ${files.length} files in ${batches} batches; set aside: ${[...rejected].join(", ")}`,
    });
  },
};

/** Makes each sensor send a file, and returns the names of the files. */
function importFiles(stage: Stage): Promise<string[]> {
  const { functions } = stage.cluster.observer.node;
  const imports = membersOf(stage, "sensor").map(async ({ name, state }, index) => {
    const file = `${name}.txt`;
    const texts = Array.from({ length: linesPerFile }, (_, at) => String(at));
    if (index === 0) texts[badNumber - 1] = "n/a";
    await functions.call(
      ImportFile,
      { file, texts },
      { peers: ({ peer }) => peer === state.peer, timeoutMs, signal: stage.checks.signal },
    );
    return file;
  });
  return Promise.all(imports);
}

/** What all recorders together have imported. A line is named by its file and its number. */
async function readImported(stage: Stage) {
  const { functions } = stage.cluster.observer.node;
  const all = { stored: new Set<string>(), rejected: new Set<string>(), batches: 0 };
  for (const { state } of membersOf(stage, "recorder")) {
    const imported = await functions.call(ListImported, undefined, {
      peers: ({ peer }) => peer === state.peer,
      timeoutMs,
      signal: stage.checks.signal,
    });
    for (const kind of ["stored", "rejected"] as const)
      for (const { file, number } of imported[kind]) all[kind].add(`${file}:${number}`);
    all.batches += imported.batches;
  }
  return all;
}
