import {
  type CollectionDefinition,
  type CollectionKey,
  digest,
  durationMsMax,
  encodedKeyBytesMax,
  encodeKey,
  encodeUtf8,
  isCollectionKey,
  type MapHandle,
} from "mosaik/internal/adapters";
import { pageEntries, pageLengthMax } from "../config.ts";
import { idempotencyKey, keyOf } from "../idempotency.ts";
import type { Components, JsonSchema } from "../json-schema.ts";
import { decodeJson, describeOutput, formatJson, InputShape } from "../json-values.ts";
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

type AnyMap = MapHandle<CollectionKey>;

/** The definition of a map, whatever its types. */
export type AnyMapDefinition = CollectionDefinition<AnyMap, AnyMap>;

const ttl = integerParameter(
  "ttlMs",
  durationMsMax,
  "How long the entry lives, in milliseconds. Default: for ever, unless keepTtl is true.",
);
const keepTtl: Parameter = {
  name: "keepTtl",
  in: "query",
  description:
    "Whether the entry keeps its TTL. It cannot be true together with ttlMs. With If-Match, an entry that expires needs this or ttlMs.",
  schema: { type: "boolean" },
};
const limit = integerParameter(
  "limit",
  pageEntries.max,
  `The most entries of the page. Default: ${pageEntries.default}.`,
);
const ifMatch: Parameter = {
  name: "If-Match",
  in: "header",
  description: "Write only if the entry has this ETag, or with `*` only if it exists.",
  schema: { type: "string" },
};
const ifNoneMatch: Parameter = {
  name: "If-None-Match",
  in: "header",
  description:
    "With `*`, write only if there is no entry. With an ETag, write only if the entry has another one.",
  schema: { type: "string" },
};
const conditions = [ifMatch, ifNoneMatch];

