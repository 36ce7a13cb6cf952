import { createTestCluster } from "mosaik/testing";
import { expect, onTestFinished, test } from "vitest";
import { Chat, createCaller, Summary, startWorker } from "./service.ts";

const { signal: neverAborted } = new AbortController();

/** Starts a web server, and a worker whose model takes `wordMs` for each word of the prompt. */
async function start(wordMs: number) {
  const cluster = await createTestCluster({ dataNodes: 1 });
  onTestFinished(() => cluster.close());
  const [web, worker] = [await cluster.addNode(), await cluster.addNode()];
  const begun: string[] = [];
  startWorker(worker, async function* (prompt, signal) {
    begun.push(prompt);
    for (const word of prompt.split(" ")) {
      await worker.sleep(wordMs, signal);
      yield word;
    }
  });
  const callerOf = (definition: typeof Chat) => {
    const call = createCaller(web, definition, (ms) => web.sleep(ms));
    return async (prompt: string, signal = neverAborted) => {
      const words: string[] = [];
      for await (const word of await call(prompt, signal)) words.push(word);
      return words.join(" ");
    };
  };
  return { cluster, worker, begun, chat: callerOf(Chat), summarise: callerOf(Summary) };
}

test("calls wait in their order for a free handler, unless their visitor has left", async () => {
  const { cluster, begun, chat } = await start(1_100);
  const prompts = ["a", "b", "c", "d", "e", "f", "g"];
  const visitor = new AbortController();
  const answers = Promise.allSettled(
    prompts.map((prompt) => chat(prompt, prompt === "d" ? visitor.signal : neverAborted)),
  );
  await cluster.advance(500);
  expect(begun).toEqual(["a", "b", "c"]);

  visitor.abort();
  await cluster.advance(650); // three places are free, but no call has retried yet
  await chat("late");
  const answered = (await cluster.advanceUntil(answers)).flatMap((answer) =>
    answer.status === "fulfilled" ? [answer.value] : [],
  );
  expect(answered).toEqual(["a", "b", "c", "e", "f", "g"]);
  expect(begun).toEqual([...answered, "late"]);
});

test("a backlog of summaries does not hold up a chat", { tags: "slow" }, async () => {
  const { cluster, begun, chat, summarise } = await start(1_000);
  const backlog = Promise.all(["a", "b", "c", "d"].map((text) => summarise(text)));
  await cluster.advance(500);
  const answer = chat("hello");
  await cluster.advance(100);
  expect(begun).toEqual(["a", "hello"]);
  await cluster.advanceUntil(Promise.all([backlog, answer]));
});

test("a deploy lets a long answer finish", { tags: "slow" }, async () => {
  const { cluster, worker, begun, chat } = await start(55_000);
  const answer = chat("two words");
  await cluster.advanceUntil(() => begun.length === 1);
  const closing = worker.close({ timeoutMs: 150_000 });
  expect(await cluster.advanceUntil(answer)).toBe("two words");
  await cluster.advanceUntil(closing);
});
