import { defineMap, isMosaikError, type Node, type SharedMap } from "../../../src/index.ts";
import { type Item, itemOf, itemSchema, keyOf } from "./items.ts";
import type { Scene } from "./scene.ts";

const Stones = defineMap("ballast", { schema: itemSchema });
const stoneBytes = 400_000;

/** Data that takes up the room in the space, and gives it back on demand. */
export class Ballast {
  readonly #scene: Scene;
  readonly #map: SharedMap<string, Item>;
  #stones = 0;

  private constructor(scene: Scene, map: SharedMap<string, Item>) {
    this.#scene = scene;
    this.#map = map;
  }

  static async open(scene: Scene, node: Node): Promise<Ballast> {
    return new Ballast(scene, await node.open(Stones));
  }

  /** Adds data until the space refuses it. */
  async fill(): Promise<void> {
    const stone = itemOf("ballast", 0, stoneBytes);
    try {
      for (; ; this.#stones++)
        await this.#scene.insist(() => this.#map.set(keyOf(this.#stones), stone));
    } catch (error) {
      if (!isMosaikError(error, "QUOTA_EXCEEDED")) throw error;
    }
  }

  /** Makes room for at least this many bytes, if there is that much ballast. */
  async release(bytes: number): Promise<void> {
    for (let left = bytes; left > 0 && this.#stones > 0; left -= stoneBytes) {
      const key = keyOf(--this.#stones);
      await this.#scene.insist(() => this.#map.delete(key));
    }
  }
}
