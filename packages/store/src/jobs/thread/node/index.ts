// The Node.js version of `#threads`.
import type { MessagePort, Worker } from "node:worker_threads";
import { threadGraceMs } from "../../config.ts";
import { ThreadCrash } from "../../failure.ts";
import type { JobRun } from "../../worker/worker-api.ts";
import { restoreThrown } from "../sent-errors.ts";
import type { ThreadRun } from "../thread-api.ts";
import type {
  HandlerThread,
  StartThread,
  ThreadInit,
  ThreadListener,
  ThreadOutcome,
} from "../thread-port.ts";
import { program, type ThreadData, type ThreadMessage, type ThreadRequest } from "./program.ts";

const threads = process.getBuiltinModule("node:worker_threads");
const v8 = process.getBuiltinModule("node:v8");

/**
 * Node.js gives a thread that has run out of memory 16 MiB more, in which it has to end. If one garbage collection moves
 * more than that out of the young generation, the whole process aborts. A collection moves at most a third of this size.
 */
const youngGenerationMb = 24;

/** The methods of a run that need a node. */
const refused: Record<Exclude<keyof JobRun, keyof ThreadRun>, true> = {
  has: true,
  step: true,
  sleep: true,
  waitForSignal: true,
  race: true,
  startChild: true,
  waitForChild: true,
  transaction: true,
};

/** Starts a worker thread of Node.js. */
export const startThread: StartThread = (init, listener) => new NodeThread(init, listener);

class NodeThread implements HandlerThread {
  readonly #listener: ThreadListener;
  readonly #thread: Worker;
  readonly #port: MessagePort;
  readonly #unread = new Int32Array(new SharedArrayBuffer(2 * Int32Array.BYTES_PER_ELEMENT));
  #job: (PromiseWithResolvers<ThreadOutcome> & Pick<ThreadRun, "progress" | "log">) | undefined;
  /** Why the thread is ending. Whatever its handler does from then on is ignored. */
  #ending: { readonly reason: unknown } | undefined;
  #grace: NodeJS.Timeout | undefined;

  constructor({ module, maxHeapBytes }: ThreadInit, listener: ThreadListener) {
    const { port1, port2 } = new threads.MessageChannel();
    const workerData: ThreadData = {
      module: module.href,
      port: port2,
      unread: this.#unread,
      refused: Object.keys(refused),
    };
    this.#listener = listener;
    this.#port = port1;
    // With `eval: true`, Node.js 24.21 skips what the application preloads with `--import`, such as tsx, unless the
    // program has the syntax of an ES module.
    const address = new URL(`data:text/javascript,${encodeURIComponent(program)}`);
    this.#thread = new threads.Worker(address, {
      name: "mosaik job",
      workerData,
      transferList: [port2],
      resourceLimits: {
        maxYoungGenerationSizeMb: youngGenerationMb,
        ...(maxHeapBytes !== undefined && { maxOldGenerationSizeMb: maxHeapBytes / 2 ** 20 }),
      },
    });
    port1.on("message", (message) => this.#receive(message));
    port1.on("messageerror", (error) => this.stop(error)); // the job would otherwise wait for ever
    this.#thread.on("error", (cause) => {
      const message = `the thread of the handler has crashed: ${Object(cause).message ?? "see the cause"}`;
      this.#ending ??= { reason: new ThreadCrash(message, { cause }) };
    });
    this.#thread.on("exit", (code) => {
      this.#ending ??= {
        reason: new ThreadCrash(`the thread of the handler has exited with code ${code}`),
      };
      clearTimeout(this.#grace);
      port1.close();
      listener.exited(this.#ending.reason);
      this.#job?.reject(this.#ending.reason);
      this.#job = undefined;
    });
  }

  async run(
    value: unknown,
    {
      id,
      idempotencyKey,
      addedAt,
      attempt,
      maxAttempts,
      token,
      scheduledAt,
      progress,
      log,
    }: ThreadRun,
  ): Promise<ThreadOutcome> {
    const run = { id, idempotencyKey, addedAt, attempt, maxAttempts, token, scheduledAt };
    this.#send({ kind: "run", value: serialize(value), run });
    this.#job = { ...Promise.withResolvers(), progress, log };
    return this.#job.promise;
  }

  stop(reason: unknown): void {
    if (this.#ending !== undefined) return;
    this.#ending = { reason };
    if (this.#job === undefined) return void this.#thread.terminate();
    const { name, message, code } = Object(reason);
    this.#send({ kind: "abort", message, fields: { name, code } });
    this.#grace = setTimeout(() => void this.#thread.terminate(), threadGraceMs);
  }

  #send(request: ThreadRequest): void {
    this.#port.postMessage(request);
  }

  #receive(message: ThreadMessage): void {
    if (message.kind === "progress") return this.#progress(message.value);
    if (message.kind === "log") return this.#log(message);
    // The handler has finished cleaning up.
    if (this.#ending !== undefined) return void this.#thread.terminate();
    const job = this.#job;
    this.#job = undefined;
    switch (message.kind) {
      case "loaded":
        return this.#listener.loaded();
      case "returned":
        return job?.resolve({ kind: "returned", value: v8.deserialize(message.value) });
      case "threw":
      case "unsendable":
        return job?.resolve(message);
    }
  }

  #log({ lines, dropped }: ThreadMessage & { readonly kind: "log" }): void {
    Atomics.sub(this.#unread, 1, lines.length);
    if (dropped > 0) this.#job?.log(`(${dropped} lines were dropped)`);
    for (const values of lines) this.#job?.log(...values.map(restoreThrown));
  }

  #progress(value: Uint8Array): void {
    Atomics.sub(this.#unread, 0, 1);
    Atomics.notify(this.#unread, 0);
    try {
      this.#job?.progress(v8.deserialize(value));
    } catch (error) {
      this.stop(error);
    }
  }
}

function serialize(value: unknown): Uint8Array {
  try {
    structuredClone(value); // refuses what v8.serialize() would turn into {}, such as a URL
    return v8.serialize(value);
  } catch (cause) {
    const message =
      "the value of the job cannot be copied to a thread; use plain data, and a string for a URL";
    throw new TypeError(message, { cause });
  }
}
