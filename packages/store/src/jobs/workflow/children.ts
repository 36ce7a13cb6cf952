import { type ErrorCode, isMosaikError, MosaikError, type Span } from "@mosaik/primitives";
import { backoffMs, checkOptions, inSpan, invariant, sleep } from "@mosaik/primitives/internal";
import { followDefinitions } from "../../client/bounds.ts";
import type { KeyspaceClient } from "../../client/client.ts";
import { workerBackoff } from "../../config.ts";
import { type CollectionRef, call } from "../../engine/operation.ts";
import type { Key } from "../../engine/table.ts";
import { withSpanContext } from "../../items/span-context.ts";
import { withoutStacks } from "../error-stack.ts";
import { describeFailure, firstLine } from "../failure.ts";
import {
  commonJobOptions,
  decodeJobId,
  type JobFormat,
  queueFormats,
} from "../queue/job-format.ts";
import { unstoredResultError } from "../queue/unstored-result.ts";
import { jobIdAttribute } from "../spans.ts";
import { checkStepName, StepValues } from "./define-signal.ts";
import { type ChildFailure, decodeChild } from "./operations/family-layout.ts";
import { type ChildStart, startChild } from "./operations/family-operations.ts";
import type { SeenRecord } from "./outcomes.ts";
import type { ChildJob, ChildOptions } from "./step-api.ts";
import type { StepLog } from "./step-log.ts";
import { errorsBehind } from "./steps/seen-failures.ts";
import type { Steps } from "./steps/steps.ts";

/** What {@link Children} need to know of their run. */
export interface ChildrenInit {
  readonly client: KeyspaceClient;
  readonly queue: CollectionRef;
  readonly id: Key;
  readonly stepLog: StepLog;
  readonly steps: Steps;
  token(): number;
  span(): Span | undefined;
}

/** A child that this run has started, or has found in the step log. */
interface Started {
  readonly name: string;
  readonly key: Key;
  readonly format: JobFormat<unknown, unknown>;
  /** Undefined until the handler waits for the child. */
  result?: Promise<unknown>;
}

/** What the record of a refused child keeps of the error, as its output. */
type ChildRefusal = Pick<MosaikError, "code" | "detail" | "message" | "data">;

const childOptions = { id: true, ...commonJobOptions };

const failureCodes: Record<ChildFailure, ErrorCode> = {
  failed: "JOB_FAILED",
  uncompensated: "JOB_FAILED",
  cancelled: "JOB_CANCELLED",
  replaced: "JOB_CANCELLED",
  removed: "NOT_FOUND",
  "too-large": "TOO_LARGE",
};

/** The children of one run. */
export class Children {
  readonly #init: ChildrenInit;
  readonly #started = new Map<string, Started>();
  readonly #refusals: StepValues<ChildRefusal>;
  /** The errors that this run has made for children that have failed without undoing their steps. */
  readonly #uncompensated = new Set<unknown>();

  constructor(init: ChildrenInit) {
    this.#init = init;
    this.#refusals = new StepValues(init.queue.name, "refusal of a child");
  }

