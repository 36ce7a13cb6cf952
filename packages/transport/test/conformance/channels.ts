import type { Random } from "@mosaik/primitives";
import { concatBytes, equalBytes, randomInteger } from "@mosaik/primitives/internal";
import { expect } from "vitest";
import type { Channel } from "../../src/transport.ts";
import type { DeclareTest } from "./fixture.ts";
import { echo, type Fixture, itemOf, never } from "./fixture.ts";

/** Tests of opening channels. */
export function channelTests(fact: DeclareTest): void {
  fact(
    "both ends of a channel know what it is for and which connection it is on",
    async (fixture) => {
      const { b, outbound, inbound } = await fixture.pair();
      const { near, far } = await fixture.open(outbound, b);
      expect([near.protocol, far.protocol]).toEqual([echo, echo]);
      expect(itemOf(b.opened, 0).connection).toBe(inbound);
    },
  );

  fact("the one who was dialled may open channels too", async (fixture) => {
    const { a, outbound, inbound } = await fixture.pair();
    const { near, nearTap, far } = await fixture.openTapped(inbound, a);
    expect(itemOf(a.opened, 0).connection).toBe(outbound);
    far.write(Uint8Array.of(1, 2, 3));
    await fixture.until(() => nearTap.count === 3, "the bytes arrive");
    expect(near.protocol).toBe(echo);
  });

  fact("a protocol that is not served is refused", async (fixture) => {
    const { b, outbound } = await fixture.pair();
    await expect(outbound.open("/conformance/other/1", never)).rejects.toMatchObject({
      code: "UNSUPPORTED",
      detail: "protocol",
      data: { protocol: "/conformance/other/1" },
    });
    expect(b.opened).toEqual([]);
    await fixture.open(outbound, b);
  });

  fact("a protocol is served until that is disposed of", async (fixture) => {
    const { b, outbound } = await fixture.pair();
    const other = "/conformance/other/1";
    const serving = b.transport.serve(other);
    expect((await outbound.open(other, never)).protocol).toBe(other);
    serving[Symbol.dispose]();
    await expect(outbound.open(other, never)).rejects.toMatchObject({
      code: "UNSUPPORTED",
      detail: "protocol",
    });
  });

  fact("an open with an aborted signal rejects with its reason", async (fixture) => {
    const { outbound } = await fixture.pair();
    const reason = new Error("not wanted");
    const signal = AbortSignal.abort(reason);
    await expect(outbound.open(echo, { signal })).rejects.toBe(reason);
  });

  fact("an open that is aborted on the way rejects and leaves no channel", async (fixture) => {
    const { b, outbound } = await fixture.pair();
    const controller = new AbortController();
    const reason = new Error("changed my mind");
    const rejected = expect(outbound.open(echo, { signal: controller.signal })).rejects.toBe(
      reason,
    );
    controller.abort(reason);
    await rejected;
    await fixture.pause(50);
    const taps = b.opened.map(({ channel }) => fixture.listener(channel));
    await fixture.until(
      () => taps.every((listener) => listener.ends === 1),
      "whatever was opened has ended",
    );
    await fixture.open(outbound, b);
  });

  fact("aborting the signal after the open leaves the channel alone", async (fixture) => {
    const { b, outbound } = await fixture.pair();
    const controller = new AbortController();
    const near = await outbound.open(echo, { signal: controller.signal });
    controller.abort();
    near.write(Uint8Array.of(7));
    await fixture.until(() => b.opened.length === 1, "the other end has the channel");
    const listener = fixture.listener(itemOf(b.opened, 0).channel);
    await fixture.until(() => listener.count === 1, "the byte arrives");
  });

  fact("two hundred channels at once on one connection do not mix", async (fixture) => {
    const { b, outbound } = await fixture.pair();
    const channels = await Promise.all(
      Array.from({ length: 200 }, () => outbound.open(echo, never)),
    );
    await fixture.until(() => b.opened.length === 200, "all are open at the other end");
    for (const { channel } of b.opened) {
      channel.listen({
        received: (bytes) => void channel.write(bytes),
        drained: () => {},
        ended: () => {},
      });
    }
    const taps = channels.map((channel) => fixture.listener(channel));
    channels.forEach((channel, index) => void channel.write(Uint8Array.of(index, 255 - index)));
    await fixture.until(
      () => taps.every((listener) => listener.count === 2),
      "all have their answer",
    );
    taps.forEach(
      (listener, index) => void expect([...listener.bytes]).toEqual([index, 255 - index]),
    );
  });
}

