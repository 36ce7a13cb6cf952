import { digest } from "mosaik/internal/adapters";
import type { Components, JsonSchema } from "./json-schema.ts";
import { formatJson } from "./json-values.ts";
import { problemKinds, statusTitles } from "./problem.ts";
import type { Parameter, Route, Success } from "./route.ts";

const problemSchema: JsonSchema = {
  type: "object",
  description: "Problem details, as RFC 9457 defines them.",
  properties: {
    type: { type: "string" },
    title: { type: "string" },
    status: { type: "integer" },
    code: { type: "string", description: "What happened. Decide by this, never by `detail`." },
    detail: { type: "string" },
    retryable: {
      type: "boolean",
      description: "True if the request had no effect, and may succeed later.",
    },
    reason: {
      type: "string",
      description: "Why a change was `REJECTED`, such as `full` or `draining`.",
    },
    from: { type: "integer", description: "The first offset that an event log no longer has." },
    to: { type: "integer", description: "The first offset after those that it no longer has." },
    offset: { type: "integer", description: "The offset of an event that cannot be read." },
    next: { type: "string", description: "The `start` that skips these events." },
    errors: {
      type: "array",
      description: "The invalid fields of the request.",
      items: {
        type: "object",
        properties: {
          in: { type: "string", enum: ["body", "path", "query", "header"] },
          field: {
            type: "string",
            description: "Such as `value.lines.0.sku`. It is empty for the whole body.",
          },
          message: { type: "string" },
        },
        required: ["in", "field", "message"],
      },
    },
  },
  required: ["type", "title", "status", "code", "detail", "retryable"],
};

/** Builds the OpenAPI 3.1 document of some routes, as JSON text. */
export function formatOpenApi(
  routes: readonly Route[],
  components: Components,
  basePath: string,
): string {
  const problem = components.addJson("Problem", problemSchema);
  const statuses = Object.keys(statusTitles);
  const problems = Object.fromEntries(
    statuses.map((status) => [status, { $ref: `#/components/responses/${status}` }]),
  );
  const paths: Record<string, Record<string, unknown>> = {};
  for (const route of routes) {
    const path = route.pattern.replaceAll(/:(\w+)/g, (_, name: string) =>
      name === "name" ? encodeURIComponent(route.name) : `{${name}}`,
    );
    const successes = Object.entries(route.responses).map(([status, success]) => [
      status,
      describeSuccess(success),
    ]);
    const declared = Object.entries(route.declaredErrors ?? {});
    paths[path] = {
      ...paths[path],
      [route.method.toLowerCase()]: {
        operationId: `${route.verb}.${route.name}`,
        summary: route.summary,
        tags: [path.split("/")[1]],
        parameters: route.parameters.map(describeParameter),
        requestBody: route.body && {
          required: route.body.required,
          content: { "application/json": { schema: route.body.schema } },
        },
        responses: {
          ...Object.fromEntries(successes),
          ...problems,
          ...(declared.length > 0 && {
            422: describeProblem("422", withDeclaredErrors(problem, declared)),
          }),
        },
      },
    };
  }
  const responses = Object.fromEntries(
    statuses.map((status) => [status, describeProblem(status, problem)]),
  );
  const api = {
    servers: [{ url: basePath || "/" }],
    security: [{ bearer: [] }],
    paths,
    components: {
      securitySchemes: { bearer: { type: "http", scheme: "bearer" } },
      responses,
      schemas: components.schemas,
    },
  };
  // The version changes exactly when the API does.
  const version = digest("mosaik/gateway/api", formatJson(api)).slice(0, 12);
  return formatJson({ openapi: "3.1.0", info: { title: "mosaik gateway", version }, ...api });
}

function describeParameter({ name, in: place, description, schema, isJson }: Parameter): object {
  const form = isJson === true ? { content: { "application/json": { schema } } } : { schema };
  return { name, in: place, description, required: place === "path", ...form };
}

function describeSuccess({ description, json, items, headers }: Success): object {
  return {
    description,
    headers:
      headers &&
      Object.fromEntries(
        Object.entries(headers).map(([name, text]) => [
          name,
          { description: text, schema: { type: "string" } },
        ]),
      ),
    ...(json && { content: { "application/json": { schema: json } } }),
    // OpenAPI 3.1 cannot describe single events, so the schema of an item is an extension.
    ...(items && { content: { "text/event-stream": { "x-item-schema": items } } }),
  };
}

function describeProblem(status: string, schema: JsonSchema): object {
  const codes = Object.entries(problemKinds).filter(([, kind]) => String(kind.status) === status);
  return {
    description: codes.map(([code, { detail }]) => `- \`${code}\`: ${detail}`).join("\n"),
    content: { "application/problem+json": { schema } },
  };
}

function withDeclaredErrors(
  problem: JsonSchema,
  declared: readonly [string, JsonSchema][],
): JsonSchema {
  const errors = declared.map(([error, data]) => ({
    type: "object",
    properties: { code: { const: "DECLARED_ERROR" }, error: { const: error }, data },
    required: ["error", "data"],
  }));
  const others = {
    type: "object",
    properties: { code: { enum: ["IDEMPOTENCY_KEY_REUSED", "INEXACT_NUMBER"] } },
  };
  return { allOf: [problem, { anyOf: [...errors, others] }] };
}
