import { World } from "@mosaik/testing";
import { expect, test } from "vitest";
import { readPage } from "../../engine/common-operations.ts";
import { call } from "../../engine/operation.ts";
import { Detour } from "../detour.ts";
import type { RoutedWrite } from "../requests.ts";
import type { WriteSession } from "../write-session.ts";

function writeTo(...names: string[]): RoutedWrite {
  return {
    calls: names.map((name) => call({ name, kind: "map", codec: "" }, readPage, { start: "" })),
    bytes: new Uint8Array(),
    signal: undefined,
    series: undefined,
    isHeld: undefined,
    answered: () => {},
    failed: () => {},
  };
}

test("a write is not sent on while a later write to its collection has to wait", async () => {
  const world = new World({ seed: 1 });
  const submitted: RoutedWrite[] = [];
  const detour = new Detour({
    clock: world.clock(),
    session: { isDraining: false, divertWaiting: () => {} } as unknown as WriteSession, // an idle session
    whereabouts: async ({ name }) =>
      name === "frozen" ? { kind: "moving", space: "default" } : { kind: "here" },
    relocate: () => {},
    submit: (write) => submitted.push(write),
  });
  const unrelated = writeTo("other");
  // The session would pass the second write back, behind the third.
  for (const write of [unrelated, writeTo("log"), writeTo("log", "frozen")]) detour.add(write);
  await world.run(1_000);
  expect(submitted).toEqual([unrelated]);
});
