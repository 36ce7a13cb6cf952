import { MosaikError, type Schema, superjsonCodec } from "@mosaik/primitives";
import { decodeInput, encodeUtf8, validate } from "@mosaik/primitives/internal";
import { inspectorLimits } from "./config.ts";

/**
 * Refuses a POST that a page of another origin may have sent with the user's cookies (CSRF).
 *
 * @throws `NOT_ALLOWED`.
 */
export function checkSameOrigin({ headers, url }: Request): void {
  // A form cannot send this type, and a script of another origin needs the server's consent (CORS) for it.
  const isJson = /^application\/json\s*(;|$)/i.test(headers.get("content-type") ?? "");
  // The application may give that consent to everyone, so what the browser says about the sender is checked too.
  const site = headers.get("sec-fetch-site");
  const origin = headers.get("origin");
  const forwarded = headers.get("x-forwarded-host")?.split(",")[0]?.trim();
  const hosts = [headers.get("host") ?? new URL(url).host, forwarded];
  // Browsers send Sec-Fetch-Site only to HTTPS and to localhost. A request with neither header is not from a browser.
  const isOwn =
    site === null
      ? origin === null || hosts.includes(URL.parse(origin)?.host ?? "null")
      : site === "same-origin";
  if (isJson && isOwn) return;
  throw new MosaikError(
    "NOT_ALLOWED",
    "the request does not come from the inspector's own page. Behind a proxy, pass on the Host header or set X-Forwarded-Host",
  );
}

/**
 * Reads and validates the input of a request.
 *
 * @param parsed - The body, if a body parser of the application has already consumed it.
 * @throws `TOO_LARGE` or `INVALID_VALUE`.
 */
export async function readCallInput<Input>(
  request: Request,
  parsed: unknown,
  schema: Schema<Input>,
): Promise<Input> {
  // Cancelling the body would close the connection, and the page would not get its answer.
  const chunks =
    parsed === undefined
      ? (request.body?.values({ preventCancel: true }) ?? [])
      : [bytesOf(parsed)];
  const { bodyBytesMax } = inspectorLimits;
  const parts: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of chunks) {
    bytes += chunk.byteLength;
    if (bytes > bodyBytesMax)
      throw new MosaikError("TOO_LARGE", `a request may have at most ${bodyBytesMax} bytes`);
    parts.push(chunk);
  }
  const decoded = superjsonCodec.decode(encodeUtf8(textOf(Buffer.concat(parts))));
  const input = decoded.ok ? validate(schema, decoded.value) : decoded;
  if (input.ok) return input.value;
  throw input.error;
}

function textOf(body: Uint8Array): string {
  try {
    return decodeInput(body, "the body");
  } catch (cause) {
    throw new MosaikError("INVALID_VALUE", "the body is not UTF-8: send it in that encoding", {
      cause,
    });
  }
}

function bytesOf(parsed: unknown): Uint8Array {
  if (parsed instanceof Uint8Array) return parsed;
  return encodeUtf8(typeof parsed === "string" ? parsed : JSON.stringify(parsed));
}
