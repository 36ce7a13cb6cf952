import { World } from "@mosaik/testing";
import { expect, it } from "vitest";
import { workerBackoff } from "../../config.ts";
import { RequestLoop } from "./request-loop.ts";

it("no request is made during another request, during a backoff, or after closing", async () => {
  const world = new World({ seed: 1 });
  const requests: PromiseWithResolvers<void>[] = [];
  const loop: RequestLoop = new RequestLoop(world.clock(), world.random("backoff"), {
    next: () => {
      const request = Promise.withResolvers<void>();
      requests.push(request);
      return request.promise;
    },
    failed: () => {},
    changed: () => loop.schedule(),
  });
  const requestsAfter = async (ms: number): Promise<number> => {
    loop.schedule();
    await world.run(ms);
    return requests.length;
  };
  expect([await requestsAfter(1), await requestsAfter(1)]).toEqual([1, 1]);
  requests[0]?.reject(new Error("no answer"));
  expect([await requestsAfter(1), await requestsAfter(workerBackoff.longestMs)]).toEqual([1, 2]);
  loop.close();
  requests[1]?.resolve();
  expect(await requestsAfter(workerBackoff.longestMs)).toBe(2);
});
