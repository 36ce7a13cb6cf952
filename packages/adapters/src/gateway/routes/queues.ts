import {
  type AddResult,
  Deadline,
  durationMsMax,
  isMosaikError,
  itemLimits,
  type Job,
  jobStates,
  type QueueDefinition,
  queueLimits,
  validate,
} from "mosaik/internal/adapters";
import * as v from "valibot";
import { resultWaitMs } from "../config.ts";
import { idempotencyKey, keyOf } from "../idempotency.ts";
import type { JsonSchema } from "../json-schema.ts";
import { checkValue, describeOutput, InputShape, isJsonObject } from "../json-values.ts";
import { HttpProblem, type HttpReply, invalidRequest } from "../problem.ts";
import {
  integerParameter,
  jsonReply,
  openLazily,
  type Parameter,
  type Route,
  type RouteRequest,
} from "../route.ts";
import type { RouteContext } from "../route-context.ts";

const { idLength, keyLength } = itemLimits;
const priorityMax = queueLimits.priority;

const JobId = v.pipe(v.string(), v.minLength(1), v.maxLength(idLength));
const NewJob = v.strictObject({
  value: v.optional(v.unknown()),
  // A job whose id cannot be part of a URL could never be read or cancelled.
  id: v.optional(
    v.pipe(
      JobId,
      v.check(
        (id) => id !== "." && id !== ".." && id.isWellFormed(),
        "expected an id that can be part of a URL",
      ),
    ),
  ),
  unique: v.optional(JobId),
  key: v.optional(v.pipe(v.string(), v.minLength(1), v.maxLength(keyLength))),
  priority: v.optional(
    v.pipe(v.number(), v.integer(), v.minValue(-priorityMax), v.maxValue(priorityMax)),
  ),
  delayMs: v.optional(v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(durationMsMax))),
});

const idSchema: JsonSchema = {
  type: "string",
  minLength: 1,
  maxLength: idLength,
  not: { enum: [".", ".."] },
};
const jobId: Parameter = {
  name: "id",
  in: "path",
  description: "The id of the job.",
  schema: idSchema,
};
const wait = integerParameter(
  "waitMs",
  resultWaitMs.max,
  `How long to wait for the result, in milliseconds. Default: ${resultWaitMs.default}.`,
);

function newJobSchema(value: JsonSchema, needsValue: boolean): JsonSchema {
  return {
    type: "object",
    properties: {
      value,
      id: {
        ...idSchema,
        description:
          "Adding the same id again has no effect for the duplicate window of the queue (one hour by default), " +
          "and while the queue has the job.",
      },
      unique: {
        type: "string",
        minLength: 1,
        maxLength: idLength,
        description: "While an unfinished job has this name, adding another has no effect.",
      },
      key: {
        type: "string",
        minLength: 1,
        maxLength: keyLength,
        description: "Jobs with the same key run in order, and keys take turns.",
      },
      priority: {
        type: "integer",
        minimum: -priorityMax,
        maximum: priorityMax,
        description: "Higher priorities start first.",
      },
      delayMs: {
        type: "integer",
        minimum: 0,
        maximum: durationMsMax,
        description: "How long the job waits before it may start.",
      },
    },
    required: needsValue ? ["value"] : [],
    additionalProperties: false,
  };
}

function jobSchema(value: JsonSchema, result: JsonSchema): JsonSchema {
  return {
    type: "object",
    properties: {
      id: { type: "string" },
      state: { type: "string", enum: jobStates },
      key: { type: "string" },
      value,
      result,
      progress: { description: "What the handler last reported." },
      priority: { type: "integer" },
      attempt: { type: "integer", description: "How often the job has been given to a worker." },
      failures: { type: "integer" },
      at: {
        type: "string",
        format: "date-time",
        description: "When the job entered its state or is due.",
      },
    },
    required: ["id", "state", "value", "priority", "attempt", "failures", "at"],
  };
}

/** The job's error is left out. Its message may hold secrets, like the undeclared error of a function. */
function jobReply(status: number, job: Job<unknown>): HttpReply {
  const { id, state, key, value, result, progress, priority, attempt, failures, at } = job;
  return jsonReply(status, {
    id,
    state,
    key,
    value: value ?? null,
    result,
    progress,
    priority,
    attempt,
    failures,
    at,
  });
}

