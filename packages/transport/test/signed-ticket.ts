import type { Identity } from "@mosaik/primitives";
import { encodeUtf8 } from "@mosaik/primitives/internal";
import { toBase64Url } from "../src/base64url.ts";

/** Signs a JWT with any claims. Unlike `issueTicket()` it is synchronous, so it works under virtual time. */
export function signedTicket(signer: Identity, claims: object, alg = "EdDSA"): string {
  const parts = [{ alg }, claims].map((part) => toBase64Url(encodeUtf8(JSON.stringify(part))));
  const content = parts.join(".");
  return `${content}.${toBase64Url(signer.sign(encodeUtf8(content)))}`;
}
