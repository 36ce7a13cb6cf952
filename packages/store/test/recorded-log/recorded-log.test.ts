import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { isMosaikError, MosaikError } from "@mosaik/primitives";
import { expect, test } from "vitest";
import { releasedCommits } from "../../../../tooling/release/released.ts";
import { incrementEntry } from "../../src/collections/map/operations.ts";
import { commonOperations } from "../../src/engine/common-operations.ts";
import { builtInKinds, latestLevel } from "../../src/server/kinds.ts";
import { Replay, recordingFile, storedTextLines } from "./recording.ts";

const rulesChanged =
  "The rules of the store have changed, so data nodes with and without this change would disagree. If you did not " +
  "mean that, undo it. Otherwise raise latestLevel in kinds.ts if that level has been released, keep the old " +
  "behaviour while context.level is lower, and run `pnpm record-log`";

function readRecording(level: number): { texts: string[]; paragraphs: string[] } {
  const file = recordingFile(level);
  expect(existsSync(file), `Level ${level} has no recording. Run \`pnpm record-log\``).toBe(true);
  const [head = "", ...paragraphs] = readFileSync(file, "utf8").trimEnd().split("\n\n");
  return { texts: comparedLines(head), paragraphs };
}

function comparedLines(paragraph: string): string[] {
  return paragraph.split("\n").filter((line) => !/^[#>]/.test(line));
}

function checkReplay(level: number, replay = new Replay()): Replay {
  for (const recorded of readRecording(level).paragraphs) {
    const message = `${rulesChanged}. The first command that differs is:\n${recorded}\n`;
    let replayed: string;
    try {
      replayed = replay.apply(recorded);
    } catch (cause) {
      throw new Error(message, { cause });
    }
    expect(comparedLines(replayed), message).toEqual(comparedLines(recorded));
  }
  return replay;
}

/** Replays the latest recording with another implementation of `increment`. */
function checkWithIncrement(run: typeof incrementEntry.run): void {
  const kinds = builtInKinds.map((kind) => ({
    ...kind,
    operations: kind.operations.map((one) =>
      one === incrementEntry ? { ...incrementEntry, run } : one,
    ),
  }));
  checkReplay(latestLevel, new Replay(kinds));
}

test.each(releasedCommits.filter(({ recordingSha256 }) => recordingSha256 !== undefined))(
  "the recording of level $level is still the one that $commit has released",
  ({ level, recordingSha256 }) => {
    const recording = readFileSync(recordingFile(level));
    const remedy = `Level ${level} has been released. Restore its recording, and give your change a new level`;
    expect(createHash("sha256").update(recording).digest("hex"), remedy).toBe(recordingSha256);
    expect(latestLevel).toBeGreaterThanOrEqual(level);
  },
);

test.each(Array.from({ length: latestLevel }, (_, at) => at + 1))(
  "the log of level %i gives the recorded results, costs, state and stored texts",
  { tags: "slow" },
  (level) => {
    const present = storedTextLines();
    expect(
      readRecording(level).texts.filter((text) => !present.includes(text)),
      rulesChanged,
    ).toEqual([]);
    checkReplay(level);
  },
);

test("the latest recording has a success of every write operation, and every stored text", {
  tags: "slow",
}, () => {
  const { used } = checkReplay(latestLevel);
  const missing = [...commonOperations, ...builtInKinds.flatMap(({ operations }) => operations)]
    .filter((operation) => operation.access === "write" && !used.has(operation))
    .map(({ name }) => name);
  const remedy =
    "Use these operations in scenario.ts, and run `pnpm record-log`. A new operation also needs a level that has " +
    "not been released, which it names as its `since`";
  expect(missing, remedy).toEqual([]);
  expect(storedTextLines(), rulesChanged).toEqual(readRecording(latestLevel).texts);
});

test("a reworded refusal passes the replay", { tags: "slow" }, () => {
  let reworded = 0;
  checkWithIncrement((...parameters) => {
    try {
      return incrementEntry.run(...parameters);
    } catch (error) {
      if (!isMosaikError(error)) throw error;
      reworded++;
      throw new MosaikError(error.code, "sold out ".repeat(200), { data: error.data });
    }
  });
  expect(reworded).toBeGreaterThan(0);
});

test.each<[string, typeof incrementEntry.run]>([
  ["result", (...parameters) => incrementEntry.run(...parameters) + 1],
  [
    "cost",
    (table, ...rest) => {
      table.get("another key");
      return incrementEntry.run(table, ...rest);
    },
  ],
  [
    "state",
    (table, input, ...rest) =>
      incrementEntry.run(table, { ...input, key: input.key.replace("nail", "nale") }, ...rest),
  ],
])("a rule that gives another %s fails the replay", { tags: "slow" }, (_, run) => {
  expect(() => checkWithIncrement(run)).toThrow(rulesChanged);
});
