import { type ErrorCode, isMosaikError } from "mosaik/internal/adapters";
import { fieldErrorsMax, fieldTextLengthMax } from "./config.ts";

/** A complete response that is not an event stream. It is plain data, so that it can be stored for a retry. */
export interface HttpReply {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string | undefined;
}

/** The reason phrases of the statuses that problems have. RFC 9457 wants them as the titles. */
export const statusTitles = {
  400: "Bad Request",
  401: "Unauthorized",
  403: "Forbidden",
  404: "Not Found",
  405: "Method Not Allowed",
  409: "Conflict",
  410: "Gone",
  412: "Precondition Failed",
  413: "Content Too Large",
  415: "Unsupported Media Type",
  422: "Unprocessable Content",
  424: "Failed Dependency",
  429: "Too Many Requests",
  500: "Internal Server Error",
  501: "Not Implemented",
  502: "Bad Gateway",
  503: "Service Unavailable",
  504: "Gateway Timeout",
  507: "Insufficient Storage",
} as const;

/** The codes that only the gateway has. */
type HttpCode =
  | "UNAUTHORIZED"
  | "METHOD_NOT_ALLOWED"
  | "UNSUPPORTED_MEDIA_TYPE"
  | "PRECONDITION_FAILED"
  | "DECLARED_ERROR"
  | "IDEMPOTENCY_KEY_REUSED"
  | "INEXACT_NUMBER"
  | "IN_PROGRESS"
  | "POSITION_LOST"
  | "RESPONSE_NOT_KEPT";

type ProblemCode = ErrorCode | HttpCode;

interface ProblemKind {
  readonly status: keyof typeof statusTitles;
  readonly detail: string;
  /** True if this request had no effect, and the same request may succeed later. */
  readonly retryable?: true;
}

const internal: ProblemKind = { status: 500, detail: "The gateway failed. Its log says why." };
const refused: ProblemKind = {
  status: 502,
  detail: "The gateway and another node do not accept each other. The log of the gateway says why.",
};
const storageFailed: ProblemKind = {
  status: 500,
  detail: "A data node has failed. A write may or may not have been applied.",
};

/**
 * The status of every code, and what a client is told. The messages of errors are not passed on, because they name
 * peers, addresses and files, and quote stored values.
 */
export const problemKinds: Readonly<Record<ProblemCode, ProblemKind>> = {
  INVALID_VALUE: { status: 400, detail: "The request is invalid." },
  UNAUTHORIZED: { status: 401, detail: "Send a valid token as `Authorization: Bearer TOKEN`." },
  NOT_ALLOWED: { status: 403, detail: "The node of the gateway has no grant for this request." },
  NOT_FOUND: { status: 404, detail: "There is no such resource. /openapi.json lists the paths." },
  METHOD_NOT_ALLOWED: { status: 405, detail: "The Allow header lists the methods of this path." },
  REJECTED: { status: 409, detail: "The change was refused, and nothing was written." },
  ALREADY_EXISTS: { status: 409, detail: "The resource exists already." },
  CONFLICT: {
    status: 409,
    detail: "Other writes kept interfering, and nothing was written.",
    retryable: true,
  },
  LEASE_LOST: { status: 409, detail: "Another node has taken over the work." },
  IN_PROGRESS: {
    status: 409,
    detail: "A request with this Idempotency-Key is still running.",
    retryable: true,
  },
  JOB_CANCELLED: { status: 410, detail: "The job was cancelled, so it has no result." },
  RESPONSE_NOT_KEPT: {
    status: 410,
    detail: "The call with this Idempotency-Key has run, but its response was too large to keep.",
  },
  PRECONDITION_FAILED: {
    status: 412,
    detail: "The entry does not match If-Match or If-None-Match, and nothing was written.",
  },
  TOO_LARGE: { status: 413, detail: "The request is too large." },
  UNSUPPORTED_MEDIA_TYPE: {
    status: 415,
    detail: "Send the body as `Content-Type: application/json`.",
  },
  DECLARED_ERROR: { status: 422, detail: "The function answered with an error that it declares." },
  IDEMPOTENCY_KEY_REUSED: {
    status: 422,
    detail:
      "This Idempotency-Key was used for a different request. Use a new key for each request.",
  },
  // This is not a 400, because the request matches its schema. A schema cannot say which numbers
  // JavaScript keeps exactly.
  INEXACT_NUMBER: { status: 422, detail: "A number is too large for JavaScript to keep exactly." },
  JOB_FAILED: {
    status: 424,
    detail: "All attempts of the job have failed. `mosaik queues show QUEUE JOB` shows its errors.",
  },
  STEP_FAILED: { status: 424, detail: "All attempts of a step of the job have failed." },
  OVERLOADED: {
    status: 429,
    detail: "Too many requests are pending, so this one was not accepted.",
    retryable: true,
  },
  UNSUPPORTED: { status: 501, detail: "The node that was asked does not offer this." },
  HANDLER_FAILED: {
    status: 502,
    detail: "The handler has run and failed. The log of its node says why.",
  },
  UNREADABLE_VALUE: {
    status: 502,
    detail:
      "A stored value or an answer does not fit the schema of the gateway. If this was a call, it has run.",
  },
  WRONG_NETWORK: refused,
  VERIFICATION_FAILED: refused,
  INCOMPATIBLE: refused,
  UNAVAILABLE: {
    status: 503,
    detail: "No node could take the request, so it was not carried out.",
    retryable: true,
  },
  NO_QUORUM: {
    status: 503,
    detail: "Most data nodes are unavailable, so nothing was changed.",
    retryable: true,
  },
  CLOSED: {
    status: 503,
    detail: "The gateway is shutting down. Try another one, or try again later.",
    retryable: true,
  },
  TIMEOUT: {
    status: 504,
    detail: "The request was not finished in time, and had no effect.",
    retryable: true,
  },
  UNKNOWN_OUTCOME: {
    status: 504,
    detail: "The request was not confirmed. It may or may not have been carried out.",
  },
  QUOTA_EXCEEDED: {
    status: 507,
    detail: "The key space or the collection is full, and nothing was written.",
  },
  ABORTED: { status: 500, detail: "The request was aborted after some of its items were sent." },
  DATA_LOST: { status: 500, detail: "The data nodes have lost the shared data." },
  EVENTS_MISSED: { status: 410, detail: "The event log no longer has these events." },
  POSITION_LOST: {
    status: 410,
    detail:
      "The event log was dropped or restored from a backup after this position was read. Read it again from the beginning.",
  },
  STORAGE_FAILED: storageFailed,
  HALTED: storageFailed,
  CORRUPT_DATA: internal,
  STORAGE_LOCKED: internal,
  INVALID_CONFIG: internal,
  LISTEN_FAILED: internal,
  USAGE: internal,
  FILE_ERROR: internal,
  UNHEALTHY: internal,
  INTERNAL: internal,
};

