import { isMosaikError } from "@mosaik/primitives";
import type { KeyspaceServices } from "@mosaik/store";
import { type DuplicateName, defaultSpace, findDuplicates } from "@mosaik/store/internal";
import type { NodeReport } from "mosaik/operations";
import { hintFor } from "../../error-pages.ts";
import { messageOf } from "../../errors.ts";
import { type Finding, failed, passed, warning } from "./finding.ts";

/** The most duplicates that get a finding of their own. */
const shownMax = 20;

/** Up to this many data nodes cannot form two groups of the usual three founders. */
const countedFoundersMax = 5;

/** Warns if so many data nodes count their founders that two parts of them could each found the default space. */
export function foundersCheck(reports: readonly NodeReport[]): Finding[] {
  const counts = reports
    .flatMap(({ placement }) => placement?.node ?? [])
    .filter((node) => node.isDurable && node.countsFounders && node.spaces.includes(defaultSpace))
    .map(({ founders }) => founders);
  if (counts.length <= countedFoundersMax || counts.length < 2 * Math.min(...counts)) return [];
  return [
    warning(
      "founders",
      `${counts.length} data nodes have a number as \`founders\`, so new ones that cannot reach the others could start a second key space (split brain)`,
      "start them with --join-only, or name three data nodes by their tags, as in --founders db-1,db-2,db-3",
    ),
  ];
}

/** Checks that no name is in two spaces. A network that serves one space gets no finding. */
export async function spaceChecks(
  { data: { client } }: Pick<KeyspaceServices, "data">,
  signal: AbortSignal,
): Promise<Finding[]> {
  // A missing space is a problem of the network, which the doctor reports by itself.
  if (client.spaces().served.length < 2) return [];
  const { duplicates, failures } = await findDuplicates(client, { signal });
  const findings = duplicates.slice(0, shownMax).map(findingOf);
  if (duplicates.length > shownMax) {
    const text = `${duplicates.length - shownMax} more names are in several spaces`;
    findings.push(warning("spaces", text, "fix those above, and run this command again"));
  }
  for (const [space, error] of failures) {
    const reason = messageOf(error);
    const remedy = isMosaikError(error) ? hintFor(error) : "mosaik data status";
    findings.push(
      warning("spaces", `the names in the space ${space} were not all checked: ${reason}`, remedy),
    );
  }
  return findings.length > 0 ? findings : [passed("spaces", "no name is in two spaces")];
}

function findingOf({ sort, name, spaces }: DuplicateName): Finding {
  const where = `in the spaces ${spaces.join(" and ")}`;
  const agree = "give it the same `space` in every program";
  switch (sort) {
    case "collection":
      return failed(
        "spaces",
        `the collection ${name} exists ${where}, and each client sees only one of them`,
        `${agree}; then copy what you need from the other one, and drop that`,
      );
    case "schedule":
      return warning(
        "spaces",
        `the schedule ${name} exists ${where}, so it may run in each of them`,
        `${agree}, or give the two different names`,
      );
    case "lock":
    case "election":
      return warning(
        "spaces",
        `the ${sort} ${name} is held ${where}, and its holders do not exclude each other`,
        `${agree}, or give the two different names`,
      );
  }
}
