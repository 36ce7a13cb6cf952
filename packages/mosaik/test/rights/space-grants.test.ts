import { isMosaikError } from "@mosaik/primitives";
import {
  cancelMove,
  describeCollection,
  endLeases,
  listCollections,
  moveData,
} from "@mosaik/store/internal";
import type { Grant } from "@mosaik/transport";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { defineMap, defineQueue, type Transaction } from "../../src/index.ts";
import { Scene, type SceneNode } from "./scene.ts";

type Visit = (...grants: Grant[]) => Promise<SceneNode>;

function withSpaces(run: (client: Visit, db: SceneNode) => Promise<void>): Promise<void> {
  const scene = new Scene();
  return scene.play(async () => {
    const db = await scene.start({ data: "memory", founders: 1, space: ["default", "events"] });
    await run((...grants) => scene.visit([{ class: "join", grants }]), db);
  });
}

/** The grant that a request was refused for, or `allowed`. */
function missing(request: PromiseLike<unknown>): PromiseLike<unknown> {
  return request.then(
    () => "allowed",
    (error) => {
      if (!isMosaikError(error, "NOT_ALLOWED", "grant")) throw error;
      return error.data["grant"];
    },
  );
}

describe.each(["default", "events"])("in the space %s", (space) => {
  const Prices = defineMap("prices", { schema: z.number(), space });
  const Emails = defineQueue("emails", { schema: z.string(), space });

  test("a grant allows what it names, and nothing else", { tags: "slow" }, () =>
    withSpaces(async (client, db) => {
      await (await db.open(Prices)).set("nail", 3);
      await db.open(Emails);
      const node = await client("read:collection:prices", "add:queue:emails", "hold:lock:mine");
      const [prices, emails] = [await node.open(Prices), await node.open(Emails)];
      expect(await prices.get("nail")).toBe(3);
      expect(await missing(prices.set("nail", 4))).toBe("write:collection:prices");
      expect(await missing(emails.add("hello"))).toBe("allowed");
      expect(await missing(emails.pause())).toBe("manage:queue:emails");
      expect(await missing(node.lock("mine", { space }))).toBe("allowed");
      expect(await missing(node.lock("theirs", { space }))).toBe("hold:lock:theirs");
    }),
  );

  test("a transaction signals and cancels only with the grant to manage, and within one space", () =>
    withSpaces(async (client, db) => {
      const emails = await db.open(Emails);
      await emails.add("hello", { id: "a" });
      const [producer, manager] = [
        await client("add:queue:emails"),
        await client("manage:queue:emails"),
      ];
      const signal = (tx: Transaction) => tx.open(Emails).signal("a", "opened", true);
      const cancel = (tx: Transaction) => tx.open(Emails).cancel("a");
      const Elsewhere = defineMap("elsewhere", {
        schema: z.number(),
        space: space === "events" ? "default" : "events",
      });
      for (const change of [signal, cancel]) {
        expect(await missing(producer.transaction(change))).toBe("manage:queue:emails");
        const across = db.transaction((tx) =>
          Promise.all([change(tx), tx.open(Elsewhere).set("a", 1)]),
        );
        await expect(across).rejects.toThrow(/must stay within one space/);
      }
      expect([(await emails.get("a"))?.state, await emails.steps("a")]).toEqual(["waiting", []]);
      await manager.transaction((tx) => Promise.all([signal(tx), cancel(tx)]));
      expect(await emails.get("a")).toMatchObject({ state: "cancelled", unreceivedSignals: 1 });
    }));

  test("the tools need the same grants", () =>
    withSpaces(async (client, db) => {
      await db.open(Prices);
      const { data } = await client("read:collection:prices");
      expect(await describeCollection(data, "prices")).toMatchObject({ kind: "map" });
      expect(await missing(describeCollection(data, "emails"))).not.toBe("allowed");
      expect(await missing(listCollections(data, { space }).next())).toBe("list:data");
      expect(await missing(endLeases(data, { kind: "lock", name: "a", space }))).toBe(
        "operate:node",
      );
    }));
});

test(
  "only an operator moves data, and grants hold after the move as before",
  { tags: "slow" },
  () =>
    withSpaces(async (client, db) => {
      const Prices = defineMap("prices", { schema: z.number() });
      await (await db.open(Prices)).set("nail", 3);
      const prices = await (await client("read:collection:prices")).open(Prices);
      const request = { collections: ["prices"], to: "events" };
      const owner = await client(
        "list:data",
        "read:collection:*",
        "write:collection:*",
        "manage:collection:*",
      );
      expect(await missing(moveData(owner.data.client, request))).toBe("operate:node");
      expect(await describeCollection(db.data, "prices")).not.toHaveProperty("space");

      const operator = await client("operate:node");
      let callingOff: PromiseLike<unknown> | undefined;
      const onProgress = (): void => {
        callingOff ??= missing(cancelMove(owner.data.client, "default"));
      };
      await moveData(operator.data.client, request, { onProgress });
      expect(await callingOff).toBe("operate:node");
      expect(await describeCollection(db.data, "prices")).toMatchObject({ space: "events" });
      expect(await prices.get("nail")).toBe(3);
      expect(await missing(prices.set("nail", 4))).toBe("write:collection:prices");
    }),
);