/** A place in a request. `path` leads from the body, or from the name of a parameter, to a field. */
export interface RequestLocation {
  readonly in: "body" | "path" | "query" | "header";
  readonly path: readonly PropertyKey[];
}

/** What is wrong at one place of a request. */
export interface FieldError extends RequestLocation {
  readonly message: string;
}

interface ProblemInit {
  readonly detail?: string;
  readonly members?: Readonly<Record<string, unknown>>;
  readonly headers?: Readonly<Record<string, string>>;
}

/** A failure as a client may see it, in the format of RFC 9457. */
export class HttpProblem extends Error {
  readonly code: ProblemCode;
  readonly #init: ProblemInit;

  constructor(code: ProblemCode, init: ProblemInit = {}) {
    super(init.detail ?? problemKinds[code].detail);
    this.code = code;
    this.#init = init;
  }

  reply(): HttpReply & { readonly body: string } {
    const { status, retryable = false } = problemKinds[this.code];
    const body = {
      type: "about:blank",
      title: statusTitles[status],
      status,
      code: this.code,
      detail: this.message,
      retryable,
      ...this.#init.members,
    };
    const headers = {
      "content-type": "application/problem+json",
      ...(retryable && { "retry-after": "1" }),
      ...this.#init.headers,
    };
    return { status, headers, body: JSON.stringify(body) };
  }
}

/** The problem of an invalid request. It names the fields both in `detail` and in `errors`. */
export function invalidRequest(...found: readonly FieldError[]): HttpProblem {
  return fieldProblem("INVALID_VALUE", ...found);
}

/** A problem with any code that names fields, as {@link invalidRequest} does. */
export function fieldProblem(code: ProblemCode, ...found: readonly FieldError[]): HttpProblem {
  const errors = found.slice(0, fieldErrorsMax).map((error) => ({
    in: error.in,
    field: shorten(error.path.map(String).join(".")),
    message: shorten(error.message),
  }));
  const detail = errors.map((error) => `${error.field || error.in}: ${error.message}`).join("; ");
  return new HttpProblem(code, { detail, members: { errors } });
}

function shorten(text: string): string {
  if (text.length <= fieldTextLengthMax) return text;
  return `${text.slice(0, fieldTextLengthMax).toWellFormed()}…`;
}

/** Turns whatever was thrown into what a client may see of it. */
export function problemOf(error: unknown): HttpProblem {
  if (error instanceof HttpProblem) return error;
  // A newer copy of mosaik in the same process may have codes that this table lacks.
  if (!isMosaikError(error) || !Object.hasOwn(problemKinds, error.code))
    return new HttpProblem("INTERNAL");
  switch (error.code) {
    // These messages are safe to pass on, because they mention only what the client has sent.
    case "INVALID_VALUE":
    case "TOO_LARGE":
      return new HttpProblem(error.code, { detail: error.message });
    case "REJECTED":
      return new HttpProblem(error.code, { members: { reason: error.data["reason"] } });
    case "TIMEOUT":
      return new HttpProblem(error.retryable ? "TIMEOUT" : "UNKNOWN_OUTCOME");
    default:
      return new HttpProblem(error.code);
  }
}
