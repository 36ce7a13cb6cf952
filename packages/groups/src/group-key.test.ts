import { inspect } from "node:util";
import { describe, expect, it } from "vitest";
import { groupTimings, lanTimings } from "./config.ts";
import {
  createGroupKey,
  formatGroupKey,
  GroupKey,
  groupIdentity,
  parseGroupKey,
  renewGroupKey,
  stretchGroupKey,
} from "./group-key.ts";

describe("a group key", () => {
  it("is random, and can be parsed from its text", () => {
    const [one, two] = [createGroupKey(), createGroupKey()];
    expect(formatGroupKey(one)).not.toBe(formatGroupKey(two));
    expect(formatGroupKey(parseGroupKey(` ${formatGroupKey(one)}\n`))).toBe(formatGroupKey(one));
  });

  it("is not shown by logs, JSON or console output", () => {
    const key = GroupKey.of(new Uint8Array(16).fill(0xab));
    const shown = [String(key), JSON.stringify({ key }), inspect(key, { showHidden: true })];
    for (const text of shown) expect(text).not.toMatch(/abab|171/);
  });

  it("is refused if its text is invalid, and the error does not contain the text", () => {
    expect(() => GroupKey.of(new Uint8Array(15))).toThrow(RangeError);
    const secret = "ab".repeat(16);
    for (const text of ["", secret, `mosaik-key:${secret.slice(1)}`, `mosaik-key:${secret}x`]) {
      try {
        parseGroupKey(text);
        expect.unreachable();
      } catch (error) {
        expect(error).toMatchObject({ code: "INVALID_CONFIG", detail: "group-key" });
        expect(String(error)).not.toContain("abab");
      }
    }
  });

  it("from a passphrase depends only on passphrase and salt, and short passphrases are refused", () => {
    const key = formatGroupKey(stretchGroupKey("correct horse", "weather"));
    expect(formatGroupKey(stretchGroupKey("correct horse", "weather"))).toBe(key);
    expect(formatGroupKey(stretchGroupKey("correct horse", "traffic"))).not.toBe(key);
    expect(() => stretchGroupKey("short", "weather")).toThrow(RangeError);
  });
});

describe("the identity of a group", () => {
  const agreement = {
    key: GroupKey.of(new Uint8Array(16).fill(1)),
    timings: groupTimings,
    minVoters: 2,
    signature: "machine",
  };
  const base = groupIdentity(agreement);

  it("follows from the key and the machine", () => {
    const others = [
      { ...agreement, key: GroupKey.of(new Uint8Array(16).fill(2)) },
      { ...agreement, signature: "other" },
    ].map(groupIdentity);
    expect(new Set([base, ...others].map(({ id }) => id)).size).toBe(3);
    expect(new Set([base, ...others].map(({ announced }) => announced)).size).toBe(3);
  });

  it("does not follow from its settings, but names the one that earlier releases derive from them", () => {
    const others = [
      { ...agreement, minVoters: 3 },
      ...Object.entries(groupTimings).map(([name, value]) => ({
        ...agreement,
        timings: { ...groupTimings, [name]: value + 1 },
      })),
    ].map(groupIdentity);
    expect(base.earlier).toBeUndefined();
    for (const { earlier: _, ...other } of others) expect(other).toEqual(base);
    const earlier = others.map((other) => other.earlier?.id);
    expect(new Set([base.id, ...earlier]).size).toBe(others.length + 1);
  });

  it("is the one that groups on disk have", () => {
    expect(base.id).toBe("988b1f5664e68dd1a73e4bbd1c800067346be84f22e347ab51a5397c6ba73a96");
    const { earlier } = groupIdentity({ ...agreement, timings: lanTimings });
    expect(earlier?.id).toBe("a9052bc410f9a112fcb23bfbd9159c20a3cba46243c8434f5bc3c9d356ef2ec4");
  });

  it("stays the same when the key is renewed, though each key proves something else", () => {
    const renewed = renewGroupKey(renewGroupKey(agreement.key));
    const next = groupIdentity({ ...agreement, key: parseGroupKey(formatGroupKey(renewed)) });
    expect({ ...next, bondKeys: base.bondKeys }).toEqual(base);
    expect(next.bondKeys).not.toEqual(base.bondKeys);
    const both = groupIdentity({ ...agreement, key: [renewed, agreement.key] });
    expect(both.bondKeys).toEqual([...next.bondKeys, ...base.bondKeys]);
    const unrelated = { ...agreement, key: [createGroupKey(), agreement.key] };
    expect(() => groupIdentity(unrelated)).toThrow("keys of different groups");
  });

  it("is announced in the catalog under another id", () => {
    expect(base.announced).not.toBe(base.id);
    expect(groupIdentity(agreement)).toEqual(base);
  });
});
