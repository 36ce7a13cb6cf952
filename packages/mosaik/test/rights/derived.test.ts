import type { PeerRule } from "@mosaik/discovery";
import { expect, it } from "vitest";
import { defineStream } from "../../src/index.ts";
import { defineZone } from "../../src/zones/define-zone.ts";
import { insiders, Scene } from "./scene.ts";
import { collect } from "./stream-tools.ts";

/** The tickets of a node that has every grant, but that no rule names. */
const outsider = [{ class: "join", grants: ["*"] }] as const;

function inScene(test: (scene: Scene) => Promise<void>): Promise<void> {
  const scene = new Scene();
  return scene.play(() => test(scene));
}

it("a producer waits for the consumer groups that an `allow.work` rule has chosen", () =>
  inScene(async (scene) => {
    const Orders = defineStream<number>("orders", { allow: { work: insiders } });
    const [shop, other] = [await scene.start(), await scene.start()];
    const producer = shop.streams.produce(Orders, { lag: { itemsMax: 10 } });
    collect(other.streams.consume(Orders));
    const worker = other.streams.work(Orders, () => scene.world.sleep(20), { group: "shipping" });
    await producer.when.subscribed({ atLeast: 2 });
    for (let number = 0; number < 100; number++) await producer.send(number);
    await producer.flush();
    expect(worker.stats).toMatchObject({ done: 100, gaps: 0 });
  }));

it("a member leaves a revoked coordinator of a zone even while the rule is undecided about another peer", () =>
  inScene(async (scene) => {
    await scene.start(); // it is told of the revocation
    const coordinator = await scene.visit([{ class: "insider" }, { class: "join" }]);
    await scene.world.sleep(1_000); // the member that has run for longest is the coordinator
    const [member, undecided] = [await scene.start(), await scene.visit(outsider)];
    const join: PeerRule = (peer, now) =>
      peer.peer === undecided.peer ? new Promise(() => {}) : insiders(peer, now);
    const Lax = defineZone("trading", { join: ({ peer }) => peer !== undecided.peer });
    const revoked = await coordinator.zones.join(Lax);
    const zone = await member.zones.join(defineZone("trading", { join }));
    using _ = undecided.discovery.offer("zone.member", Lax.id);
    await scene.world.sleep(500);
    const bytes = Uint8Array.of(1);
    const decrypt = () => zone.decrypt(revoked.encrypt(bytes, "test"), "test");
    expect(decrypt()).toEqual(bytes);
    scene.revoke({ ticket: coordinator.raw.tickets[0] ?? "" });
    // The coordinator makes a new key when the member leaves, and uses it after waiting five seconds for the member.
    await scene.world.sleep(7_000);
    expect(decrypt).toThrow("does not have the key");
  }));
