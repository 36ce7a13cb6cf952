import { seededRandom } from "@mosaik/primitives";
import { encodeHex } from "@mosaik/primitives/internal";
import { expect, it } from "vitest";
import { checkSecrets } from "./secrets.ts";

it.each([
  "0".repeat(32),
  "f".repeat(64),
  `${"0".repeat(31)}1`,
  "deadbeef".repeat(4),
  "DeadBeefdeadbeefDEADBEEFdeadbeef",
  "0123456789abcdef".repeat(2),
  "12345678901234567890123456789012",
  "fedcba98765432100123456789abcdef",
  "00112233445566778899aabbccddeeff",
  "000102030405060708090a0b0c0d0e0f",
])("the placeholder %s is refused as a secret", (secret) => {
  expect(() => checkSecrets(secret)).toThrow(/^secret could be guessed.*mosaik keygen/);
});

it("random secrets of the shortest length are accepted", { tags: "slow" }, () => {
  const random = seededRandom(1);
  for (let count = 0; count < 20_000; count++) checkSecrets(encodeHex(random.bytes(16)));
});
