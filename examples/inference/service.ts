// A service whose calls take seconds or minutes, such as the answers of a language model.
// docs/guides/functions.md explains it.
import { defineFunction, isMosaikError, itemsOf, type Node } from "mosaik";
import { z } from "zod";

const shape = { input: z.string(), output: itemsOf(z.string()), idempotent: true };
export const Chat = defineFunction("model.chat", shape);
export const Summary = defineFunction("model.summary", shape);

/** Yields the words of an answer, and stops when the signal aborts. */
type Model = (prompt: string, signal: AbortSignal) => AsyncIterable<string>;

/** Serves a model that has room for four answers at a time. */
export function startWorker(node: Node, model: Model): void {
  node.functions.serve(Chat, (text, { signal }) => model(text, signal), { maxConcurrent: 3 });
  node.functions.serve(Summary, (text, { signal }) => model(text, signal), { maxConcurrent: 1 });
}

type Sleep = (ms: number) => Promise<void>;

/** Returns a function that waits for a free handler, and starts its calls in their order. */
export function createCaller(node: Node, definition: typeof Chat, sleep: Sleep) {
  async function start(prompt: string, signal: AbortSignal) {
    while (true) {
      try {
        return await node.functions.call(definition, prompt, { timeoutMs: 120_000, signal });
      } catch (error) {
        if (!isMosaikError(error, "UNAVAILABLE")) throw error;
        await sleep(250);
      }
    }
  }

  let previous: Promise<unknown> = Promise.resolve();
  return (prompt: string, signal: AbortSignal) => {
    const started = previous.then(() => start(prompt, signal));
    previous = started.catch(() => {});
    return started;
  };
}
