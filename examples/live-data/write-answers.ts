import type { Node } from "mosaik";
import { Answers, Chunks, chunkTtlMs } from "./definitions.ts";

export type Model = (question: string, signal: AbortSignal) => AsyncIterable<string>;

export async function writeAnswers(node: Node, model: Model) {
  const answers = await node.open(Answers);
  answers.work(
    async ({ question }, run) => {
      const write = (index: number, text: string) =>
        run.transaction((tx) =>
          tx.open(Chunks).set([run.id, run.token, index], text, { ttlMs: chunkTtlMs }),
        );

      await write(0, ""); // tells the readers that a run has started
      let index = 1;
      for await (const text of model(question, run.signal)) await write(index++, text);
    },
    { concurrency: 100 },
  );
}
