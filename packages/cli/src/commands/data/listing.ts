import { isMosaikError } from "@mosaik/primitives";
import type { ListFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import type { ClientNode, NodeSession } from "../../network/join.ts";
import { showListing } from "../../network/listing.ts";
import { type Column, type Facts, notice } from "../../output/printer.ts";
import {
  chooseSpaces,
  connectToSpaces,
  describeSilent,
  type Intent,
  type SpacesFlag,
  silentSpacesError,
  spaceColumn,
} from "./data-nodes.ts";

/** Options of the commands that list stored data. */
export type DataListFlags = ListFlags & SpacesFlag;

/** What a listing of stored data prints. */
interface DataListing<Row> {
  readonly name: string;
  readonly intent: Intent;
  readonly columns: readonly Column<Row>[];
  /** Yields the rows of one space. */
  pagesOf(session: NodeSession<ClientNode>, space: string): AsyncIterable<readonly Row[]>;
}

/** With several spaces, rows are held back until there are this many, so that small spaces share one table. */
const rowsPerTable = 1_000;

/**
 * Prints the rows of all spaces, one space after another. If there are several, each row names its space.
 *
 * @throws `UNAVAILABLE` or `NO_QUORUM` after it has printed the other spaces, if one does not answer.
 */
export async function listData<Row extends Facts>(
  environment: Environment,
  options: DataListFlags,
  { name, intent, columns, pagesOf }: DataListing<Row>,
): Promise<void> {
  await showListing(environment, options, async (session, printer) => {
    const all = await connectToSpaces(environment, options, session, intent);
    const spaces = chooseSpaces(all, options);
    const [only] = all;
    if (only !== undefined && all.length === 1)
      return printer.pages(name, pagesOf(session, only.name), columns);

    const silent = spaces.filter(({ problem }) => problem !== undefined).map(describeSilent);
    async function* pages(): AsyncGenerator<(Row & { space: string })[]> {
      const rows: (Row & { space: string })[] = [];
      for (const { name: space } of spaces.filter(({ problem }) => problem === undefined)) {
        try {
          for await (const page of pagesOf(session, space)) {
            rows.push(...page.map((row) => ({ ...row, space })));
            if (rows.length >= rowsPerTable) yield rows.splice(0);
          }
        } catch (error) {
          if (!isMosaikError(error) || !(error.retryable || error.code === "TIMEOUT")) throw error;
          silent.push(describeSilent({ name: space, problem: error.message }));
        }
      }
      yield rows;
    }
    const [first, ...others] = columns;
    await printer.pages(name, pages(), first ? [first, spaceColumn, ...others] : []);
    for (const move of all.flatMap(({ dataNodes }) => dataNodes[0]?.move ?? [])) {
      if (move.phase !== "arriving") continue;
      const text = `what is being moved from '${move.from}' to '${move.to}' may be missing from this list`;
      notice(environment, options, text);
    }
    if (silent.length === 0) return;
    const message = `the list is incomplete, because ${silent.join("; ")}`;
    if (options.watch !== undefined) return notice(environment, options, message);
    throw silentSpacesError(spaces, message);
  });
}
