import { expect, it, onTestFinished, vi } from "vitest";
import { revocationsMax } from "../../../transport/src/config.ts";
import { FramedLink } from "../../../transport/src/link.ts";
import { defineFunction } from "../../src/index.ts";
import { insiders, Scene } from "./scene.ts";

const Pay = defineFunction<number, number>("pay");

it("a ban outlasts any number of revoked tickets, and a revocation without room fails", {
  tags: "slow",
}, async () => {
  const scene = new Scene();
  await scene.play(async () => {
    const lost = await scene.visit([{ class: "join" }]);
    const ban = scene.revocation({ peer: lost.peer });
    const tickets = Array.from({ length: revocationsMax }, (_, at) =>
      scene.revocation({ ticket: `${at}` }),
    );
    const bank = await scene.start({ revocations: [ban, ...tickets] });
    await expect(bank.revoke(scene.revocation({ ticket: "one more" }))).rejects.toMatchObject({
      code: "QUOTA_EXCEEDED",
    });
    await expect(lost.connect(bank.addresses[0] ?? "")).rejects.toMatchObject({
      code: "NOT_ALLOWED",
    });
  });
});

it("a peer that is no longer admitted cannot keep its links by not reading", async () => {
  const scene = new Scene();
  await scene.play(async () => {
    const bank = await scene.start();
    let runs = 0;
    bank.functions.serve(Pay, () => ++runs);
    const former = await scene.visit([{ class: "join" }]);
    await former.functions.call(Pay, 1);
    scene.network.partitionOneWay([bank.peer], [former.peer]);
    scene.revoke({ ticket: former.raw.tickets[0] ?? "" });
    await scene.world.sleep(500);
    await former.functions.call(Pay, 1, { timeoutMs: 500 }).catch(() => {});
    expect(runs).toBe(1);
  });
});

it("a running call goes on when its caller's ticket is replaced and then revoked", async () => {
  const scene = new Scene();
  await scene.play(async () => {
    const bank = await scene.start();
    bank.functions.serve(Pay, (cents) => scene.world.sleep(3_000).then(() => cents), {
      allow: insiders,
    });
    const shop = await scene.visit([{ class: "insider" }, { class: "join" }]);
    const paying = shop.functions.call(Pay, 7);
    await scene.world.sleep(1_000);
    shop.discovery.addTicket(scene.ticket(shop.peer, { class: "insider" }));
    await scene.world.sleep(100);
    scene.revoke({ ticket: shop.raw.tickets[0] ?? "" });
    expect(await paying).toBe(7);
  });
});

it("a ticket counts whenever it is added, also in the middle of the handshake", {
  tags: "slow",
}, async () => {
  const scene = new Scene();
  await scene.play(async () => {
    const bank = await scene.start();
    bank.functions.serve(Pay, (cents) => cents, { allow: insiders });
    for (let afterMs = 0; afterMs < 16; afterMs += 2) {
      await using shop = await scene.visit([{ class: "join" }]);
      await scene.world.sleep(afterMs);
      shop.discovery.addTicket(scene.ticket(shop.peer, { class: "insider" }));
      expect(await shop.functions.call(Pay, afterMs)).toBe(afterMs);
    }
  });
});

it("a peer that keeps changing its tickets is disconnected", async () => {
  const scene = new Scene();
  await scene.play(async () => {
    const bank = await scene.start();
    const restless = await scene.visit([{ class: "join" }]);
    await restless.discovery.when.discovered();
    const reasons: string[] = [];
    bank.raw.onDisconnect((_, { name }) => reasons.push(name));
    for (let count = 0; count < 100; count++) restless.raw.showTickets([...restless.raw.tickets]);
    await scene.world.sleep(10);
    expect(reasons).toEqual(["overloaded"]);
  });
});

it("revoke() stops waiting for a peer that answers pings but never confirms", async () => {
  const { send } = FramedLink.prototype;
  const withholding = vi.spyOn(FramedLink.prototype, "send");
  onTestFinished(() => withholding.mockRestore());
  withholding.mockImplementation(function (this: typeof FramedLink.prototype, message) {
    return message.kind === "revoked" || send.call(this, message);
  });
  const scene = new Scene();
  await scene.play(async () => {
    const bank = await scene.start();
    const shop = await scene.visit([{ class: "join" }]);
    await shop.connect(bank.addresses[0] ?? "");
    await scene.world.sleep(100); // until the bank has admitted it too
    const revoking = bank.revoke(scene.revocation({ ticket: "lost" }));
    expect(await scene.world.within(10_000, revoking)).toEqual(new Map([[shop.peer, false]]));
    expect(bank.connections.value.has(shop.peer)).toBe(true);
  });
});
