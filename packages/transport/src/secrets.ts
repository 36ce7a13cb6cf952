import { deriveKey, encodeUtf8 } from "@mosaik/primitives/internal";
import { secretDigitsMin, secretsMax } from "./config.ts";

/**
 * Checks that a secret looks generated, and returns it. It must have at least 32 hexadecimal digits
 * without an obvious pattern. A peer that a node dials gets a value to test guesses against, so a
 * phrase or a placeholder would not stay secret.
 *
 * @throws `RangeError`, whose message does not contain the secret.
 */
export function checkGenerated(name: string, secret: string): string {
  if (looksLikeSecret(secret) && !hasPattern(secret.toLowerCase())) return secret;
  const form = `at least ${secretDigitsMin} random hexadecimal digits`;
  const remedy = "generate it with mosaik keygen --network-secret";
  throw new RangeError(`${name} could be guessed: expected ${form}; ${remedy}`);
}

/** True if a text has the form of a secret or a key. An error must not repeat it, even if it was given as a path. */
export function looksLikeSecret(text: string): boolean {
  return text.length >= secretDigitsMin && /^[0-9a-f]+$/i.test(text);
}

/**
 * True for digits that people type as a placeholder: a repeated block such as `deadbeef…`, or digits or bytes that
 * count, such as `0123…` and `000102…`. Fewer than one in 10^14 random secrets of 32 digits has such a pattern.
 */
function hasPattern(secret: string): boolean {
  for (let period = 1; period <= secret.length / 2; period++) {
    if (secret.startsWith(secret.slice(period))) return true;
  }
  // From one digit to the next, or to the next but one, random digits take most of the 16 possible steps.
  const digits = [...secret].map((digit) => Number.parseInt(digit, 16));
  return [1, 2].some((distance) => {
    const steps = digits.slice(distance).map((digit, at) => (digit - (digits[at] ?? 0)) & 15);
    return new Set(steps).size <= 4;
  });
}

/**
 * Checks the secrets of a network and returns them as a list. They may be given as a list, or as a
 * string with commas or white space between them.
 *
 * @throws `RangeError` if a secret does not look generated, or there are more than 4. The message
 * never contains a secret.
 */
export function checkSecrets(given: string | readonly string[] | undefined): readonly string[] {
  const texts = given === undefined ? [] : [given].flat();
  const secrets = texts.flatMap((text) => text.trim().split(/[\s,]+/));
  if (secrets.length > secretsMax || (given !== undefined && secrets.length === 0)) {
    const number = `expected 1 to ${secretsMax}, the one to prove with first`;
    throw new RangeError(`secret is a list of ${secrets.length} secrets: ${number}`);
  }
  for (const [at, secret] of secrets.entries()) {
    checkGenerated(secrets.length === 1 ? "secret" : `secret number ${at + 1}`, secret);
  }
  return secrets;
}

/** The keys by which nodes prove that they know the secrets of a network, in their order. */
export function networkKeys(secrets: readonly string[]): readonly [Uint8Array, ...Uint8Array[]] {
  const [first = "", ...others] = secrets;
  const keyOf = (secret: string): Uint8Array => deriveKey(encodeUtf8(secret), "mosaik/network/1");
  return [keyOf(first), ...others.map(keyOf)];
}
