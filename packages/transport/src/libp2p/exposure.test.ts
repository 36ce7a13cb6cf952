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
