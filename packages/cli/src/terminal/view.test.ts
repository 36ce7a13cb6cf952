import fc from "fast-check";
import { assessNetwork } from "mosaik/internal";
import { describe, expect, it } from "vitest";
import { paint, widthOf } from "../output/text.ts";
import { initialState, press, type TopRows, type TopState, tabs } from "./state.ts";
import { renderTop } from "./view.ts";

const anyText = fc
  .array(fc.oneof(fc.integer({ min: 0, max: 0xff }), fc.integer({ min: 0, max: 0x10ffff })), {
    maxLength: 40,
  })
  .map((points) => String.fromCodePoint(...points));

const rowsOf = (text: string): TopRows => ({
  peers: [
    {
      peer: text,
      name: text,
      tags: [text],
      isInspectable: true,
      connections: 1,
      relayed: 0,
      rttMs: 3,
      sentPerSecond: 1,
      receivedPerSecond: 2,
      uptimeMs: 5_000,
    },
  ],
  streams: [
    {
      name: text,
      stream: text,
      codec: text,
      version: 1,
      producers: 1,
      consumers: 2,
      itemsPerSecond: 30,
      bytesPerSecond: 0,
      dropped: 0,
      waitingItems: 0,
      refusedSends: 0,
    },
  ],
  groups: [
    {
      id: text,
      name: text,
      leader: text,
      leaderName: text,
      present: 3,
      mayLose: 1,
      dependsOnOneHost: false,
      canCommit: true,
      commitsPerSecond: 2,
      term: 2,
      members: 3,
      voters: 3,
      committed: 9,
      lag: 0,
    },
  ],
  health: assessNetwork({
    at: 1,
    nodes: [{ peer: text, tags: [text], offers: {}, access: "silent", failure: text }],
  }),
});

function press1(state: TopState, ...keys: string[]): TopState {
  return keys.reduce((now: TopState, key) => {
    const next = press(now, key);
    if (typeof next === "string") throw new Error("it ended");
    return next;
  }, state);
}

describe("the screen of top", () => {
  it("has the size of the terminal, and text of peers cannot control it", () => {
    fc.assert(
      fc.property(
        anyText,
        anyText,
        fc.constantFrom(...tabs),
        fc.integer({ min: 20, max: 200 }),
        (text, filter, tab, columns) => {
          const choice = { ...initialState, tab, filter: filter.slice(0, 3) };
          const lines = renderTop(text, rowsOf(text), choice, { columns, rows: 20 });
          expect(lines).toHaveLength(20);
          for (const line of lines) {
            const painted = paint(line, columns, true);
            // biome-ignore lint/suspicious/noControlCharactersInRegex: colours are sent as these
            const plain = painted.replaceAll(/\u001b\[\d+m/g, "");
            expect(plain).not.toMatch(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u);
            expect(widthOf(plain)).toBeLessThanOrEqual(columns);
          }
        },
      ),
    );
  });

  it("counts nodes and groups as its verdict does", () => {
    const nodes = ["a", "b"].map(
      (peer) => ({ peer, tags: [], offers: {}, access: "open" }) as const,
    );
    const rows = rowsOf("ledger");
    const groups = rows.groups.flatMap((one) => [one, { ...one, name: "mosaik/keyspace" }]);
    const health = { ...assessNetwork({ at: 1, nodes }), groups };
    const screen = renderTop("n", { ...rows, health }, initialState, { columns: 100, rows: 20 })
      .map((line) => paint(line, 100, false))
      .join("\n");
    expect(screen.match(/\d+ nodes?/g)).toEqual(["2 nodes", "2 nodes"]);
    expect(screen).toMatch(/^GROUP .*\nledger .*\n *\nSHARED DATA .*\nmosaik\/keyspace /m);
  });

  it("keeps long names different and numbers whole in 80 columns", () => {
    const rows = rowsOf("a");
    const streams = rows.streams.flatMap((row) =>
      ["1", "2"].map((end) => ({ ...row, name: end.padStart(63, "x"), dropped: 123_456_789_012 })),
    );
    const lines = renderTop("n", { ...rows, streams }, press1(initialState, "2"), {
      columns: 80,
      rows: 24,
    })
      .map((line) => paint(line, 80, false))
      .filter((line) => line.includes(" 123456789012 "));
    expect(lines.map((line) => line.split(" ")[0]?.at(-1))).toEqual(["1", "2"]);
  });

  it("shows no green while a node is in doubt", () => {
    const stylesOf = (access: "open" | "silent"): unknown[] => {
      // Only a verdict that follows another one has grace periods.
      const before = assessNetwork({ at: 0, nodes: [] });
      const nodes = [{ peer: "a", tags: [], offers: {}, access }];
      const rows = { ...rowsOf("ledger"), health: assessNetwork({ at: 1, nodes }, before) };
      const lines = renderTop("n", rows, press1(initialState, "3"), { columns: 80, rows: 24 });
      return lines.flat().map(({ style }) => style);
    };
    expect(stylesOf("open")).toContain("green");
    expect(stylesOf("silent")).not.toContain("green");
  });

  it("shows an added page as the last tab", () => {
    const page = {
      name: "processes",
      keys: "k kill",
      lines: () => [[{ text: "seed" }]],
      press: () => false,
    };
    const state = press1({ ...initialState, hasPage: true }, "4");
    const lines = renderTop("n", rowsOf("a"), state, { columns: 80, rows: 6 }, page);
    expect(lines.slice(1).map((line) => paint(line, 80, false).trim())).toEqual([
      "0 overview  1 peers  2 streams  3 groups  4 processes",
      "",
      "seed",
      "",
      "k kill",
    ]);
    expect(press1(state, "\t").tab).toBe("overview");
    expect(press1(initialState, "4").tab).toBe("overview");
  });

  it("sorts, filters and scrolls", () => {
    const [row] = rowsOf("a").peers;
    if (row === undefined) throw new Error("no row");
    const peers = ["b1", "a2", "c3"].map((name, at) => ({ ...row, name, connections: at }));
    const first = press1(initialState, "1");
    const shown = (state: TopState, rows = 20): string[] =>
      renderTop("n", { ...rowsOf("a"), peers }, state, { columns: 100, rows })
        .slice(4, -1)
        .map((line) => paint(line, 100, false).slice(0, 2))
        .filter((text) => text.trim() !== "");
    expect(shown(first)).toEqual(["a2", "b1", "c3"]);
    expect(shown(press1(first, "r"))).toEqual(["c3", "b1", "a2"]);
    expect(shown(press1(first, "s", "s"))).toEqual(["b1", "a2", "c3"]);
    expect(shown(press1(first, "/", "c", "3", "\r"))).toEqual(["c3"]);
    expect(shown(press1(first, "/", "c", "\u001b"))).toHaveLength(3);
    expect(shown(press1(first, "j"), 6)).toEqual(["b1"]);
    expect(press(initialState, "q")).toBe("quit");
    expect(press(press1(initialState, "/"), "q")).toMatchObject({ filter: "q" });
  });
});
