import { silentLogger as log } from "@mosaik/primitives";
import { expect, it } from "vitest";
import { settingsFor } from "./exposure.ts";

it("only a protected or open node turns to relays when a peer cannot dial it", () => {
  const contexts = [
    { isProtected: false },
    { isProtected: true },
    { isProtected: false, isOpen: true },
  ];
  const found = contexts.map((context) => settingsFor({}, { ...context, log }).viaRelays);
  expect(found).toEqual([false, undefined, undefined]);
});

it("a node without a secret may announce a name under localhost, but not listen on it", () => {
  const context = { isProtected: false, log };
  const announcing = (host: string) => settingsFor({ announce: [`ws://${host}:4180`] }, context);
  expect(announcing("app.localhost").announce).toEqual(["/dns/app.localhost/tcp/4180/ws"]);
  for (const host of ["app.localhost.example", "applocalhost"])
    expect(() => announcing(host)).toThrow("this node would announce");
  expect(() => settingsFor({ listen: ["ws://app.localhost:4180"] }, context)).toThrow(
    "app.localhost",
  );
});
