/** @module-tag slow */

import type { Span, Tracer } from "@mosaik/primitives";
import { InMemoryMeter } from "@mosaik/primitives/internal";
import { call, clearEntries } from "@mosaik/store/internal";
import { defineQueue } from "mosaik";
import { beforeEach, expect, it } from "vitest";
import { z } from "zod";
import { type Claims, Scene } from "../../../mosaik/test/rights/scene.ts";
import { createOutbox } from "../../src/postgres/index.ts";
import { receiptMapOf } from "../../src/postgres/receipts.ts";
import { db, resetDatabase } from "./pglite.ts";

type Grants = NonNullable<Claims["grants"]>;

const Mails = defineQueue("mails", { schema: z.string() });
const Bills = defineQueue("bills", { schema: z.string() });

beforeEach(resetDatabase);

it("a relay needs the documented grants and a writer none, and a row beyond them is held and counted", () => {
  const scene = new Scene();
  return scene.play(async () => {
    const dataNode = await scene.start({ data: "memory", founders: 1 });
    const writer = await scene.visit([{ class: "join", grants: [] }]);
    const outbox = createOutbox(writer);
    await db.transaction(async (tx) => {
      await outbox.add(tx, Bills, "refused");
      await outbox.add(tx, Mails, "allowed");
    });
    const meter = new InMemoryMeter();
    const grants = [
      "hold:election:outbox/*",
      "write:collection:outbox.receipts",
      "add:queue:mails",
    ] as const;
    const relay = await scene.visit([{ class: "join", grants }], { telemetry: () => ({ meter }) });
    createOutbox(relay).relay(db);
    await scene.world.sleep(3_000);

    expect((await (await dataNode.open(Mails)).counts()).waiting).toBe(1);
    expect((await db.query("SELECT error FROM mosaik.outbox")).rows).toEqual([
      { error: expect.stringMatching(/^NOT_ALLOWED.*add:queue:bills/) },
    ]);
    expect(relay.status.value.problems.map(({ name }) => name)).toEqual(["outbox.held"]);
    for (const name of ["mosaik_outbox_delivered_total", "mosaik_outbox_held_rows"]) {
      const { numbers } = meter.snapshots.find(({ metric }) => metric.name === name) ?? {};
      expect(numbers?.get("mosaik.outbox"), name).toBe(1);
    }
    await scene.world.sleep(30_000);
    expect(writer.status.value.problems).toEqual([]);
  });
});

it("the grant for the receipts opens nothing else, and no grant on a target opens its receipts", () => {
  const scene = new Scene();
  return scene.play(async () => {
    await scene.start({ data: "memory", founders: 1 });
    async function tryToClear(grants: Grants, name: string, kind = "map"): Promise<unknown> {
      const node = await scene.visit([{ class: "join", grants }]);
      const collection = { ...receiptMapOf(Mails), name, kind };
      return node.data.client.run(call(collection, clearEntries, null)).then(
        () => "allowed",
        ({ code }) => code,
      );
    }
    const relay: Grants = ["write:collection:outbox.receipts", "append:log:orders"];
    expect(await tryToClear(relay, "orders##outbox.receipts")).toBe("allowed");
    expect(await tryToClear(relay, "bills##outbox.receipts")).toBe("NOT_ALLOWED");
    expect(await tryToClear(relay, "orders##other")).toBe("NOT_ALLOWED");
    for (const name of ["orders##more##outbox.receipts", "orders#more##outbox.receipts"])
      expect(await tryToClear(relay, name)).toBe("INVALID_VALUE");
    // As a queue, it would be a consumer group, which can see all events.
    expect(await tryToClear(relay, "orders##outbox.receipts", "queue")).toBe("INVALID_VALUE");
    const owner: Grants = ["manage:log:orders", "manage:collection:orders*"];
    expect(await tryToClear(owner, "orders##outbox.receipts")).toBe("NOT_ALLOWED");
  });
});

it("a job continues the trace of the call that has added it", () => {
  const scene = new Scene();
  const trace = new Uint8Array(25).fill(7);
  const parents: unknown[] = [];
  const spanOf = (context: Uint8Array | undefined): Span => ({
    context,
    traceId: undefined,
    run: (run) => run(),
    set: () => {},
    fail: () => {},
    end: () => {},
  });
  const tracer: Tracer = {
    hasActiveSpan: false,
    start: ({ kind }) => spanOf(kind === "producer" ? trace : undefined),
    resume: (_description, parent) => {
      parents.push(parent);
      return spanOf(undefined);
    },
  };
  return scene.play(async () => {
    const node = await scene.start({ data: "memory", founders: 1, telemetry: () => ({ tracer }) });
    const outbox = createOutbox(node);
    await db.transaction((tx) => outbox.add(tx, Mails, "ann"));
    outbox.relay(db);
    (await node.open(Mails)).work(() => {});
    await scene.world.sleep(3_000);
    expect(parents).toEqual([trace]);
  });
});
