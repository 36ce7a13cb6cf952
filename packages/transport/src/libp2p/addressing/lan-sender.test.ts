import { silentLogger } from "@mosaik/primitives";
import { expect, it, vi } from "vitest";
import { LanSender } from "./lan-sender.ts";

it("warns once of an interface on which it cannot send, and keeps trying it", async () => {
  const warn = vi.fn();
  const socket = { setMulticastInterface: vi.fn() };
  const sender = new LanSender(socket, true, { ...silentLogger, warn });
  const error = new Error("send EPERM");
  for (let round = 0; round < 4; round++) {
    await new Promise<void>((resolve) =>
      sender.query((_, done) => {
        done(error);
        resolve();
      }),
    );
  }
  expect(socket.setMulticastInterface.mock.calls).toEqual(Array(4).fill(["127.0.0.1"]));
  expect(warn.mock.calls).toEqual([
    [expect.stringContaining("cannot send"), expect.objectContaining({ error })],
  ]);
});