  /** `run.startChild()`. */
  start<Result>(
    name: string,
    queue: CollectionRef,
    value: unknown,
    options: ChildOptions | undefined,
  ): Promise<ChildJob<Result>> {
    const format = checkChild(name, queue, options);
    const { client, id, stepLog, steps } = this.#init;
    return steps.begin({ name, kind: "child" }, async (key) => {
      // A record without an attempt belongs to a child that was refused, failed or was cancelled
      // before this job was retried.
      if (stepLog.get(key)?.attempts) return this.recorded(name, key, queue);
      const job = format.newJob(value, options, client.context);
      const span = this.#init.span()?.run(() => client.context.tracer?.start(format.spans.add));
      span?.set(jobIdAttribute, decodeJobId(job.id));
      const start = {
        id,
        token: this.#init.token(),
        name: key,
        queue,
        job: withSpanContext(job, span),
      };
      stepLog.forget(key);
      const sending = inSpan(span, () => this.#send(start, queue));
      // On a replay, `startChild()` returns at once. Hold back other outcomes meanwhile, so that this run sees the same
      // order.
      const childId = await stepLog.holding(sending);
      const child = { id: decodeJobId(childId), queue: queue.name };
      this.#started.set(identityOf(child), { name, key, format });
      return child;
    });
  }

  /** Throws what {@link start} throws for bad arguments, and starts nothing. */
  check(
    name: string,
    queue: CollectionRef,
    value: unknown,
    options: ChildOptions | undefined,
  ): void {
    const format = checkChild(name, queue, options);
    format.newJob(value, options, this.#init.client.context);
  }

  /** A child that an earlier run has started. @throws the recorded error if it was refused. */
  recorded<Result>(name: string, key: Key, queue: CollectionRef): ChildJob<Result> {
    const { stepLog, steps } = this.#init;
    const { state, output, target } = stepLog.get(key) ?? {};
    if (state === "failed" && output != null) {
      const { code, message, ...facts } = this.#refusals.decode(output, name);
      const error = new MosaikError(code, message, facts);
      steps.failures.add(error, key);
      throw error;
    }
    invariant(target != null, "the record of a child names the child");
    const child = childJob(target);
    this.#started.set(identityOf(child), { name, key, format: formatOf(queue) });
    return child;
  }

  /** The name under which a child was started. @throws `TypeError` if it is not a child of this job. */
  nameOf(child: ChildJob): string {
    return this.#find(child).name;
  }

  /** `run.waitForChild()`. */
  waitFor<Result>(child: ChildJob<Result>): Promise<Result> {
    this.#init.steps.refuseInStep("run.waitForChild()");
    const started = this.#find(child);
    const { stepLog, steps } = this.#init;
    started.result ??= steps.follow({ name: started.name, kind: "result" }, async (listening) => {
      await listening;
      return this.resultOf(child, await stepLog.waitOutcome(started.key, "child"));
    });
    return started.result as Promise<Result>; // it is decoded with the schema that has given the child its type
  }

  /** The name of the record of a child, or `undefined` for anything that this job has not started. */
  keyOf(child: ChildJob): Key | undefined {
    return this.#started.get(identityOf(child))?.key;
  }

  #find(child: ChildJob): Started {
    const started = this.#started.get(identityOf(child));
    if (started !== undefined) return started;
    throw new TypeError(
      "waitForChild() needs what `await run.startChild()` has returned in this job, outside of any step; " +
        "for another job, use queue.waitFor()",
    );
  }

  /** Decodes the result of a child that has ended. @throws the error that stands for any other end. */
  resultOf(child: ChildJob, { state, output, error, target }: SeenRecord): unknown {
    const { stepLog } = this.#init;
    const { id, queue } = child;
    const { name, key, format } = this.#find(child);
    const unstored = unstoredResultError(queue, id, output);
    if (unstored !== undefined) {
      // No other release or attempt could read it, so the job is neither declined nor retried.
      this.#init.steps.failures.add(unstored, key);
      throw unstored;
    }
    try {
      if (state === "completed") return format.decodeResult(output, id);
    } catch (cause) {
      stepLog.decline(`this release cannot read the result of the child "${name}"`, cause);
    }
    const failure = target && decodeChild(target).failure;
    invariant(failure != null, "the record of a child that has no result says why");
    const message = `the child "${name}" (job "${id}" in "${queue}") has no result: ${firstLine(error)}`;
    const code = failureCodes[failure];
    const data = { queue, id, ...(code === "JOB_FAILED" && { error: withoutStacks(error) }) };
    const thrown = new MosaikError(code, message, { data });
    if (failure === "uncompensated") this.#uncompensated.add(thrown);
    this.#init.steps.failures.add(thrown, key);
    throw thrown;
  }

  /** Whether an error was caused by a child that has failed without undoing its steps. Its parent then keeps its steps too. */
  skipsCompensation(thrown: unknown): boolean {
    return [...errorsBehind(thrown)].some((error) => this.#uncompensated.has(error));
  }

  /**
   * Keeps trying while the data nodes are unavailable. They start the child once, no matter how
   * often they are asked.
   */
  async #send(start: ChildStart, alongside: CollectionRef): Promise<Key> {
    const { client, queue, stepLog } = this.#init;
    const { clock, random } = client.context;
    if (stepLog.list.storing !== undefined) await stepLog.list.storing;
    for (let failures = 1; ; failures++) {
      stepLog.throwIfEnded();
      try {
        await client.together([queue, alongside]);
        const id = await client.run(
          { ...call(queue, startChild, start), alongside },
          { isInternal: true },
        );
        const space = client.spaceOf(queue); // a child is in the space of its parent
        client.usage.of({ name: start.queue.name, kind: "queue", space }).added += 1;
        // Waiting for this could change the order of the children. If it fails, the next child tries again.
        followDefinitions(client, [alongside])?.catch(() => {});
        return id;
      } catch (error) {
        if (!isMosaikError(error)) throw error;
        // The handler must not mistake a lost lease for a refusal of the child, and continue
        // without the child.
        if (error.code === "LEASE_LOST") return stepLog.untilEnded();
        if (error.code === "TOO_LARGE" && error.data?.["field"] === "steps") stepLog.failAsFull();
        if (!error.retryable && error.code !== "UNKNOWN_OUTCOME")
          return this.#refuse(start.name, error);
        await sleep(clock, backoffMs(workerBackoff, failures, random));
      }
    }
  }

  async #refuse(key: Key, error: MosaikError): Promise<never> {
    const { client, steps } = this.#init;
    // Throw in a separate turn of the event loop. An uncaught refusal then ends the handler before a parallel branch
    // can begin a step, which would store the refusal for all later runs.
    await sleep(client.context.clock, 0);
    const { code, detail, message, data } = error;
    steps.refusedChildren.add(error, {
      name: key,
      kind: "child",
      state: "failed",
      attempts: 1,
      error: describeFailure(error),
      output: this.#refusals.encode({ code, detail, message, data }, decodeJobId(key)),
    });
    throw error;
  }
}

/** The child that the `target` of a record names. */
export function childJob(target: Uint8Array): { readonly id: string; readonly queue: string } {
  const { id, queue } = decodeChild(target);
  return { id: decodeJobId(id), queue: queue.name };
}

/** Checks the arguments of `startChild()` apart from the job, and returns the format of the child's queue. */
function checkChild(
  name: string,
  queue: CollectionRef,
  options: ChildOptions | undefined,
): JobFormat<unknown, unknown> {
  checkStepName("a child", name);
  const format = formatOf(queue);
  checkOptions("startChild()", options, childOptions);
  return format;
}

function formatOf(queue: CollectionRef): JobFormat<unknown, unknown> {
  const format = queueFormats.get(queue);
  if (format !== undefined) return format;
  throw new TypeError(
    "the queue of startChild() must be the result of defineQueue(), and not its name or an open queue",
  );
}

function identityOf(child: ChildJob): string {
  return JSON.stringify([child?.queue, child?.id]);
}