/** The routes that add, read, await and cancel the jobs of a queue. */
export function queueRoutes(context: RouteContext, definition: QueueDefinition<unknown>): Route[] {
  const { node, clock, components, idempotency } = context;
  const { name, schemas } = definition;
  const open = openLazily(node, definition);
  const writeOnce = idempotency.writesTo(definition);
  const input = new InputShape(components, `queues.${name}.input`, schemas?.value);
  const needsValue = schemas?.value !== undefined && !validate(schemas.value, undefined).ok;
  const result = describeOutput(components, `queues.${name}.result`, schemas?.result);
  const job = components.addJson(
    `queues.${name}.job`,
    jobSchema(describeOutput(components, `queues.${name}.value`, schemas?.value), result),
  );

  const idOf = (request: RouteRequest): string =>
    checkValue(JobId, request.text(jobId), { in: "path", path: ["id"] });
  const noJob = () =>
    new HttpProblem("NOT_FOUND", {
      detail: "The queue has no such job. It was never added, or it has ended too long ago.",
    });
  const find = async (request: RouteRequest): Promise<Job<unknown>> => {
    const { signal } = request;
    const id = idOf(request);
    const found = await (await open(signal)).get(id, { signal });
    if (found === undefined) throw noJob();
    return found;
  };

  const add: Route = {
    method: "POST",
    pattern: "/queues/:name/jobs",
    name,
    verb: "addJob",
    summary: `Add a job to ${name}`,
    parameters: [idempotencyKey],
    body: { schema: newJobSchema(input.json, needsValue), required: true },
    responses: {
      202: {
        description: "The job is stored, or it is a duplicate of the job with this id.",
        json: {
          type: "object",
          properties: {
            id: { type: "string" },
            isNew: { type: "boolean", description: "False for a duplicate, which was not added." },
          },
          required: ["id", "isNew"],
        },
      },
    },
    async answer(request) {
      const { body, signal } = request;
      const keyed = keyOf(request);
      if (!isJsonObject(body)) {
        throw invalidRequest({
          in: "body",
          path: [],
          message: 'expected an object such as { "value": … }',
        });
      }
      const { value: json, ...options } = checkValue(NewJob, body, { in: "body", path: [] });
      const value = input.read(json, { in: "body", path: ["value"] });
      const added = ({ id, isNew }: AddResult): HttpReply => jsonReply(202, { id, isNew });
      if (keyed === undefined)
        return added(await (await open(signal)).add(value, { ...options, signal }));
      // The key does not become the job's id, because the duplicate window may end long before the key expires.
      return writeOnce(keyed, signal, async (tx) =>
        added(await tx.open(definition).add(value, options)),
      );
    },
  };

  const get: Route = {
    method: "GET",
    pattern: "/queues/:name/jobs/:id",
    name,
    verb: "getJob",
    summary: `Get a job of ${name}`,
    parameters: [jobId],
    responses: { 200: { description: "The job as it is now.", json: job } },
    answer: async (request) => jobReply(200, await find(request)),
  };

  const waitForResult: Route = {
    method: "GET",
    pattern: "/queues/:name/jobs/:id/result",
    name,
    verb: "waitForJob",
    summary: `Wait for the result of a job of ${name}`,
    parameters: [jobId, wait],
    responses: {
      200: { description: "The result of the completed job.", json: result },
      202: { description: "The job has not ended within `waitMs`. Ask again.", json: job },
    },
    isLongLived: true,
    async answer(request) {
      const waitMs = wait.read(request) ?? resultWaitMs.default;
      const id = idOf(request);
      const queue = await open(request.signal);
      using deadline = new Deadline(clock, waitMs, { signal: request.signal });
      try {
        return jsonReply(200, await queue.waitFor(id, { signal: deadline.signal }));
      } catch (error) {
        if (isMosaikError(error, "NOT_FOUND")) throw noJob();
        if (request.signal.aborted || !deadline.signal.aborted) throw error;
      }
      // A short wait may be over before its first read, so the job may well have ended.
      const found = await find(request);
      if (found.state === "failed") throw new HttpProblem("JOB_FAILED");
      if (found.state === "cancelled") throw new HttpProblem("JOB_CANCELLED");
      if (found.unreadable !== undefined) throw new HttpProblem("UNREADABLE_VALUE");
      return found.state === "completed" ? jsonReply(200, found.result) : jobReply(202, found);
    },
  };

  const cancel: Route = {
    method: "POST",
    pattern: "/queues/:name/jobs/:id/cancel",
    name,
    verb: "cancelJob",
    summary: `Cancel a job of ${name}`,
    parameters: [jobId],
    responses: {
      200: {
        description:
          "The state of the job afterwards. It is not `cancelled` if the job had ended before.",
        json: {
          type: "object",
          properties: { state: { type: "string", enum: jobStates } },
          required: ["state"],
        },
      },
    },
    async answer(request) {
      const { signal } = request;
      const id = idOf(request);
      const isCancelled = await (await open(signal)).cancel(id, { signal });
      return jsonReply(200, { state: isCancelled ? "cancelled" : (await find(request)).state });
    },
  };

  return [add, get, waitForResult, cancel];
}
