import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { secretsMax } from "./config.ts";
import { formatInvite, isInvite, parseInvite } from "./invite.ts";

describe("an invite", () => {
  it("survives being pasted", () => {
    const invite = {
      network: "wetter ☂",
      seeds: ["/ip4/127.0.0.1/tcp/4100"],
      secret: "f04abb2ff302c68ef768c074105b04c4",
    };
    const text = formatInvite(invite);
    expect(text).toMatch(/^mosaik:[A-Za-z0-9_-]+$/);
    expect(isInvite(text)).toBe(true);
    expect(isInvite(` ${text}\n`)).toBe(true);
    expect(parseInvite(` ${text}\n`)).toEqual(invite);
  });

  it("carries the key to look into nodes, where it should", () => {
    const readKey = "68fb0c55b0d37de08a6ccb93ae2fa4ca";
    const invite = { network: "n", seeds: ["localhost:1"], readKey };
    expect(parseInvite(formatInvite(invite))).toEqual(invite);
  });

  it("carries all secrets of a network that changes them", () => {
    const secret = Array.from({ length: secretsMax }, (_, at) => `${at}`.repeat(128)).join("\n");
    const invite = { network: "n", seeds: ["localhost:1"], secret };
    expect(parseInvite(formatInvite(invite))).toEqual(invite);
  });

  it("without a secret carries none", () => {
    const text = formatInvite({ network: "n", seeds: ["localhost:1"] });
    expect(parseInvite(text)).toEqual({ network: "n", seeds: ["localhost:1"] });
  });

  it("that was cut or made up is refused with a code", () => {
    const text = formatInvite({ network: "n", seeds: ["localhost:1"] });
    for (let length = 0; length < text.length; length++) {
      expect(() => parseInvite(text.slice(0, length))).toThrow(
        expect.objectContaining({ code: "INVALID_CONFIG", detail: "invite" }),
      );
    }
    fc.assert(
      fc.property(fc.string(), (garbage) => {
        expect(() => parseInvite(`mosaik:${garbage}`)).toThrow(
          expect.objectContaining({ code: "INVALID_CONFIG", detail: "invite" }),
        );
      }),
    );
  });
});
