import fc from "fast-check";
import { expect, it } from "vitest";
import { grant } from "./grant-tag.ts";
import { type Grant, GrantSet } from "./grants.ts";

it("builds grants from tokens", () => {
  expect([
    grant`list:data`,
    grant`write:collection:cart.${7}`,
    grant`read:collection:user:${"ann"}:*`,
    grant`work:log:${"orders"}#${"billing"}`,
    grant`subscribe:topic:${"inbox"}/user.${"sso:ann/1"}.*`,
  ]).toEqual([
    "list:data",
    "write:collection:cart.7",
    "read:collection:user:ann:*",
    "work:log:orders#billing",
    "subscribe:topic:inbox/user.sso:ann/1.*",
  ]);
});

it.each(["*", "ann*", "", "a.b", "a:b", "chat/a", "orders#a", "a b"])(
  "refuses %j in the name of a resource",
  (name) => {
    expect(() => grant`read:collection:${name}`).toThrow(/must be one token/);
    expect(() => grant`publish:topic:${name}/room.1`).toThrow(/must be one token/);
  },
);

it("refuses a prefix that would cover longer values", () => {
  expect(() => grant`subscribe:topic:inbox/user.${7}*`).toThrow(/put a dot between/);
  expect(() => grant`subscribe:topic:inbox/user.${7}:*`).toThrow(/put a dot between/);
  expect(() => grant`read:collection:cart-${"ann"}-*`).toThrow(/put a dot between/);
});

it("refuses a value as the action or the kind, a text that is no grant, and a plain call", () => {
  expect(() => grant`${"manage"}:queue:emails`).toThrow(/the action or the kind/);
  expect(() => grant`keep:${"data"}`).toThrow(/the action or the kind/);
  expect(() => grant`read:map:${"prices"}`).toThrow(/is not a grant/);
  expect(() => grant("read:collection:*" as never)).toThrow(/grant is a template tag/);
});

it.each<(name: string) => [held: Grant, needed: Grant]>([
  (name) => [grant`read:collection:cart.${name}`, `read:collection:cart.${name}`],
  (name) => [grant`read:collection:user:${name}:*`, `read:collection:user:${name}:a:a`],
  (name) => [grant`publish:topic:${name}`, `publish:topic:${name}/a`],
  (name) => [grant`publish:topic:inbox/${name}.*`, `publish:topic:inbox/${name}.a.a`],
])("the grant of one user never covers what belongs to another (%#)", (grantsOf) => {
  const unit = fc.constantFrom("a", "a", "a", "b", ".", ":", "/", "#", "*", ">");
  const names = fc.string({ unit, minLength: 1, maxLength: 3 });
  const accepted = (name: string) => {
    try {
      return grantsOf(name);
    } catch (error) {
      expect(error).toBeInstanceOf(RangeError);
      return undefined;
    }
  };
  fc.assert(
    fc.property(names, names, (holder, owner) => {
      const [held] = accepted(holder) ?? [];
      const [, needed] = accepted(owner) ?? [];
      if (held === undefined || needed === undefined) return;
      expect(new GrantSet([held]).has(needed)).toBe(holder === owner);
    }),
    { numRuns: 500 },
  );
});
