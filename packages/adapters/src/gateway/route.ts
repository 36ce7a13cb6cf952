import type {
  CollectionDefinition,
  CollectionRef,
  Discovery,
  Functions,
  KeyspaceServices,
  Streams,
} from "mosaik/internal/adapters";
import type { ServerEvents } from "./event-stream.ts";
import type { JsonSchema } from "./json-schema.ts";
import { formatJson } from "./json-values.ts";
import { type HttpReply, invalidRequest } from "./problem.ts";

/** The parts of a node that a gateway uses. Every node from `createNode` has them. */
export interface GatewayNode extends Pick<KeyspaceServices, "data" | "open" | "transaction"> {
  /** Knows the node's own catalog entry, by which `allow` rules judge it. */
  readonly discovery: Pick<Discovery, "catalog">;
  /** Calls the exposed functions. */
  readonly functions: Functions;
  /** Consumes the exposed streams. */
  readonly streams: Streams;
  /** Aborts when the node starts to close. The gateway then ends its event streams. */
  readonly closing: AbortSignal;
  /** @internal Its signal takes the place of `closing` after a SIGTERM that the program does not handle. */
  readonly "~termination"?: { readonly signal: AbortSignal };
}

/** A parameter as OpenAPI describes it. */
export interface Parameter {
  readonly name: string;
  readonly in: "path" | "query" | "header";
  readonly description: string;
  readonly schema: JsonSchema;
  /** True if its text is JSON. */
  readonly isJson?: boolean;
}

/** A request that has passed the checks which all routes share. */
export interface RouteRequest {
  /** The parsed body, or `undefined` if it is empty. */
  readonly body: unknown;
  /** Aborts when the client has gone. For a long-lived route, it also aborts when the gateway closes. */
  readonly signal: AbortSignal;
  /** Identifies the operation and its resource, wherever the gateway is mounted. */
  readonly target: string;
  /** The bearer token with which the request was admitted. */
  readonly token: string;
  /** The text of a parameter, or `undefined` if it was not sent. */
  text(parameter: Parameter): string | undefined;
}

/** A successful response as the OpenAPI document describes it. */
export interface Success {
  readonly description: string;
  /** The schema of a JSON body. */
  readonly json?: JsonSchema;
  /** The schema of the items, if the response is an event stream. */
  readonly items?: JsonSchema;
  /** The descriptions of its headers, by their names. */
  readonly headers?: Readonly<Record<string, string>>;
}

/** One operation on one definition. The router and the OpenAPI document are both made from it, so they cannot differ. */
export interface Route {
  readonly method: "GET" | "POST" | "PUT" | "DELETE";
  /** The path in Hono's syntax. `:name` stands for the name of the definition. */
  readonly pattern: string;
  readonly name: string;
  /** The queue, map or log that it uses, if any. */
  readonly collection?: CollectionRef;
  /** The beginning of its `operationId`, such as `addJob`. */
  readonly verb: string;
  readonly summary: string;
  readonly parameters: readonly Parameter[];
  readonly body?: { readonly schema: JsonSchema; readonly required: boolean };
  readonly responses: Readonly<Record<number, Success>>;
  /** The schemas of the data of a function's declared errors, by their codes. */
  readonly declaredErrors?: Readonly<Record<string, JsonSchema>>;
  /** True if a request may stay open for long. It then counts as a stream, and is ended when the gateway closes. */
  readonly isLongLived?: boolean;
  /** True if it calls a function with `subscription: true`, whose client should call again when the call is cut off. */
  readonly isSubscription?: boolean;
  answer(request: RouteRequest): Promise<HttpReply | ServerEvents>;
}

/** A query parameter that is a whole number. */
export interface IntegerParameter extends Parameter {
  /** Its value, or `undefined` if it was not sent. @throws a problem if it is out of range. */
  read(request: RouteRequest): number | undefined;
}

/** Declares a query parameter that is a whole number from 1 to `maximum`. */
export function integerParameter(
  name: string,
  maximum: number,
  description: string,
): IntegerParameter {
  return {
    name,
    in: "query",
    description,
    schema: { type: "integer", minimum: 1, maximum },
    read(request) {
      const text = request.text(this);
      if (text === undefined) return undefined;
      if (/^[1-9]\d*$/.test(text) && Number(text) <= maximum) return Number(text);
      throw invalidRequest({
        in: "query",
        path: [name],
        message: `expected an integer from 1 to ${maximum}`,
      });
    },
  };
}

/** A response with a value as its body. */
export function jsonReply(
  status: number,
  value: unknown,
  headers: HttpReply["headers"] = {},
): HttpReply {
  return {
    status,
    headers: { "content-type": "application/json", ...headers },
    body: formatJson(value),
  };
}

/** Opens a collection at its first use, so that a gateway can start before the data nodes. A failure is not remembered. */
export function openLazily<Handle>(
  node: GatewayNode,
  definition: CollectionDefinition<Handle>,
): (signal: AbortSignal) => Promise<Handle> {
  let handle: Handle | undefined;
  return async (signal) => {
    handle ??= await node.open(definition, { signal });
    return handle;
  };
}
