import { expect, it } from "vitest";
import { parseRepository } from "./repository.ts";
import { errorPage, inspectorPage } from "./user-texts.ts";

const repositoryOf = (files: Readonly<Record<string, string>>) =>
  parseRepository(new Map(Object.entries({ "packages/a/package.json": '{"name":"a"}', ...files })));

it("finds the messages of errors, with their codes and values", () => {
  const source = `
    const text = "from a " + (far ? "far" : "near") + " peer";
    throw new MosaikError("OVERLOADED", \`\${count} sends are pending\`);
    fail("CLOSED", text);
    throw new RangeError("a size is a number");
    throw new RangeError(reason);`;
  const files = { "packages/a/src/b.ts": source, "packages/a/test/c.ts": source };
  expect(errorPage(repositoryOf(files))).toBe(`packages/a

CLOSED  from a far peer
CLOSED  from a near peer
OVERLOADED  {count} sends are pending
a size is a number
`);
});

it("finds what the inspector shows, and no code", () => {
  const source = `
    import { a } from "some where";
    const item = <p class="wide and blue">Seen by <b title="The peer">{name}</b></p>;
    const label = ready ? "Up to date" : "loading";`;
  expect(inspectorPage(repositoryOf({ "apps/inspector/src/parts/a.tsx": source }))).toBe(`parts

Seen by {…}
The peer
Up to date
`);
});
