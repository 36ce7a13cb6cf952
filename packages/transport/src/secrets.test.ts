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

it.each([",", " , ", " ", "\r\n\r\n", ",\n"])("secrets may have %j between them", (between) => {
  const secrets = ["7c1e9a40b35fd8266e04c7f1a9b28d53", "E4B07D9315A8C62F90D13B7E58FA24C6"];
  expect(checkSecrets(` ${secrets.join(between)}\n`)).toEqual(secrets);
});

it("a blank secret is refused", () => {
  expect(() => checkSecrets(" \n")).toThrow(RangeError);
});

it("random secrets of the shortest length are accepted", { tags: "slow" }, () => {
  const random = seededRandom(1);
  for (let count = 0; count < 20_000; count++) checkSecrets(encodeHex(random.bytes(16)));
});