/** The routes that read, write and list the entries of a map. */
export function mapRoutes(context: RouteContext, definition: AnyMapDefinition): Route[] {
  const { node, components, idempotency } = context;
  const { name, schemas } = definition;
  const open = openLazily(node, definition);
  const writeOnce = idempotency.writesTo(definition);
  const input = new InputShape(components, `maps.${name}.input`, schemas?.value);
  const output = describeOutput(components, `maps.${name}.value`, schemas?.value);
  const keys = new InputShape(components, `maps.${name}.key`, schemas?.key);
  const isJson = hasOtherThanText(components, keys.json);
  const keySchema = schemas?.key === undefined ? { type: "string" } : keys.json;

  const bound = isJson ? describeAnyKey(components, `maps.${name}.bound`) : { type: "string" };

  const key: Parameter = {
    name: "key",
    in: "path",
    description: "The key.",
    schema: keySchema,
    isJson,
  };
  const prefix: Parameter = {
    name: "prefix",
    in: "query",
    description: "Only keys that begin with this text, or tuples that begin with these elements.",
    schema: isJson ? { type: ["array", "string"], items: bound } : bound,
    isJson,
  };
  const start: Parameter = {
    name: "start",
    in: "query",
    description: "The first key of the page. Pass `next` of the page before.",
    schema: bound,
    isJson,
  };

  /** A whole key must fit the schema. The bound of a range is only a position, and need not. */
  const readKey = (request: RouteRequest, parameter: Parameter): CollectionKey | undefined => {
    const text = request.text(parameter);
    if (text === undefined) return undefined;
    const place = { in: parameter.in, path: [parameter.name] };
    const json = isJson ? decodeJson(encodeUtf8(text), place) : text;
    const value = parameter === key ? keys.read(json, place) : keys.restore(json, place);
    if (!isCollectionKey(value)) {
      throw invalidRequest({
        ...place,
        message: "expected a string, a number, a boolean, or an array of these",
      });
    }
    if (encodeKey(value).length <= encodedKeyBytesMax) return value;
    throw invalidRequest({
      ...place,
      message: `expected a key of at most ${encodedKeyBytesMax} bytes`,
    });
  };
  const entryKey = (request: RouteRequest): CollectionKey => readKey(request, key) ?? "";

  /**
   * Runs a write. Only conditions and idempotency keys need a transaction.
   *
   * @param further - more parameters that change what the request does. They count only if they were sent, so that the
   * fingerprint of a request without them is the same in all releases.
   */
  const write = async (
    request: RouteRequest,
    change: (map: AnyMap, key: CollectionKey) => Promise<unknown>,
    further: readonly Parameter[] = [],
  ): Promise<HttpReply> => {
    const { signal } = request;
    const at = entryKey(request);
    const sent = further.filter((each) => request.text(each) !== undefined);
    const keyed = keyOf(request, [ttl, ...conditions, ...sent]);
    const isConditional = conditions.some((each) => request.text(each) !== undefined);
    const apply = async (map: AnyMap): Promise<HttpReply> => {
      if (isConditional) checkConditions(request, await map.get(at));
      await change(map, at);
      return { status: 204, headers: {} };
    };
    if (keyed === undefined && !isConditional) return apply(await open(signal));
    return writeOnce(keyed, signal, (tx) => apply(tx.open(definition)));
  };

  const entry = { pattern: "/maps/:name/entries/:key", name };

  const get: Route = {
    ...entry,
    method: "GET",
    verb: "getEntry",
    summary: `Get a value of ${name}`,
    parameters: [key],
    responses: {
      200: {
        description: "The value.",
        json: output,
        headers: { ETag: "A digest of the value, for If-Match." },
      },
    },
    async answer(request) {
      const { signal } = request;
      const at = entryKey(request);
      const value = await (await open(signal)).get(at, { signal });
      if (value === undefined)
        throw new HttpProblem("NOT_FOUND", { detail: "The map has no entry with this key." });
      // A server that compresses a response may change its ETag, or remove it.
      const headers = { etag: entityTagOf(value), "cache-control": "no-store, no-transform" };
      return jsonReply(200, value, headers);
    },
  };

  const set: Route = {
    ...entry,
    method: "PUT",
    verb: "setEntry",
    summary: `Set a value of ${name}`,
    parameters: [key, ttl, keepTtl, ...conditions, idempotencyKey],
    body: { schema: input.json, required: true },
    responses: { 204: { description: "The value is stored." } },
    async answer(request) {
      const lifetime = readLifetime(request);
      const value = input.read(request.body, { in: "body", path: [] });
      const change = async (map: AnyMap, at: CollectionKey): Promise<void> => {
        if (lifetime === undefined && request.text(ifMatch) !== undefined)
          checkNeverExpires(await map.ttl(at));
        await map.set(at, value, { ...lifetime, signal: request.signal });
      };
      return write(request, change, [keepTtl]);
    },
  };

  const remove: Route = {
    ...entry,
    method: "DELETE",
    verb: "deleteEntry",
    summary: `Delete an entry of ${name}`,
    parameters: [key, ...conditions, idempotencyKey],
    responses: { 204: { description: "The entry is deleted, or there was none." } },
    answer: (request) => write(request, (map, at) => map.delete(at, { signal: request.signal })),
  };

  const list: Route = {
    method: "GET",
    pattern: "/maps/:name/entries",
    name,
    verb: "listEntries",
    summary: `List the entries of ${name}`,
    parameters: [prefix, start, limit],
    responses: {
      200: {
        description: "A page of entries, sorted by key.",
        json: pageSchema(keySchema, output),
      },
    },
    async answer(request) {
      const { signal } = request;
      const most = limit.read(request) ?? pageEntries.default;
      const range = { prefix: readKey(request, prefix), start: readKey(request, start) };
      if (
        range.prefix !== undefined &&
        typeof range.prefix !== "string" &&
        typeof range.prefix !== "object"
      ) {
        throw invalidRequest({
          in: "query",
          path: ["prefix"],
          message: "expected a string, or the first elements of a tuple",
        });
      }
      const map = await open(signal);
      const entries: unknown[] = [];
      let length = 0;
      // One entry more than the page holds shows whether there is a next page, and where it starts.
      for await (const [key, value] of map.entries({
        prefix: range.prefix,
        start: range.start,
        limit: most + 1,
        signal,
      })) {
        if (entries.length === most || length >= pageLengthMax) {
          return jsonReply(200, { entries, next: key });
        }
        entries.push({ key, value });
        length += formatJson([key, value]).length;
      }
      return jsonReply(200, { entries });
    },
  };

  return [list, get, set, remove];
}

