import {
  type EventLogDefinition,
  itemLimits,
  parseJson,
  predictingLog,
} from "mosaik/internal/adapters";
import * as v from "valibot";
import { batchEventsMax, pageEntries, pageLengthMax } from "../config.ts";
import { idempotencyKey, keyOf } from "../idempotency.ts";
import type { JsonSchema } from "../json-schema.ts";
import { checkValue, describeOutput, InputShape, isJsonObject } from "../json-values.ts";
import {
  formatPosition,
  LogCursor,
  type LogFinding,
  type LogPosition,
  positionPattern,
} from "../log-cursor.ts";
import { HttpProblem, invalidRequest } from "../problem.ts";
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

const NewEvent = v.strictObject({
  value: v.unknown(),
  id: v.optional(v.pipe(v.string(), v.minLength(1), v.maxLength(idLength))),
  key: v.optional(v.pipe(v.string(), v.minLength(1), v.maxLength(keyLength))),
});

const outcome: JsonSchema = {
  type: "object",
  properties: {
    isNew: { type: "boolean", description: "False for a duplicate, which was not appended." },
    offset: {
      type: "integer",
      description:
        "The offset of the event, or of the original of a duplicate. Only a single event without an Idempotency-Key gets it.",
    },
  },
  required: ["isNew"],
};

const startPattern = `^(first|latest|[0-9]{1,15}|${positionPattern})$`;
const start: Parameter = {
  name: "start",
  in: "query",
  description:
    "`first`, `latest`, an offset, the `next` of a page, or the id of a server-sent event. Default: `first`.",
  schema: { type: "string", pattern: startPattern },
};
const lastEventId: Parameter = {
  name: "Last-Event-ID",
  in: "header",
  description: "EventSource sends it when it reconnects. It takes the place of `start`.",
  schema: { type: "string", pattern: startPattern },
};
const limit = integerParameter(
  "limit",
  pageEntries.max,
  `The most events of the page. Default: ${pageEntries.default}.`,
);