/** Tests of sending bytes, and of flow control. */
export function flowTests(fact: DeclareTest): void {
  fact("a MiB each way in chunks of any size arrives whole and in order", async (fixture) => {
    const { b, outbound } = await fixture.pair();
    const { near, far, nearTap, farTap } = await fixture.openTapped(outbound, b);
    const [there, back] = [chunksOf(fixture, 2 ** 20), chunksOf(fixture, 2 ** 20)];
    for (let index = 0; index < Math.max(there.length, back.length); index++) {
      writeCopy(near, there[index]);
      writeCopy(far, back[index]);
      if (near.full || far.full)
        await fixture.until(() => !near.full && !far.full, "there is room");
    }
    await fixture.until(() => farTap.count >= 2 ** 20 && nearTap.count >= 2 ** 20, "all arrived");
    expect(equalBytes(farTap.bytes, concatBytes(...there))).toBe(true);
    expect(equalBytes(nearTap.bytes, concatBytes(...back))).toBe(true);
  });

  fact("what arrives before anybody listens is kept", async (fixture) => {
    const { b, outbound } = await fixture.pair();
    const { near, far } = await fixture.open(outbound, b);
    near.write(Uint8Array.of(1, 2));
    await fixture.pause(50);
    near.write(Uint8Array.of(3));
    await fixture.pause(50);
    const listener = fixture.listener(far);
    near.write(Uint8Array.of(4));
    await fixture.until(() => listener.count === 4, "all arrived");
    expect([...listener.bytes]).toEqual([1, 2, 3, 4]);
  });

  fact("writing without pause fills the buffers, which then drain", async (fixture) => {
    const { b, outbound } = await fixture.pair();
    const { near, nearTap, farTap } = await fixture.openTapped(outbound, b);
    const sent = writeUntilFull(near);
    expect(near.full).toBe(true);
    await fixture.until(() => nearTap.drains === 1, "there is room again");
    expect(near.full).toBe(false);
    await fixture.until(() => farTap.count === sent, "all arrived");
  });

  fact("a channel without a listener receives a bounded amount, and keeps it", async (fixture) => {
    const { b, outbound } = await fixture.pair();
    const { near, far } = await fixture.open(outbound, b);
    fixture.listener(near);
    const sent = await writeUntilStuck(fixture, near);
    const listener = fixture.listener(far);
    await fixture.until(
      () => listener.count === sent && !near.full,
      "all arrived, and there is room",
    );
  });

  fact("a channel that is full does not keep another from flowing", async (fixture) => {
    const { b, outbound } = await fixture.pair();
    const stuck = await fixture.open(outbound, b);
    fixture.listener(stuck.near);
    await writeUntilStuck(fixture, stuck.near);
    const { near, farTap } = await fixture.openTapped(outbound, b);
    near.write(new Uint8Array(1000));
    await fixture.until(() => farTap.count === 1000, "the other channel's bytes arrive");
  });
}

const blockBytes = 64 * 1024;
/** A channel that accepts more bytes than this before it is full counts as unbounded. */
const takenBytesMax = 32 * 2 ** 20;

/** Writes a copy, because the written bytes belong to the channel. */
function writeCopy(channel: Channel, chunk: Uint8Array | undefined): void {
  if (chunk !== undefined) channel.write(chunk.slice());
}

/** Writes blocks until the channel is full; returns how many bytes. */
function writeUntilFull(channel: Channel): number {
  for (let sent = blockBytes; sent <= takenBytesMax; sent += blockBytes) {
    const room = channel.write(new Uint8Array(blockBytes));
    expect(channel.full).toBe(!room);
    if (!room) return sent;
  }
  throw new Error("the channel is never full");
}

/**
 * Writes whenever there is room, until the channel has been full for a while. Returns the number of
 * bytes written.
 */
async function writeUntilStuck(fixture: Fixture, channel: Channel): Promise<number> {
  let sent = 0;
  for (let roomAt = fixture.clock.monotonic(); fixture.clock.monotonic() < roomAt + 400; ) {
    if (!channel.full) {
      sent += writeUntilFull(channel);
      roomAt = fixture.clock.monotonic();
      expect(sent).toBeLessThan(takenBytesMax);
    }
    await fixture.pause(10);
  }
  return sent;
}

/** Random bytes in chunks of 1 byte to 64 KiB. */
function chunksOf(fixture: Fixture, total: number): Uint8Array[] {
  const chunks: Uint8Array[] = [];
  for (let left = total; left > 0; ) {
    const size = Math.min(left, randomSize(fixture.environment.random));
    chunks.push(fixture.environment.random.bytes(size));
    left -= size;
  }
  return chunks;
}

/** Returns a random size. Small sizes are as likely as large sizes. */
function randomSize(random: Random): number {
  return randomInteger(random, 1, 2 ** randomInteger(random, 0, 16));
}
