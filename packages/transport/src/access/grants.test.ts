import { expect, it } from "vitest";
import { checkGrants, GrantSet } from "./grants.ts";

it.each([
  ["read:collection:prices", "read:collection:prices", true],
  ["read:collection:prices", "read:collection:prices.eu", false],
  ["read:collection:prices", "write:collection:prices", false],
  ["read:collection:prices", "read:queue:prices", false],
  ["write:collection:cart.*", "read:collection:cart.ada", true],
  ["write:collection:cart.*", "write:collection:carts", false],
  ["add:queue:a:b", "add:queue:a:b", true],
  ["add:queue:*", "work:queue:emails", false],
  ["manage:queue:*", "work:queue:emails", true],
  ["keep:data", "hold:lock:x", true],
  ["keep:data", "publish:topic:x", false],
  ["publish:topic:chat", "publish:topic:chat/room.1", true],
  ["publish:topic:chat", "publish:topic:chatter/room.1", false],
  ["publish:topic:chat", "subscribe:topic:chat/room.1", false],
  ["subscribe:topic:chat/room.1", "subscribe:topic:chat/room.10", false],
  ["subscribe:topic:chat/room.*", "subscribe:topic:chat/room.1.*", true],
  ["subscribe:topic:chat/room.*", "subscribe:topic:chat/*", false],
  ["subscribe:topic:chat/room.*", "subscribe:topic:chat/", true],
  ["keep:data", "operate:node", false],
  ["*", "operate:node", true],
  ["operate:node", "list:data", true],
  ["operate:node", "manage:log:orders", true],
  ["operate:node", "work:queue:emails", false],
  ["operate:node", "hold:lock:x", false],
  ["operate:node", "keep:data", false],
  ["operate:node", "subscribe:topic:chat/room.1", false],
  ["read:*", "read:collection:prices", false],
] as const)("%s gives %s: %s", (held, needed, isGiven) => {
  expect(new GrantSet([held]).has(needed)).toBe(isGiven);
});

it.each([
  "",
  "read:*",
  "read:collection:",
  "read:map:x",
  "work:collection:x",
  "add:queue:*x",
  "constructor",
])("%j is refused as a grant", (text) => {
  expect(() => checkGrants("grants", [text])).toThrow(RangeError);
});
