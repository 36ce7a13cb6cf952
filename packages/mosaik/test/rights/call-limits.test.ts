import { expect, it } from "vitest";
import { defineFunction } from "../../src/index.ts";
import { Scene } from "./scene.ts";

it("a caller at its limit is refused, while others are served and its own slots come free", async () => {
  const scene = new Scene();
  await scene.play(async () => {
    const Wait = defineFunction<number, number>("wait");
    const bank = await scene.start();
    const served = bank.functions.serve(Wait, (ms) => scene.world.sleep(ms).then(() => ms), {
      maxConcurrent: 4,
      maxConcurrentPerPeer: 3,
    });
    const [greedy, modest] = [await scene.start(), await scene.start()];
    const calls = Promise.allSettled([1, 2, 3, 4].map(() => greedy.functions.call(Wait, 5_000)));
    await scene.world.sleep(1_000);
    expect(served.running).toBe(3);
    expect(await modest.functions.call(Wait, 1)).toBe(1);
    expect((await calls).filter(({ status }) => status === "rejected")).toHaveLength(1);
    expect(await greedy.functions.call(Wait, 1)).toBe(1);
  });
});