/** What a PUT says about the TTL, or `undefined` if it says nothing. @throws a problem if that is malformed. */
function readLifetime(
  request: RouteRequest,
): { readonly ttlMs: number | undefined; readonly keepTtl: boolean } | undefined {
  const ttlMs = ttl.read(request);
  const text = request.text(keepTtl);
  if (text === undefined && ttlMs === undefined) return undefined;
  if (text === undefined || text === "false") return { ttlMs, keepTtl: false };
  if (text !== "true") throw invalidKeepTtl("expected true or false");
  if (ttlMs !== undefined) throw invalidKeepTtl("expected either keepTtl=true or ttlMs, not both");
  return { ttlMs, keepTtl: true };
}

/** No default is safe for an entry that is written back: a login code must still expire, but a confirmed booking must not. */
function checkNeverExpires(leftMs: number | undefined): void {
  if (leftMs === undefined || leftMs === Number.POSITIVE_INFINITY) return;
  throw invalidKeepTtl(
    "the entry expires, so nothing was written: pass keepTtl=true to keep its TTL, ttlMs to set a new TTL, or keepTtl=false to keep the entry for ever",
  );
}

function invalidKeepTtl(message: string): HttpProblem {
  return invalidRequest({ in: "query", path: [keepTtl.name], message });
}

/** True if keys may be numbers, booleans or tuples. A URL then holds the JSON of a key, and otherwise its text. */
function hasOtherThanText(components: Components, reference: JsonSchema): boolean {
  const schema = components.resolve(reference);
  const literals = schema.enum ?? ("const" in schema ? [schema.const] : []);
  return (
    [schema.type ?? [], literals.map((literal) => typeof literal)]
      .flat()
      .some((type) => type !== "string") ||
    (schema.anyOf ?? schema.oneOf ?? []).some((branch) => hasOtherThanText(components, branch))
  );
}

/** The bound of a range may be any key, whatever the schema of the map says. */
function describeAnyKey(components: Components, name: string): JsonSchema {
  return components.addJson(name, (self) => ({
    anyOf: [{ type: ["string", "number", "boolean"] }, { type: "array", items: self }],
  }));
}

function pageSchema(key: JsonSchema, value: JsonSchema): JsonSchema {
  return {
    type: "object",
    properties: {
      entries: {
        type: "array",
        items: { type: "object", properties: { key, value }, required: ["key", "value"] },
      },
      next: { ...key, description: "The `start` of the next page. The last page has none." },
    },
    required: ["entries"],
  };
}

function entityTagOf(value: unknown): string {
  return `"${digest("mosaik/gateway/entity", formatJson(value)).slice(0, 32)}"`;
}

/**
 * Evaluates If-Match and If-None-Match. Unlike in RFC 9110, a weak tag counts for both: servers that compress a response
 * put `W/` before our tag, which is still the digest of the exact value.
 *
 * @throws a problem if one of them does not hold.
 */
function checkConditions(request: RouteRequest, current: unknown): void {
  const matching = current === undefined ? [] : ["*", entityTagOf(current)];
  const isMatch = (parameter: Parameter): boolean | undefined =>
    request
      .text(parameter)
      ?.split(",")
      .some((tag) => matching.includes(tag.trim().replace(/^W\/(?=")/, "")));
  if (isMatch(ifMatch) === false || isMatch(ifNoneMatch) === true)
    throw new HttpProblem("PRECONDITION_FAILED");
}
