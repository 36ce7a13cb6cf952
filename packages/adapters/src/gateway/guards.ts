import type { Context, MiddlewareHandler } from "hono";
import { bearerAuth } from "hono/bearer-auth";
import { checkType, concatBytes, encodeUtf8, equalBytes, sha256 } from "mosaik/internal/adapters";
import { tokenLengthMin } from "./config.ts";
import { decodeJson } from "./json-values.ts";
import { HttpProblem, invalidRequest } from "./problem.ts";
import type { Route, RouteRequest } from "./route.ts";

/** The characters of a bearer token, from RFC 6750. */
const tokenText = /^[\w.~+/-]+=*$/;

/** Admits only requests that have one of the tokens, and sets the variable `token`. @throws `TypeError` or `RangeError` if a token is unusable. */
export function requireToken(token: string | readonly string[]): MiddlewareHandler {
  const tokens = [token].flat();
  const isValid = tokens.length > 0 && tokens.every((each) => typeof each === "string");
  checkType("token", "a string, or a list of at least one string", token, isValid);
  if (tokens.some((each) => each.length < tokenLengthMin || !tokenText.test(each))) {
    throw new RangeError(
      `a token must have at least ${tokenLengthMin} characters, and only letters, digits and ._~+/-=: create one with \`openssl rand -hex 32\``,
    );
  }
  const digests = tokens.map((each) => sha256(encodeUtf8(each)));
  const refuse = (challenge: string) => ({
    message: (): never => {
      throw new HttpProblem("UNAUTHORIZED", { headers: { "www-authenticate": challenge } });
    },
  });
  return bearerAuth({
    // Digests all have the same length, and every digest is compared in constant time, so timing
    // reveals nothing about a token.
    verifyToken: (given, context) => {
      context.set("token", given);
      const digest = sha256(encodeUtf8(given));
      return digests.filter((each) => equalBytes(each, digest)).length > 0;
    },
    noAuthenticationHeader: refuse("Bearer"),
    invalidAuthenticationHeader: refuse("Bearer"),
    invalidToken: refuse('Bearer error="invalid_token"'),
  });
}

/**
 * Reads and parses a body. Returns `undefined` if it is empty. It counts the bytes as they arrive, which Hono's
 * `bodyLimit` does only without Content-Length. That header is too small if the server has decompressed the body.
 */
export async function readBody(context: Context, bytesMax: number): Promise<unknown> {
  const tooLarge = () =>
    new HttpProblem("TOO_LARGE", { detail: `The body may have at most ${bytesMax} bytes.` });
  if (Number(context.req.header("content-length")) > bytesMax) throw tooLarge();
  // A single buffer that doubles needs less memory than a list of chunks, because a client can make
  // each chunk one byte long.
  let buffer: Uint8Array = new Uint8Array(0);
  let length = 0;
  // Cancelling the body would close the connection, and the client would not get its answer.
  for await (const chunk of context.req.raw.body?.values({ preventCancel: true }) ?? []) {
    const end = length + chunk.byteLength;
    if (end > bytesMax) throw tooLarge();
    if (end > buffer.byteLength)
      buffer = concatBytes(buffer, new Uint8Array(Math.min(end, bytesMax - buffer.byteLength)));
    buffer.set(chunk, length);
    length = end;
  }
  const bytes = buffer.subarray(0, length);
  if (bytes.byteLength === 0) return undefined;
  if (!/^application\/json\s*(;|$)/i.test(context.req.header("content-type") ?? "")) {
    throw new HttpProblem("UNSUPPORTED_MEDIA_TYPE");
  }
  return decodeJson(bytes, { in: "body", path: [] });
}

/**
 * Checks the URL of a request, and gives access to its parameters. A misspelled `ttlMs` must not be
 * silently ignored.
 */
export function readParameters(
  { req }: Context,
  route: Route,
): Pick<RouteRequest, "target" | "text"> {
  const { pathname, searchParams } = new URL(req.url);
  try {
    decodeURIComponent(pathname);
  } catch {
    // Hono would leave an invalid escape as it is, so "%FF" and "%25FF" would name the same key.
    const path = route.parameters.filter((each) => each.in === "path").map((each) => each.name);
    throw invalidRequest({ in: "path", path, message: "expected percent-encoded UTF-8" });
  }
  const known = route.parameters.filter((each) => each.in === "query").map((each) => each.name);
  for (const name of searchParams.keys()) {
    const place = { in: "query", path: [name] } as const;
    if (!known.includes(name)) {
      throw invalidRequest({
        ...place,
        message: `unknown parameter: expected ${known.join(", ") || "none"}`,
      });
    }
    if (searchParams.getAll(name).length > 1)
      throw invalidRequest({ ...place, message: "expected only one value" });
  }
  return {
    target: JSON.stringify([route.verb, req.param()]),
    text: ({ in: place, name }) => {
      if (place === "query") return searchParams.get(name) ?? undefined;
      return place === "path" ? req.param(name) : req.header(name);
    },
  };
}
