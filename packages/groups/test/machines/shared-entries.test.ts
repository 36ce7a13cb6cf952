import { expect, it } from "vitest";
import { commandsMax } from "../../src/config.ts";
import { defineMachine, Rejection } from "../../src/index.ts";
import { withHosts } from "./hosts.ts";

const Echo = defineMachine("echo", {
  initial: () => ({}),
  apply: {
    where: (_state, _padding: string, { position }) => position,
    echo: (_, value: number) => {
      if (value < 0) throw new Rejection("negative");
      return value;
    },
  },
});

/** How many calls have shared each entry. */
async function sharesOf(calls: readonly Promise<number>[]): Promise<number[]> {
  const entries = Map.groupBy(await Promise.all(calls), (position) => position);
  return [...entries.values()].map(({ length }) => length);
}

it("consecutive commands of one turn share an entry if they have the same signal, up to its limits", () =>
  withHosts(async ({ host }) => {
    const member = await host.start(Echo);
    await member.when.online();
    const [one, other] = [
      { signal: new AbortController().signal },
      { signal: new AbortController().signal },
    ];
    const calls = [{}, {}, one, one, one, other, {}].map((options) =>
      member.execute("where", "", options),
    );
    expect(await sharesOf(calls)).toEqual([2, 3, 1, 1]);
    const send = (length: number, padding: string) =>
      sharesOf(Array.from({ length }, () => member.execute("where", padding)));
    expect(await send(20, "")).toEqual([16, 4]);
    expect(await send(3, "x".repeat(6_000))).toEqual([2, 1]);
  }));

it("each call in a shared entry gets its own result or rejection", () =>
  withHosts(async ({ host }) => {
    const member = await host.start(Echo);
    const calls = [
      member.execute("echo", 1),
      member.execute("echo", -1).catch((error) => error.code),
      member.executeMany([
        ["echo", 2],
        ["echo", 3],
      ]),
      member.execute("echo", 4),
    ];
    expect(await Promise.all(calls)).toEqual([1, "REJECTED", [2, 3], 4]);
  }));

it("the limit on pending commands counts calls, also once they share entries", () =>
  withHosts(async ({ host }) => {
    const member = await host.start(Echo);
    await member.when.online();
    const disk = Promise.withResolvers<"done">();
    host.onCall = () => disk.promise;
    await Promise.all(Array.from({ length: commandsMax }, () => member.feed("echo", 1)));
    await expect(member.execute("echo", 1)).rejects.toMatchObject({ code: "OVERLOADED" });
    disk.resolve("done");
  }));
