import { expect, test } from "vitest";
import type { Changeset } from "./inherited.ts";
import { unexplainedChanges } from "./internal-changes.ts";

const name = "@mosaik/groups";
const released = `## API Report File for "mosaik"

\`\`\`ts

import { Clock } from '@mosaik/primitives';

// @public
interface Ballot {
    // (undocumented)
    readonly term: number;
}

declare namespace entry_groups_internal {
    export {
        Ballot,
        elect
    }
}

// @public
function elect(options: {
    readonly term: number;
}): Ballot;

\`\`\`
`;

function changed(present: string, ...changesets: readonly Changeset[]): string[] {
  const lost = unexplainedChanges(name, { released, present }, changesets);
  return [...new Set(lost.map(({ declaration }) => declaration))];
}

function patch(summary: string, of = name): Changeset {
  return { summary, releases: [{ name: of, type: "patch" }] };
}

test.each([
  ["a new export", "elect\n", "elect,\n        resign\n"],
  ["a new member", "Ballot {\n", "Ballot {\n    readonly round?: number;\n"],
  ["a new docstring", "    // (undocumented)\n", ""],
  ["another import", "{ Clock }", "{ Random }"],
])("%s needs no explanation", (_, before, after) => {
  expect(changed(released.replace(before, after))).toEqual([]);
});

test.each([
  ["a removed export", "        Ballot,\n", "", "Ballot"],
  ["a removed member that another type still has", "    readonly term: number;\n", "", "Ballot"],
  ["a changed option", "number;\n})", "bigint;\n})", "elect"],
  ["a changed result", "}): Ballot;", "}): Promise<Ballot>;", "elect"],
])("%s needs an explanation", (_, before, after, declaration) => {
  expect(changed(released.replace(before, after))).toEqual([declaration]);
});

test("an explanation covers only the declarations that it names, in its own package", () => {
  const present = released.replaceAll("number", "number | bigint");
  const one = "A fix. Older dependents still work despite `elect`, because it accepts more.";
  const both = "Older dependents still work\ndespite `Ballot` and `elect`, because none uses them.";
  expect(changed(present, patch(one))).toEqual(["Ballot"]);
  expect(changed(present, patch(both))).toEqual([]);
  expect(changed(present, patch(both, "@mosaik/store"))).toEqual(["Ballot", "elect"]);
});

test.each(["", ", because …"])("an explanation needs a reason: %j", (ending) => {
  const summary = `Older dependents still work despite \`elect\`${ending}`;
  expect(changed(released.replace("): Ballot", "): void"), patch(summary))).toEqual(["elect"]);
});

test("a new package has no released report, and loses no line", () => {
  expect(unexplainedChanges(name, { released: "", present: released }, [])).toEqual([]);
});
