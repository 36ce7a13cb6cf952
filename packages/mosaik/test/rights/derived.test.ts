import { expect, it } from "vitest";
import { defineStream } from "../../src/index.ts";
import { insiders, Scene } from "./scene.ts";
import { collect } from "./stream-tools.ts";

function inScene(test: (scene: Scene) => Promise<void>): Promise<void> {
  const scene = new Scene();
  return scene.play(() => test(scene));
}

it("a producer waits for the consumer groups that an `allow.work` rule has chosen", () =>
  inScene(async (scene) => {
    const Orders = defineStream<number>("orders", { allow: { work: insiders } });
    const [shop, other] = [await scene.start(), await scene.start()];
    const producer = shop.streams.produce(Orders, { lag: { maxItems: 10 } });
    collect(other.streams.consume(Orders));
    const worker = other.streams.work(Orders, "shipping", () => scene.world.sleep(20));
    await producer.when.subscribed({ atLeast: 2 });
    for (let number = 0; number < 100; number++) await producer.send(number);
    await producer.flush();
    expect(worker.totals).toMatchObject({ completed: 100, gaps: 0 });
  }));
