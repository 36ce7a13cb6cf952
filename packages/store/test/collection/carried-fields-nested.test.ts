import { expect, test } from "vitest";
import { z } from "zod";
import { defineMap } from "../../src/index.ts";
import { withClients } from "../clients.ts";

const Person = z.object({ name: z.string() });
const Row = z.object({ guide: Person.optional(), guests: z.array(Person) });
type Row = z.infer<typeof Row>;
const Stored = defineMap("tours", { schema: z.unknown() });
const Tours = defineMap("tours", { schema: z.array(Row) });
const ann = { name: "ann", meal: "vegan" };
const bob = { name: "bob", meal: "fish" };

test.each<[string, (row: Row) => Row, field: string]>([
  ["an object in an item", (row) => ({ ...row, guide: { name: "Ann" } }), "[0].guide.meal"],
  [
    "the items of an inner array",
    (row) => ({ ...row, guests: [{ name: "Bob" }] }),
    "[0].guests[0].meal",
  ],
  ["an item around carrying objects", ({ guide, guests }) => ({ guide, guests }), "[0].deck"],
])("rebuilding %s is refused although the item keeps other unknown fields", (_, change, field) =>
  withClients(async (node) => {
    await (await node.open(Stored)).set("a", [{ guide: ann, guests: [bob], deck: 1 }]);
    const tours = await node.open(Tours);

    await expect(tours.update("a", (rows) => rows.map(change))).rejects.toMatchObject({
      code: "REJECTED",
      data: { fields: [field] },
    });
  }),
);

test.each<[string, Row, (row: Row) => Row, Row]>([
  ["empty inner arrays", { guests: [ann] }, (row) => ({ ...row, guests: [] }), { guests: [] }],
  [
    "remove objects from items",
    { guide: ann, guests: [] },
    ({ guests }) => ({ guests }),
    { guests: [] },
  ],
  [
    "give items a field that is stripped",
    { guests: [ann] },
    (row) => ({ ...row, rank: 1 }),
    { guests: [ann] },
  ],
])("an update may %s", (_, before, change, after) =>
  withClients(async (node) => {
    const stored = await node.open(Stored);
    await stored.set("a", [before, before]);

    await (await node.open(Tours)).update("a", (rows) => rows.map(change));

    expect(await stored.get("a")).toEqual([after, after]);
  }),
);

test("an instance of a class carries its unknown fields", () =>
  withClients(async (node) => {
    class Guest {
      name = "";
    }
    const schema = z.array(
      z.union([
        z.instanceof(Guest),
        Person.transform((person) => Object.assign(new Guest(), person)),
      ]),
    );
    const stored = await node.open(Stored);
    await stored.set("a", [ann, bob]);
    const tours = await node.open(defineMap("tours", { schema }));

    await tours.set("b", (await tours.get("a"))?.toReversed() ?? []);

    expect(await stored.get("b")).toEqual([bob, ann]);
  }));
