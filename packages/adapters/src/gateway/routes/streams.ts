import type { Consumer, StreamDefinition } from "mosaik/internal/adapters";
import { streamWindowBytes } from "../config.ts";
import { formatEvent } from "../event-stream.ts";
import { describeOutput } from "../json-values.ts";
import { HttpProblem } from "../problem.ts";
import type { Parameter, Route } from "../route.ts";
import type { RouteContext } from "../route-context.ts";

const lastEventId: Parameter = {
  name: "Last-Event-ID",
  in: "header",
  description:
    "EventSource sends it when it reconnects. Missed items are not repeated, so a `gap` then follows the `start` event.",
  schema: { type: "string" },
};

/** Only a client that has seen an id tells us when it reconnects, and some clients ignore an id that comes without data. */
const opening = `id: live\n${formatEvent("start", {})}`;

/** The route that follows a stream. Each client has a consumer of its own, so a slow client delays no other. */
export function streamRoutes(
  { node, components }: RouteContext,
  definition: StreamDefinition<unknown, never>,
): Route[] {
  const { name } = definition;
  const follow: Route = {
    method: "GET",
    pattern: "/streams/:name",
    name,
    verb: "follow",
    summary: `Follow the stream ${name}`,
    parameters: [lastEventId],
    responses: {
      200: {
        description:
          "A `start` event, and then an `item` event for each new item. " +
          "A `gap` event has the `count` of missed items, or null if it is unknown. " +
          "The stream ends only with a `problem` event.",
        items: describeOutput(components, `streams.${name}.item`, definition.schema),
      },
    },
    isLongLived: true,
    async answer(request) {
      // An HTTP client must never hold up a producer, whatever the producer's own lag policy is.
      const consumer = node.streams.consume(definition, {
        lag: "drop-oldest",
        signal: request.signal,
        tuning: { windowBytes: streamWindowBytes },
      });
      return { opening, events: eventsOf(consumer, request.text(lastEventId) !== undefined) };
    },
  };
  return [follow];
}

async function* eventsOf(
  consumer: Consumer<unknown>,
  hasReconnected: boolean,
): AsyncGenerator<string> {
  if (hasReconnected) yield formatEvent("gap", { count: null });
  for await (const delivery of consumer.deliveries()) {
    yield delivery.kind === "item"
      ? formatEvent("item", delivery.item)
      : formatEvent("gap", { count: delivery.count ?? null });
  }
  throw new HttpProblem("CLOSED");
}