/** The routes that append to an event log, read a page of it, and follow it. */
export function logRoutes(context: RouteContext, definition: EventLogDefinition<unknown>): Route[] {
  const { node, components, idempotency } = context;
  const { name, schemas } = definition;
  const open = openLazily(node, definition);
  const writeOnce = idempotency.writesTo(definition);
  const inTransaction = predictingLog(definition);
  const input = new InputShape(components, `logs.${name}.input`, schemas?.value);
  const newEvent = components.addJson(`logs.${name}.newEvent`, newEventSchema(input.json));
  const event = components.addJson(
    `logs.${name}.event`,
    eventSchema(describeOutput(components, `logs.${name}.value`, schemas?.value)),
  );

  const readEvent = (json: unknown, path: readonly number[]) => {
    const place = { in: "body", path } as const;
    if (!isJsonObject(json))
      throw invalidRequest({ ...place, message: 'expected an object such as { "value": … }' });
    const { value, ...options } = checkValue(NewEvent, json, place);
    return { value: input.read(value, { ...place, path: [...path, "value"] }), options };
  };

  const locate = async (request: RouteRequest, parameter: Parameter) => {
    const { signal } = request;
    const text = request.text(parameter) ?? "first";
    if (!new RegExp(startPattern).test(text)) {
      const message = "expected first, latest, an offset, or a position that a gateway has sent";
      throw invalidRequest({ in: parameter.in, path: [parameter.name], message });
    }
    const cursor = new LogCursor(node.data.client, definition, await open(signal), signal);
    return { cursor, position: await cursor.locate(text) };
  };

  const append: Route = {
    method: "POST",
    pattern: "/logs/:name/events",
    name,
    verb: "appendEvents",
    summary: `Append one event or several to ${name}`,
    parameters: [idempotencyKey],
    body: {
      schema: { anyOf: [newEvent, { type: "array", items: newEvent, maxItems: batchEventsMax }] },
      required: true,
    },
    responses: {
      200: {
        description:
          "All events are stored, except for duplicates. An array gets an outcome for each event.",
        json: { anyOf: [outcome, { type: "array", items: outcome }] },
      },
    },
    async answer(request) {
      const { body, signal } = request;
      const keyed = keyOf(request);
      if (!Array.isArray(body) && keyed === undefined) {
        const { value, options } = readEvent(body, []);
        const { offset, isNew } = await (await open(signal)).append(value, options);
        return jsonReply(200, { offset, isNew });
      }
      if (Array.isArray(body) && body.length > batchEventsMax) {
        const message = `expected at most ${batchEventsMax} events`;
        throw invalidRequest({ in: "body", path: [], message });
      }
      const events = Array.isArray(body)
        ? body.map((each, index) => readEvent(each, [index]))
        : [readEvent(body, [])];
      // `appendMany` could fail halfway, although a problem may say that the request had no effect.
      return writeOnce(keyed, signal, async (tx) => {
        const outcomes = await tx
          .open(inTransaction)
          .appendMany(events.map(({ value, options }) => ({ value, ...options })));
        return jsonReply(200, Array.isArray(body) ? outcomes : outcomes[0]);
      });
    },
  };

  const list: Route = {
    method: "GET",
    pattern: "/logs/:name/events",
    name,
    verb: "listEvents",
    summary: `Read a page of the events of ${name}`,
    parameters: [start, limit],
    responses: {
      200: {
        description: "Successive events. The page is empty only at the end of the log.",
        json: {
          type: "object",
          properties: {
            events: { type: "array", items: event },
            next: { type: "string", description: "The `start` of the next page." },
          },
          required: ["events", "next"],
        },
      },
    },
    async answer(request) {
      const most = limit.read(request) ?? pageEntries.default;
      const { cursor, position } = await locate(request, start);
      const events: string[] = [];
      let length = 0;
      let next = position;
      for await (const finding of cursor.findings(position, false)) {
        // A field of the page could be overlooked, so the page ends here and the next request fails.
        if (finding.kind !== "item" && events.length > 0) break;
        if (finding.kind !== "item") throw problemAt(finding);
        events.push(finding.json);
        length += finding.json.length;
        next = finding.next;
        if (events.length === most || length >= pageLengthMax) break;
      }
      const body = `{"events":[${events.join(",")}],"next":"${formatPosition(next)}"}`;
      return { status: 200, headers: { "content-type": "application/json" }, body };
    },
  };

  const follow: Route = {
    method: "GET",
    pattern: "/logs/:name",
    name,
    verb: "followLog",
    summary: `Follow the event log ${name}`,
    parameters: [start, lastEventId],
    responses: {
      200: {
        description:
          "A `start` event with the first `offset`, and then an `item` event for each event of the log. " +
          "A `gap` event says that the retention has removed the offsets `from` up to `to`, which is excluded. " +
          "An `unreadable` event has the `offset` of an event that the gateway cannot send. " +
          "The stream ends only with a `problem` event.",
        items: event,
      },
    },
    isLongLived: true,
    async answer(request) {
      const hasReconnected = Boolean(request.text(lastEventId));
      const { cursor, position } = await locate(request, hasReconnected ? lastEventId : start);
      // An EventSource reconnects after every stream that ends. Only an error status stops it.
      await cursor.check(position);
      // Without an id, a client that reconnects before its first event would start at a later "latest".
      const opening = formatLogEvent("start", `{"offset":${position.offset}}`, position);
      return { opening, events: eventsOf(cursor.findings(position, true)) };
    },
  };

  return [append, list, follow];
}

async function* eventsOf(findings: AsyncIterable<LogFinding>): AsyncGenerator<string> {
  for await (const { kind, json, next } of findings) yield formatLogEvent(kind, json, next);
  throw new HttpProblem("CLOSED");
}

function formatLogEvent(name: string, json: string, next: LogPosition): string {
  return `id: ${formatPosition(next)}\nevent: ${name}\ndata: ${json}\n\n`;
}

function problemAt({ kind, json, next }: LogFinding): HttpProblem {
  const members = { ...parseJson<object>(json), next: formatPosition(next) };
  if (kind === "gap") return new HttpProblem("EVENTS_MISSED", { members });
  const detail = "This event does not fit the schema of the gateway, or JSON cannot represent it.";
  return new HttpProblem("UNREADABLE_VALUE", { detail, members });
}

function newEventSchema(value: JsonSchema): JsonSchema {
  return {
    type: "object",
    properties: {
      value,
      id: {
        type: "string",
        minLength: 1,
        maxLength: idLength,
        description:
          "Appending the same id again has no effect for the duplicate window of the log (one hour by default).",
      },
      key: {
        type: "string",
        minLength: 1,
        maxLength: keyLength,
        description: "A consumer group handles the events with the same key in order.",
      },
    },
    required: ["value"],
    additionalProperties: false,
  };
}

function eventSchema(value: JsonSchema): JsonSchema {
  return {
    type: "object",
    properties: {
      offset: { type: "integer" },
      at: { type: "string", format: "date-time", description: "When it was appended." },
      id: { type: "string" },
      key: { type: "string" },
      missingBefore: {
        type: "integer",
        minimum: 1,
        description:
          "How many items of this event's producer the recording of a stream lacks right before it. It is absent if there are none.",
      },
      value,
    },
    required: ["offset", "at", "value"],
  };
}
