import { expect, test } from "vitest";
import { z } from "zod";
import { defineMap } from "../../src/index.ts";
import { withClients } from "../clients.ts";

const Raw = defineMap("users", { schema: z.unknown() });

test("a default that is changed in place reaches no other key", () =>
  withClients(async (node) => {
    const access = z.object({ roles: z.array(z.string()) }).default({ roles: [] });
    const users = await node.open(defineMap("users", { schema: z.object({ access }) }));
    const raw = await node.open(Raw);
    for (const key of ["ann", "bob"]) await raw.set(key, {});

    (await users.get("ann"))?.access.roles.push("admin");
    await users.update("bob", (user) => {
      user.access.roles.push("guest");
      return user;
    });
    expect(await raw.get("bob")).toEqual({ access: { roles: ["guest"] } });
    expect(await users.get("ann")).toEqual({ access: { roles: [] } });
  }));

test("changing a fallback in place is refused, like any other change of a part of it", () =>
  withClients(async (node) => {
    const tags = z.array(z.enum(["a", "b"])).catch([]);
    const users = await node.open(defineMap("users", { schema: z.object({ tags }) }));
    const raw = await node.open(Raw);
    await raw.set("ann", { tags: ["a", "new"] });

    const updating = users.update("ann", (user) => {
      user.tags.push("b");
      return user;
    });
    await expect(updating).rejects.toMatchObject({ code: "REJECTED" });
    expect(await raw.get("ann")).toEqual({ tags: ["a", "new"] });
  }));
