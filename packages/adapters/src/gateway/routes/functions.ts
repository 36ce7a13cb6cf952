import {
  type AnyFunction,
  Deadline,
  itemSchemaOf,
  MosaikError,
  parseJson,
  validate,
} from "mosaik/internal/adapters";
import { callTimeoutMs } from "../config.ts";
import { formatEvent } from "../event-stream.ts";
import { idempotencyKey, keyOf } from "../idempotency.ts";
import { describeOutput, formatJson, InputShape } from "../json-values.ts";
import { HttpProblem, invalidRequest } from "../problem.ts";
import { integerParameter, jsonReply, type Route } from "../route.ts";
import type { RouteContext } from "../route-context.ts";

const timeout = integerParameter(
  "timeoutMs",
  callTimeoutMs.max,
  `The deadline of the call in milliseconds. Default: ${callTimeoutMs.default}, or none if the output is streamed.`,
);

/** The route that calls a function. A version other than 1 has a path of its own, so that a path never changes its schemas. */
export function functionRoutes(context: RouteContext, definition: AnyFunction): Route[] {
  const { node, clock, components, idempotency } = context;
  const { name, version } = definition;
  const prefix = version === 1 ? `functions.${name}` : `functions.${name}.v${version}`;
  const input = inputOf(context, definition, `${prefix}.input`);
  const streamed = itemSchemaOf(definition.output);
  const output = describeOutput(
    components,
    `${prefix}.output`,
    streamed ? streamed.item : definition.output,
  );
  const declaredErrors = Object.fromEntries(
    Object.keys(definition.errors).map((code) => [
      code,
      components.add(`${prefix}.errors.${code}`, definition.errors[code], "output"),
    ]),
  );
  const common = {
    method: "POST",
    pattern: version === 1 ? "/functions/:name" : `/functions/:name/v${version}`,
    name,
    verb: version === 1 ? "call" : `callV${version}`,
    summary: `Call ${name}`,
    body: input.body,
    declaredErrors,
  } as const;

  /** Throws a declared error as its problem, and any other error as it is. */
  const rethrow = (error: unknown): never => {
    for (const code of Object.keys(declaredErrors)) {
      if (!definition.isError(error, code)) continue;
      const data: unknown = parseJson(formatJson(error.data));
      throw new HttpProblem("DECLARED_ERROR", { members: { error: code, data } });
    }
    throw error;
  };

  const isAllowed = (): Promise<boolean> =>
    node.data.client.context.gate.decide(
      { ...node.discovery.catalog.value.me, rttMs: 0 },
      { rule: definition.allow?.call },
    );

  const unary: Route = {
    ...common,
    parameters: [timeout, idempotencyKey],
    responses: { 200: { description: "The output of the function.", json: output } },
    async answer(request) {
      const timeoutMs = timeout.read(request) ?? callTimeoutMs.default;
      const keyed = keyOf(request);
      const value = input.read(request.body);
      const options = keyed === undefined ? { timeoutMs, signal: request.signal } : { timeoutMs };
      const run = async () =>
        jsonReply(200, await node.functions.call(definition, value, options).catch(rethrow));
      if (keyed === undefined) return run();
      return idempotency.call(keyed, {
        timeoutMs,
        isIdempotent: definition.idempotent,
        isAllowed,
        run,
      });
    },
  };

  async function* eventsOf(items: AsyncIterable<unknown>): AsyncGenerator<string> {
    try {
      for await (const item of items) yield formatEvent("item", item);
    } catch (error) {
      rethrow(error);
    }
    yield formatEvent("end", {});
  }

  const streaming: Route = {
    ...common,
    parameters: [timeout],
    responses: {
      200: {
        description: "An `item` event for each item, and then `end` or `problem`.",
        items: output,
      },
    },
    isLongLived: true,
    isSubscription: definition.subscription,
    async answer(request) {
      const { signal } = request;
      if (request.text(idempotencyKey) !== undefined) {
        const message =
          "a streamed output cannot be replayed, so this function takes no idempotency key";
        throw invalidRequest({ in: "header", path: [idempotencyKey.name], message });
      }
      const timeoutMs = timeout.read(request);
      const value = input.read(request.body);
      if (timeoutMs === undefined) {
        // A call without a deadline would wait for a handler for ever, and the client would not even get a status.
        const reason = () =>
          new MosaikError("UNAVAILABLE", `no node serves "${name}" version ${version}`);
        using search = new Deadline(clock, callTimeoutMs.default, { signal, reason });
        await node.functions.when.available(definition, { signal: search.signal });
      }
      const options = { timeoutMs: timeoutMs ?? Number.POSITIVE_INFINITY, signal };
      return {
        events: eventsOf(await node.functions.call(definition, value, options).catch(rethrow)),
      };
    },
  };

  return [streamed ? streaming : unary];
}

interface FunctionInput {
  readonly body: NonNullable<Route["body"]>;
  read(body: unknown): unknown;
}

/** The body of a call is its input. A streamed input is an array, so all its items are checked before the call. */
function inputOf(
  { components }: RouteContext,
  { input }: AnyFunction,
  name: string,
): FunctionInput {
  const streamed = itemSchemaOf(input);
  const shape = new InputShape(components, name, streamed ? streamed.item : input);
  if (streamed === undefined) {
    return {
      body: { schema: shape.json, required: input !== undefined && !validate(input, undefined).ok },
      read: (body) => shape.read(body, { in: "body", path: [] }),
    };
  }
  return {
    body: { schema: { type: "array", items: shape.json }, required: true },
    read(body) {
      if (!Array.isArray(body))
        throw invalidRequest({ in: "body", path: [], message: "expected an array of items" });
      return oneByOne(body.map((item, index) => shape.read(item, { in: "body", path: [index] })));
    },
  };
}

async function* oneByOne(items: readonly unknown[]): AsyncGenerator<unknown> {
  yield* items;
}
