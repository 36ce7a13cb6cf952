import type { PeerId } from "@mosaik/primitives";
import type { DiagnosticsClient } from "@mosaik/transport";
import { expect, it, onTestFinished, vi } from "vitest";
import { inspectorLimits } from "./config.ts";
import { type InspectionNews, Inspections } from "./inspections.ts";

it("records nothing about a peer that left while it waited for its turn to be inspected", async () => {
  vi.useFakeTimers(); // a failed inspection is retried after a pause
  onTestFinished(() => void vi.useRealTimers());
  const slow = Array.from(
    { length: inspectorLimits.openingMax },
    (_, at) => `slow ${at}` as PeerId,
  );
  const [leaving, last] = ["leaving" as PeerId, "last" as PeerId];
  const answer = Promise.withResolvers<never>();
  const lastIsAsked = Promise.withResolvers<void>();
  const facts: InspectionNews[] = [];
  const inspections = new Inspections(
    (peer) => {
      if (peer === last) lastIsAsked.resolve();
      return answer.promise;
    },
    (finding) => facts.push(finding),
  );
  inspections.follow([...slow, leaving, last]);
  inspections.follow([...slow, last]);
  answer.reject(new Error("the node is unreachable"));
  await lastIsAsked.promise;
  await vi.advanceTimersByTimeAsync(0);
  inspections.pause();
  const peers = facts.flatMap((fact) => (fact.kind === "access" ? [fact.peer] : []));
  expect(new Set(peers)).toEqual(new Set([...slow, last]));
});

it("keeps to the limit of open inspections when all peers are found at once", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const silent = { sections: new Map(), read: () => new Promise(() => {}), close() {} };
  const inspect = vi.fn(async () => silent as unknown as DiagnosticsClient);
  const inspections = new Inspections(inspect, () => {});
  const length = 2 * inspectorLimits.openMax;
  inspections.follow(Array.from({ length }, (_, at) => `peer ${at}` as PeerId));
  await vi.advanceTimersByTimeAsync(0);
  inspections.pause();
  expect(inspect).toHaveBeenCalledTimes(inspectorLimits.openMax);
});
