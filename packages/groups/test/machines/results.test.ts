import { type Codec, cborCodec, jsonCodec, superjsonCodec } from "@mosaik/primitives";
import { expect, it } from "vitest";
import { defineMachine } from "../../src/index.ts";
import { account, forms } from "./account.ts";
import { read, withHosts } from "./hosts.ts";

const returning = (result: unknown, resultCodec: Codec) =>
  defineMachine("constant", {
    resultCodec,
    initial: () => ({}),
    apply: { get: () => result },
  });

const usual = { owner: "ann", items: 1 };
const reordered = { items: 1, coupon: undefined, owner: "ann" };

it.each([
  ["reordered fields halt no member with superjson", superjsonCodec, reordered, []],
  ["reordered fields halt no member with JSON", jsonCodec, reordered, []],
  ["reordered fields halt no member with CBOR", cborCodec, reordered, []],
  [
    "another codec is compared by its bytes",
    { ...jsonCodec, id: "own/1" },
    reordered,
    ["group.halted"],
  ],
  [
    "another value of a field halts a member",
    superjsonCodec,
    { ...usual, items: 2 },
    ["group.halted"],
  ],
])("%s", (_, codec, other, problems) =>
  withHosts(async (network) => {
    const [member] = await network.startAll((host) => returning(host === 2 ? other : usual, codec));
    await member.execute("get");
    await network.sleep(10_000);
    expect(network.problems).toEqual([[], [], problems]);
  }),
);

it.each(forms)("with `%s`, changed rules are refused for the commands after a snapshot", (form) =>
  withHosts(async (network) => {
    const { host } = network;
    const old = account({ form });
    await (await host.start(old)).execute("withdraw", 10);
    // The restart leaves a snapshot, and the crash leaves a command behind it.
    await (await host.start(old)).execute("withdraw", 10);
    await network.sleep(1_000);
    host.crash();
    await expect(host.start(account({ form, fee: 1 }))).rejects.toMatchObject({
      code: "INCOMPATIBLE",
    });
    expect(await read(await host.start(old))).toBe(80);
  }),
);
