import { decodeUtf8 } from "@mosaik/primitives/internal";
import { fromBase64Url } from "@mosaik/transport/internal";

/** The header or the claims of a JWT. Nothing has verified them. */
type JwtFields = Readonly<Record<string, unknown>>;

/** Decodes one of the parts between the dots of a JWT, or returns `undefined` if it is not JSON. */
export function parseJwtPart(part = ""): JwtFields | undefined {
  try {
    return Object(JSON.parse(decodeUtf8(fromBase64Url(part) ?? new Uint8Array(0))));
  } catch {
    return undefined;
  }
}
