import {
  type AnyFunction,
  type CollectionDefinition,
  type CollectionRef,
  checkType,
  type EventLogDefinition,
  type QueueDefinition,
  type StreamDefinition,
} from "mosaik/internal/adapters";
import type { Route } from "./route.ts";
import type { RouteContext } from "./route-context.ts";
import { functionRoutes } from "./routes/functions.ts";
import { logRoutes } from "./routes/logs.ts";
import { type AnyMapDefinition, mapRoutes } from "./routes/maps.ts";
import { queueRoutes } from "./routes/queues.ts";
import { streamRoutes } from "./routes/streams.ts";

/** The definitions that a gateway exposes. Nothing else can be reached through it. */
export interface Exposed {
  /**
   * The functions that clients may call. Some node of the network must serve them. Default: none.
   */
  readonly functions?: readonly AnyFunction[] | undefined;
  /** The queues in which clients may add, read, await and cancel jobs. Default: none. */
  readonly queues?: readonly CollectionDefinition<unknown>[] | undefined;
  /** The maps whose entries clients may read, list, **write and delete**. Default: none. */
  readonly maps?: readonly CollectionDefinition<unknown>[] | undefined;
  /** The event logs that clients may read, follow as server-sent events, and **append to**. Default: none. */
  readonly eventLogs?: readonly CollectionDefinition<unknown>[] | undefined;
  /** The streams that clients may follow as server-sent events. Default: none. */
  readonly streams?: readonly StreamDefinition<unknown, never>[] | undefined;
}

/** The routes of all definitions. @throws `TypeError` or `RangeError` if a list has something that cannot be exposed. */
export function routesOf(context: RouteContext, exposed: Exposed): Route[] {
  const functions = checkList(
    "functions",
    "defineFunction",
    exposed.functions,
    (each) => "isError" in each,
  );
  const queues = checkList(
    "queues",
    "defineQueue",
    exposed.queues,
    (each) => each.kind === "queue",
  );
  const maps = checkList("maps", "defineMap", exposed.maps, (each) => each.kind === "map");
  const eventLogs = checkList(
    "eventLogs",
    "defineEventLog",
    exposed.eventLogs,
    (each) => each.kind === "event-log",
  );
  const streams = checkList(
    "streams",
    "defineStream",
    exposed.streams,
    (each) => "previous" in each,
  );
  const on = (collection: CollectionRef, routes: Route[]): Route[] =>
    routes.map((route) => ({ ...route, collection }));
  // The casts are safe because the kinds were just checked.
  const routes = [
    ...functions.flatMap((each) => functionRoutes(context, each)),
    ...queues.flatMap((each) => on(each, queueRoutes(context, each as QueueDefinition<unknown>))),
    ...maps.flatMap((each) => on(each, mapRoutes(context, each as AnyMapDefinition))),
    ...eventLogs.flatMap((each) =>
      on(each, logRoutes(context, each as EventLogDefinition<unknown>)),
    ),
    ...streams.flatMap((each) => streamRoutes(context, each)),
  ];
  if (routes.length === 0) {
    throw new RangeError(
      "the gateway would expose nothing: give it functions, queues, maps, eventLogs or streams",
    );
  }
  const seen = new Set<string>();
  for (const { verb, name } of routes) {
    if (name === "." || name === "..")
      throw new RangeError(`the name "${name}" cannot be part of a URL: rename the definition`);
    if (seen.has(`${verb} ${name}`))
      throw new RangeError(`the gateway was given "${name}" twice: list each definition once`);
    seen.add(`${verb} ${name}`);
  }
  return routes;
}

function checkList<Definition extends object>(
  option: string,
  factory: string,
  list: readonly Definition[] | undefined,
  isOfKind: (definition: Definition) => boolean,
): readonly Definition[] {
  if (list === undefined) return [];
  checkType(option, "an array of definitions", list, Array.isArray(list));
  for (const [index, each] of list.entries()) {
    const isValid = typeof each === "object" && each !== null && isOfKind(each);
    checkType(`${option}[${index}]`, `a definition made by ${factory}()`, each, isValid);
  }
  return list;
}
