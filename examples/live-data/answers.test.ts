/** @module-tag slow */

import { isMosaikError } from "mosaik";
import { createTestCluster, type TestNode } from "mosaik/testing";
import { expect, inject, onTestFinished, test } from "vitest";
import { Answers, Chunks } from "./definitions.ts";
import { type Outcome, readAnswer } from "./read-answer.ts";
import { writeAnswers } from "./write-answers.ts";

/** The first words of a run. Each names its run and its place, so any mix, gap or repetition shows. */
const wordsOf = (run: number, length: number) =>
  Array.from({ length }, (_, index) => `${run}:${index}`);

async function start({ seed = 1, dataNodes = 1 } = {}) {
  const cluster = await createTestCluster({ seed, dataNodes, latencyMs: [1, 20] });
  onTestFinished(() => cluster.close());
  const api = await cluster.addNode();
  const answers = await api.open(Answers);
  const model = { runs: 0 };

  /** Its model says as many words as the question asks for, one a second, and ignores its signal. */
  const addWorker = () =>
    cluster.addNode({
      setup: (node) =>
        writeAnswers(node, async function* (question) {
          if (question === "0") throw new Error("the model is down");
          for (const word of wordsOf(++model.runs, Number(question))) {
            await node.sleep(1_000);
            yield word;
          }
        }),
    });

  /** Opens a page on a new server. Like a browser, it resumes after a failure or a restart. */
  async function visit(id: string) {
    const page: { words: string[]; after?: string; outcome?: Outcome } = { words: [] };
    const shown = [page.words];
    onTestFinished(() => {
      const runs = shown.flatMap(([first]) => (first ? Number.parseInt(first, 10) : []));
      expect(runs).toEqual([...new Set(runs)]);
      for (const words of shown)
        expect(words).toEqual(wordsOf(Number.parseInt(words[0] ?? "", 10), words.length));
    });
    async function follow(node: TestNode, signal: AbortSignal) {
      while (page.outcome === undefined && !signal.aborted) {
        try {
          for await (const event of readAnswer(node, id, { after: page.after, signal })) {
            if (event.kind === "end") page.outcome = event.outcome;
            else page.after = event.position;
            if (event.kind === "text") page.words.push(event.text);
            if (event.kind === "start") {
              page.words = [];
              shown.push(page.words);
            }
          }
        } catch (error) {
          if (!signal.aborted && !(isMosaikError(error) && error.retryable)) throw error;
        }
      }
    }
    const server = await cluster.addNode({ setup: (node) => void follow(node, node.closing) });
    const until = (check: () => boolean) => cluster.advanceUntil(check, { withinMs: 300_000 });
    return {
      server,
      shows: (word: string) => until(() => page.words.includes(word)),
      async end() {
        await until(() => page.outcome !== undefined);
        return { outcome: page.outcome, words: page.words };
      },
    };
  }

  async function ask(id: string, words: number) {
    await answers.add({ question: String(words) }, { id });
    return visit(id);
  }
  const reload = async (id: string) => (await visit(id)).end();
  return { cluster, api, answers, model, addWorker, ask, reload };
}

test("a page resumes behind its last chunk", async () => {
  const { cluster, addWorker, ask } = await start();
  await addWorker();
  const page = await ask("a", 10);
  await page.shows("1:2");
  cluster.crash(page.server);
  await cluster.advance(3_000);
  await cluster.restart(page.server);
  expect(await page.end()).toEqual({ outcome: "completed", words: wordsOf(1, 10) });
});

test("a slow reader gets the last chunks before the end", async () => {
  const { cluster, api, answers, addWorker } = await start();
  await addWorker();
  await answers.add({ question: "3" }, { id: "a" });
  const seen: string[] = [];
  for await (const event of readAnswer(api, "a", { signal: undefined })) {
    seen.push(event.kind === "text" ? event.text : event.kind);
    if (event.kind === "start") await cluster.advance(5_000);
  }
  expect(seen).toEqual(["start", ...wordsOf(1, 3), "end"]);
});

test("a paused worker that wakes up adds nothing to the next run", async () => {
  const { cluster, addWorker, ask, reload } = await start();
  const zombie = await addWorker();
  const page = await ask("a", 10);
  await page.shows("1:4");
  cluster.pause(zombie);
  await addWorker();
  await page.shows("2:1");
  cluster.resume(zombie);
  expect(await page.end()).toEqual({ outcome: "completed", words: wordsOf(2, 10) });
  expect(await reload("a")).toEqual(await page.end());
});

