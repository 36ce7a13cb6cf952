import { queueLimits } from "../../queue/operations/limits.ts";
import { logLinesMax } from "../../queue/operations/records/job-log.ts";
import type { SentValue } from "../sent-errors.ts";
import type { ThreadRun } from "../thread-api.ts";

/** The `workerData` of a thread. */
export interface ThreadData {
  readonly module: string;
  /** A port of our own, because the handler's libraries may use `parentPort`. */
  readonly port: unknown;
  /** The numbers of progress reports and of logged lines that the main thread has not read yet. */
  readonly unread: Int32Array;
  /** The methods of `JobRun` that throw in a thread. */
  readonly refused: readonly string[];
}

/** A message to a thread. In both directions, values are in the format of `v8.serialize`, which keeps a `Buffer`. */
export type ThreadRequest =
  | {
      readonly kind: "run";
      readonly value: Uint8Array;
      readonly run: Omit<ThreadRun, "signal" | "progress" | "log">;
    }
  | { readonly kind: "abort"; readonly message: string; readonly fields: object };

/** A message from a thread. */
export type ThreadMessage =
  | { readonly kind: "loaded" }
  | { readonly kind: "progress"; readonly value: Uint8Array }
  /** The values of some calls of `run.log`, and the number of calls before them that were left out. */
  | { readonly kind: "log"; readonly lines: readonly SentValue[][]; readonly dropped: number }
  | { readonly kind: "returned"; readonly value: Uint8Array }
  | { readonly kind: "threw" | "unsendable"; readonly thrown: SentValue };

/** A handler that is this many progress reports ahead of the main thread waits for it. */
const unreadMax = 16;
/** How long lines are held back at most for a main thread that is behind, in milliseconds. */
const heldLinesMs = 1_000;
/** How deep errors are followed through their causes and fields, which can be circular. */
const errorDepthMax = 8;

/**
 * The program of a thread. It is a string that imports nothing of ours, because a bundler neither copies the file of a
 * worker nor leaves the source of a function as it was written.
 */
export const program: string = `
const { module: url, port, unread, refused } = process.getBuiltinModule("node:worker_threads").workerData;
const v8 = process.getBuiltinModule("node:v8");
let controller;
let sendLater;

function serialize(value) {
  structuredClone(value); // refuses what v8.serialize() would turn into {}, such as a URL
  return v8.serialize(value);
}

function primitivesOf(object) {
  const fields = Object.entries(Object.getOwnPropertyDescriptors(object))
    .filter(([, { enumerable, value }]) => enumerable && ["string", "number", "boolean"].includes(typeof value));
  return Object.fromEntries(fields.map(([key, { value }]) => [key, value]));
}

function describe(thrown, parents = []) {
  if (!(thrown instanceof Error)) {
    try {
      return { kind: "value", value: structuredClone(thrown) };
    } catch {
      // As text, the request in a field of an error would be logged with its credentials.
      if (parents.length > 0 && typeof thrown === "object") return { kind: "value", value: primitivesOf(thrown) };
      return { kind: "value", value: process.getBuiltinModule("node:util").inspect(thrown, { depth: 0 }) };
    }
  }
  const path = [...parents, thrown];
  if (parents.includes(thrown) || path.length > ${errorDepthMax}) return { kind: "value", value: String(thrown) };
  const classes = [];
  for (let at = thrown; (at = Object.getPrototypeOf(at)); ) classes.push(at.constructor.name);
  classes.push(thrown.name); // a minifier may have renamed its class
  const fields = [...new Set(["name", "message", "stack", "code", "cause", ...Object.keys(thrown)])]
    .filter((key) => key in thrown)
    .map((key) => [key, describe(thrown[key], path)]);
  const members = thrown instanceof AggregateError ? thrown.errors.map((each) => describe(each, path)) : [];
  return { kind: "error", classes, fields, members };
}

function progress(value) {
  port.postMessage({ kind: "progress", value: serialize(value) });
  Atomics.add(unread, 0, 1);
  Atomics.wait(unread, 0, ${unreadMax});
}

let held = { lines: [], dropped: 0 };

function describeLogged(value) {
  try {
    return describe(typeof value === "string" ? value.slice(0, ${queueLimits.logLineLength + 1}) : value);
  } catch {
    return describe("(cannot be displayed)");
  }
}

// A handler never waits for its lines. While the main thread is far behind, only the latest are held back for it.
function log(values) {
  if (held.lines.push(values.map(describeLogged)) >= ${logLinesMax}) {
    held.lines.shift();
    held.dropped++;
  }
  if (Atomics.load(unread, 1) < ${logLinesMax}) sendLines();
  else sendLater ??= setTimeout(sendLines, ${heldLinesMs});
}

function sendLines() {
  clearTimeout(sendLater);
  sendLater = undefined;
  if (held.lines.length === 0) return;
  Atomics.add(unread, 1, held.lines.length);
  port.postMessage({ kind: "log", ...held });
  held = { lines: [], dropped: 0 };
}

const refusals = Object.fromEntries(refused.map((name) => [name, () => {
  throw new TypeError(
    "run." + name + "() cannot be used in a worker thread; call it in a handler on the main thread, " +
      "and have that handler start this work as a child job with run.startChild()",
  );
}]));

async function handle(handler, { value, run: facts }) {
  const { signal } = (controller = new AbortController());
  let isRunning = true;
  // Progress and lines that a handler leaves behind must not be taken for those of the next job.
  const run = {
    ...refusals,
    ...facts,
    signal,
    progress: (value) => void (isRunning && progress(value)),
    log: (...values) => void (isRunning && log(values)),
  };
  let outcome;
  try {
    outcome = { kind: "returned", value: await handler(v8.deserialize(value), run) };
  } catch (thrown) {
    outcome = { kind: "threw", thrown: describe(thrown) };
  }
  isRunning = false;
  sendLines();
  // A rejection that the handler has left unhandled ends the thread now, and not during the next job.
  await new Promise(setImmediate);
  try {
    port.postMessage({ ...outcome, value: serialize(outcome.value) });
  } catch (thrown) {
    port.postMessage({ kind: "unsendable", thrown: describe(thrown) });
  }
}

import(url).then((exports) => {
  // A module that was compiled to CommonJS has its default export one level deeper.
  const handler = exports.default?.default ?? exports.default;
  if (typeof handler !== "function") throw new TypeError("the default export of the module must be a function");
  port.on("message", (request) => {
    if (request.kind === "run") handle(handler, request);
    else controller.abort(Object.assign(new Error(request.message), request.fields));
  });
  port.postMessage({ kind: "loaded" });
});
//# sourceURL=mosaik-thread
`;
