import { setTimeout as pause } from "node:timers/promises";
import { defineFunction, defineStream, type Node, PermanentError } from "mosaik";
import { z } from "zod";

/** Storing a batch takes this long, however many lines it has. */
const storingMs = 20;

const Line = z.object({ file: z.string(), number: z.int(), text: z.string() });

/** The lines of the files that the sensors import. The lines of one file stay in order. */
const Lines = defineStream("demo.lines", { schema: Line, partitionBy: ({ file }) => file });

/** Makes a sensor send a file with one number in each line. It answers once the recorders have handled all lines. */
export const ImportFile = defineFunction("demo.import-file", {
  input: z.object({ file: z.string(), texts: z.array(z.string()) }),
});

const Imported = z.object({ stored: z.array(Line), rejected: z.array(Line), batches: z.int() });
/** The lines that a recorder has stored or set aside, and the number of batches in which it has stored them. */
type Imported = z.infer<typeof Imported>;

/** Asks a recorder what it has imported. */
export const ListImported = defineFunction("demo.list-imported", { output: Imported });

/** Sends a file on request. */
export function sendFiles(node: Node): void {
  const producer = node.streams.produce(Lines, { requiredGroups: ["importers"] });
  node.functions.serve(ImportFile, async ({ file, texts }, { signal }) => {
    const lines = texts.map((text, index) => ({ file, number: index + 1, text }));
    await producer.sendMany(lines, { until: "handled", signal });
  });
}

/** Stores lines in batches. Like a database, it refuses a whole batch if one line is bad, and does not say which. */
export function storeLines(node: Node): void {
  const imported: Imported = { stored: [], rejected: [], batches: 0 };
  node.streams.workBatches(
    Lines,
    "importers",
    async (lines, { signal }) => {
      await pause(storingMs, undefined, { signal });
      if (lines.some(({ text }) => Number.isNaN(Number(text))))
        throw new PermanentError("a line is not a number");
      imported.stored.push(...lines);
      imported.batches += 1;
    },
    { onDeadLetter: (line) => imported.rejected.push(line) },
  );
  node.functions.serve(ListImported, () => imported);
}
