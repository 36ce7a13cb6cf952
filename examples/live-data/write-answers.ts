import type { Node } from "mosaik";
import { Answers, answerKey, Chunks, chunkTtlMs } from "./definitions.ts";

export type Model = (question: string, signal: AbortSignal) => AsyncIterable<string>;

export async function writeAnswers(node: Node, model: Model) {
  const answers = await node.open(Answers);
  answers.work(
    async ({ question }, run) => {
      const write = (index: number, text: string) =>
        run.transaction((tx) =>
          tx.open(Chunks).set([answerKey(run), run.token, index], text, { ttlMs: chunkTtlMs }),
        );

      await write(0, ""); // tells the readers that a run has started
      let index = 1;
      for await (const text of model(question, run.signal)) {
        // A value may have 500 KiB, so a long text takes several chunks.
        for (let at = 0; at < text.length; at += 50_000)
          await write(index++, text.slice(at, at + 50_000));
      }
    },
    { concurrency: 100 },
  );
}
