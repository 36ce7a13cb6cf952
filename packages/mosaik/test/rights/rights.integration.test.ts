import { readdirSync } from "node:fs";
import { silentLogger } from "@mosaik/primitives";
import type { TransportFactory } from "@mosaik/transport";
import { libp2pTransport } from "@mosaik/transport/libp2p";
import { describe, expect, it } from "vitest";
import { createNode } from "../../src/index.ts";
import { Scene } from "./scene.ts";
import { columns, type Row, tryRow } from "./table.ts";

const areas: { readonly area: string; readonly rows: readonly Row[] }[] = await Promise.all(
  readdirSync(new URL("rows", import.meta.url)).map(async (file) => {
    const area = file.replace(/\.ts$/, "");
    return { area, rows: (await import(`./rows/${area}.ts`)).rows };
  }),
);

describe.each(areas)("$area", ({ rows }) => {
  for (const row of rows) {
    it(`only a peer with the right ${row.way}`, async () => {
      const scene = new Scene();
      const expected = Object.entries(columns).map(([kind, column]) => [
        kind,
        column.expected(row),
      ]);
      expect(await scene.play(() => tryRow(row, scene))).toEqual(Object.fromEntries(expected));
    });
  }
});

it("every protocol that a node serves has a row", async () => {
  const served = new Set<string>();
  const transport: TransportFactory = async (context) => {
    const real = await libp2pTransport({ listen: ["127.0.0.1:0"], mdns: false })(context);
    const serve = real.serve.bind(real);
    real.serve = (id, traits) => {
      served.add(id.replace(/^\/mosaik\/|\/\d+$/g, ""));
      return serve(id, traits);
    };
    return real;
  };
  const options = { network: "rights", data: "memory", founders: 1, log: silentLogger } as const;
  await using _ = await createNode({ ...options, transport });

  const covered = areas.flatMap(({ rows }) => rows.flatMap(({ protocols }) => protocols));
  expect(served).toEqual(new Set(covered));
});
