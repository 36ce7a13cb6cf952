import { World } from "@mosaik/testing";
import { expect, test } from "vitest";
import type { RoutedWrite } from "../../src/client/requests.ts";
import { WriteRerouter } from "../../src/client/write-rerouter.ts";
import type { WriteSession } from "../../src/client/write-session.ts";
import { readPage } from "../../src/engine/common-operations.ts";
import { call } from "../../src/engine/operation.ts";
import { moveNoticeOf, movingError } from "../../src/engine/spaces/subject-location.ts";

let lastPosition = 0;

function writeTo(...names: string[]): RoutedWrite {
  return {
    calls: names.map((name) =>
      call({ name, kind: "map", codec: "", space: "default" }, readPage, { start: "" }),
    ),
    bytes: new Uint8Array(),
    signal: undefined,
    position: ++lastPosition,
    isSeries: false,
    timeoutMs: 10_000,
    isHeld: undefined,
    answered: () => {},
    failed: () => {},
  };
}

/** A rerouter in which the collection `frozen` is being moved. */
function rerouterIn(world: World) {
  const submitted: RoutedWrite[] = [];
  const relocated: string[] = [];
  const rerouter = new WriteRerouter({
    clock: world.clock(),
    session: {
      isDraining: false,
      divertWaiting() {},
      drain() {},
      async drained() {},
    } as unknown as WriteSession, // an idle session
    locate: async ({ name }) =>
      name === "frozen" ? { kind: "moving", space: "default", progressAt: 1 } : { kind: "here" },
    space: "default",
    claim: async () => "default",
    follow: async (_, space) => space,
    relocate: ({ name }) => relocated.push(name),
    submit: (write) => submitted.push(write),
  });
  return { rerouter, submitted, relocated };
}

test("a write is not sent on while a later write to its collection has to wait", async () => {
  const world = new World({ seed: 1 });
  const { rerouter, submitted } = rerouterIn(world);
  const unrelated = writeTo("other");
  // The session would pass the second write back, behind the third.
  for (const write of [unrelated, writeTo("log"), writeTo("log", "frozen")]) rerouter.add(write);
  await world.run(1_000);
  expect(submitted).toEqual([unrelated]);
});

test("writes are sent on in the order of their calls, however they have come here", async () => {
  const world = new World({ seed: 1 });
  const { rerouter, submitted } = rerouterIn(world);
  const writes = [writeTo("log"), writeTo("log", "map")];
  for (const write of writes.toReversed()) rerouter.add(write);
  await world.run(1_000);
  expect(submitted).toEqual(writes);
});

test("the client does not switch to the new space while a write to that collection still waits", async () => {
  const world = new World({ seed: 1 });
  const { rerouter, submitted, relocated } = rerouterIn(world);
  const notice = moveNoticeOf(movingError({ sort: "collection", name: "log" }, "events"));
  rerouter.add(writeTo("log", "frozen"), notice);
  await world.run(1_000);
  expect({ submitted, relocated }).toEqual({ submitted: [], relocated: [] });
});

test("the parts of a series are sent on in their order, however they have come", async () => {
  const world = new World({ seed: 1 });
  const { rerouter, submitted } = rerouterIn(world);
  const [write, series] = [writeTo("free"), { applied: 0, failedAt: Number.POSITIVE_INFINITY }];
  for (const index of [2, 0, 1]) rerouter.add({ ...write, part: { series, index } });
  await world.runUntil(() => submitted.length === 3);
  expect(submitted.map(({ part }) => part?.index)).toEqual([0, 1, 2]);
});
