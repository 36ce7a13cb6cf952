import { createNode, optionsFromEnv } from "mosaik";
import { writeAnswers } from "./write-answers.ts";

const { MODEL_URL = "http://127.0.0.1:3100" } = process.env;

const node = await createNode({ ...optionsFromEnv({ network: "answers" }), closeOnSignals: true });
node.closing.addEventListener("abort", () => console.log("finishing the running answers"));

await writeAnswers(node, async function* (question, signal) {
  const { ok, status, body } = await fetch(MODEL_URL, { method: "POST", body: question, signal });
  if (!ok || body === null) throw new Error(`the model answered ${status}`);
  yield* body.pipeThrough(new TextDecoderStream());
});
console.log("ready");
