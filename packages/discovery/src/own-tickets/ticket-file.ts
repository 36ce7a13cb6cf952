import { MosaikError } from "@mosaik/primitives";
import { parseJwtPart } from "./jwt.ts";

/** The lengths of signatures in base64url, for the algorithms of `jwtTickets()`. RSA keys have 2,048 to 8,192 bits. */
const signatureLengths: Readonly<Record<string, readonly number[]>> = {
  EdDSA: [86],
  Ed25519: [86],
  ES256: [86],
  HS256: [43],
  RS256: [342, 512, 683, 1_366],
};

/**
 * The tickets in the text of a file, which has one ticket on each line.
 *
 * @throws `INVALID_CONFIG` if the text ends in the middle of a JWT.
 */
export function parseTicketFile(text: string, path: string): string[] {
  const words = text.split(/\s+/);
  if (isCutShort(words.at(-1) ?? "")) {
    const message = `the file ${path} ends in the middle of a ticket: write it again, with a line break after each ticket`;
    throw new MosaikError("INVALID_CONFIG", message);
  }
  return words.filter((word) => word !== "");
}

/** True if a ticket has all three parts of a JWT. It does not verify the signature. */
export function isWholeJwt(ticket: string): boolean {
  const parts = ticket.split(".");
  return parts.length === 3 && parseJwtPart(parts[0])?.["alg"] !== undefined && !isCutShort(ticket);
}

function isCutShort(ticket: string): boolean {
  // A JWT begins with `{"` and a letter, in base64url.
  if (ticket === "" || !"eyJ".startsWith(ticket.slice(0, 3))) return false;
  const [first, , signature = ""] = ticket.split(".");
  const header = parseJwtPart(first);
  if (header === undefined) return true;
  return signatureLengths[String(header["alg"])]?.includes(signature.length) === false;
}
