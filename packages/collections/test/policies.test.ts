import type { TicketHolder } from "@mosaik/discovery";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { defineMap } from "../src/index.ts";
import { inCluster, type Node, testKey } from "./cluster.ts";

const has =
  (right: string) =>
  ({ tickets }: TicketHolder): boolean =>
    tickets.includes(right);
const shared = {
  durability: "memory",
  key: z.string(),
  schema: z.number(),
} as const;
const Prices = defineMap("prices", {
  ...shared,
  allow: { read: has("read"), write: has("write") },
});
/** The same collection without its rules, as a node has it that does not keep to them. */
const Unchecked = defineMap("prices", shared);

describe("a collection whose definition says who may read and write", () => {
  it("lets nodes do what their tickets permit", () =>
    inCluster(async (cluster) => {
      const withRights = async (...rights: readonly string[]): Promise<Node> => {
        const node = await cluster.node();
        for (const right of rights) node.discovery.addTicket(right);
        return node;
      };
      const [one, other] = [await withRights("read", "write"), await withRights("read", "write")];
      const writers = [
        await cluster.writer(Prices, {}, one),
        await cluster.writer(Prices, {}, other),
      ];
      await cluster.online(...writers);
      await cluster.within(5_000, writers[0]?.set("nail", 3) ?? Promise.reject());

      const observer = await withRights("read");
      const reader = await cluster.reader(Prices, {}, observer);
      await cluster.online(reader);
      expect(reader.get("nail")).toBe(3);
      const refused = { code: "NOT_ALLOWED", retryable: false };
      const writing = cluster.writer(Prices, {}, await withRights("read"));
      await expect(cluster.within(5_000, writing)).rejects.toMatchObject(refused);
      const reading = cluster.reader(Prices, {}, await withRights());
      await expect(cluster.within(5_000, reading)).rejects.toMatchObject(refused);
    }));

  it("refuses nodes that do not keep to the rules themselves", () =>
    inCluster(async (cluster) => {
      const node = await cluster.node();
      for (const right of ["read", "write"]) node.discovery.addTicket(right);
      const writer = await cluster.writer(Prices, {}, node);
      await cluster.online(writer);

      const reader = await cluster.node();
      reader.discovery.addTicket("read");
      const silent = await cluster.reader(Unchecked, {}, await cluster.node());
      const observing = { key: testKey(), preference: "observer" } as const;
      const cheating = await reader.collections.writer(Unchecked, observing);
      await cluster.online(cheating);
      cheating.set("nail", 1).catch(() => {}); // without an answer
      await cluster.sleep(10_000);
      expect(writer.get("nail")).toBeUndefined();
      expect(silent.status.value.online).toBe(false);
    }));
});