test("a stopped answer stays as it was, even if its worker has not heard of the stop", async () => {
  const { cluster, answers, addWorker, ask, reload } = await start();
  const worker = await addWorker();
  const page = await ask("a", 10);
  await page.shows("1:2");
  cluster.partition([worker]);
  await answers.cancel("a");
  expect(await page.end()).toEqual({ outcome: "stopped", words: wordsOf(1, 3) });
  await cluster.advance(2_000);
  cluster.heal();
  await cluster.advance(10_000);
  expect(await reload("a")).toEqual(await page.end());
});

test("an answer ends if it is stopped without a worker, fails, or is removed", async () => {
  const { answers, addWorker, ask } = await start();
  const [stopped, failed, removed] = [await ask("a", 1), await ask("b", 0), await ask("c", 1)];
  await answers.cancel("a");
  expect(await stopped.end()).toEqual({ outcome: "stopped", words: [] });
  await answers.remove("c");
  expect(await removed.end()).toEqual({ outcome: "gone", words: [] });
  await addWorker();
  expect(await failed.end()).toEqual({ outcome: "failed", words: [] });
});

test("a question that reuses an id shows nothing of the earlier answer", async () => {
  const { answers, addWorker, ask } = await start();
  await addWorker();
  await (await ask("a", 3)).end();
  await answers.remove("a");
  await answers.pause();
  const page = await ask("a", 1);
  await answers.cancel("a");
  expect(await page.end()).toEqual({ outcome: "stopped", words: [] });
});

test("a text that is too large for one value arrives whole", async () => {
  const { api, answers } = await start();
  const text = "€😀".repeat(100_000);
  await writeAnswers(api, async function* () {
    yield text;
  });
  await answers.add({ question: "all at once" }, { id: "a" });
  let shown = "";
  for await (const event of readAnswer(api, "a", { signal: undefined })) {
    if (event.kind === "text") shown += event.text;
  }
  expect(shown === text).toBe(true);
});

test.each([
  ["finishes a short answer", 15, 1],
  ["starts a long answer again", 25, 2],
])("a deploy of the worker %s", async (_, length, run) => {
  const { cluster, addWorker, ask } = await start();
  const worker = await addWorker();
  const page = await ask("a", length);
  await page.shows("1:0");
  await cluster.restart(worker);
  expect(await page.end()).toEqual({ outcome: "completed", words: wordsOf(run, length) });
});

test("an answer is whole for an hour, and is gone before its chunks expire", async () => {
  const { cluster, api, addWorker, ask, reload } = await start();
  await addWorker();
  await (await ask("a", 3)).end();
  await cluster.advance(59 * 60_000);
  expect(await reload("a")).toEqual({ outcome: "completed", words: wordsOf(1, 3) });
  await cluster.advance(30 * 60_000);
  expect(await reload("a")).toEqual({ outcome: "gone", words: [] });
  await cluster.advance(32 * 60_000);
  expect(await (await api.open(Chunks)).size()).toBe(0);
});

test.each([1, 2, 3].slice(0, inject("seedsMax")))(
  "a page shows one run at a time and ends as a reload does, under random faults (seed %i)",
  async (seed) => {
    const { cluster, answers, model, addWorker, ask, reload } = await start({ seed, dataNodes: 3 });
    const workers = [await addWorker(), await addWorker()];
    const ids = ["a", "stopped"];
    for (const id of ids) {
      const page = await ask(id, 80);
      // Random faults may miss the worker, so one run is lost for certain.
      await cluster.advance(3_000);
      for (const worker of workers) cluster.crash(worker);
      for (const worker of workers) await cluster.restart(worker);
      for (const nodes of [workers, [page.server], cluster.dataNodes])
        await cluster.disturb({ forMs: 1, nodes });
      if (id === "stopped") await answers.cancel(id);
      else await cluster.disturb({ forMs: 20_000, nodes: workers });

      const end = await page.end();
      expect(end.outcome).toBe(id === "stopped" ? "stopped" : "completed");
      if (id !== "stopped") expect(end.words).toEqual(wordsOf(model.runs, 80));
      expect(await reload(id)).toEqual(end);
    }
    expect(model.runs).toBeGreaterThan(ids.length);
  },
);
