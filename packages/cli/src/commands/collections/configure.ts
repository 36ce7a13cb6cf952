import { isMosaikError } from "@mosaik/primitives";
import { openByName, readSettings, type Setting } from "@mosaik/store/internal";
import { InvalidArgumentError } from "commander";
import { type ActFlags, parseDuration, parseSize } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { withNode } from "../../network/join.ts";
import { confirm } from "../../output/confirm.ts";
import { type Column, type Facts, Printer } from "../../output/printer.ts";
import { connectToData } from "../data/data-nodes.ts";
import { noCollection } from "./list.ts";

/** Changes the settings of a collection, a queue or an event log, if any are given, and prints all its settings. */
export async function configureCollection(
  environment: Environment,
  name: string,
  assignments: readonly string[],
  options: ActFlags,
): Promise<void> {
  const wanted = new Map(assignments.map(parseAssignment));
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    const data = await connectToData(
      environment,
      options,
      session,
      wanted.size > 0 ? "act" : "read",
    );
    const opened = await openByName(data, name, { signal: session.deadline }).catch(
      (error: unknown) => {
        throw isMosaikError(error, "NOT_FOUND") ? noCollection(name) : error;
      },
    );
    if (opened.kind === "cell" || opened.kind === "once" || opened.kind === "consumer-group")
      throw new CliError("USAGE", `'${name}' is a ${opened.kind}, which has no settings`);
    const read = () => readSettings(opened, { signal: session.deadline });
    if (wanted.size > 0) {
      const changes = describeChanges(name, await read(), wanted);
      const question = `change ${changes} for '${name}'? What the new settings do not keep may be deleted at once, and no definition overrides them`;
      await confirm(environment, options, question);
      try {
        // The names are those of this kind, and the handle checks the values.
        await opened.handle.configure(nested(wanted) as never, { signal: session.deadline });
      } catch (error) {
        if (!(error instanceof RangeError || error instanceof TypeError)) throw error;
        throw new CliError("USAGE", `${error.message}, so nothing was changed`);
      }
    }
    const rows = (await read()).map((setting) => ({ ...setting }));
    printer.list("settings", rows, columns);
  });
}

/** A plain number has the unit that the option has in a definition, so the value of `retain.forMs` is in milliseconds. */
function parseAssignment(assignment: string): [name: string, value: number | string] {
  const [, name, text] = /^([^=]+)=(.+)$/.exec(assignment) ?? [];
  if (name === undefined || text === undefined) {
    throw new CliError("USAGE", `'${assignment}' is not a setting with a value`, {
      hint: "write it like retain.forMs=7d",
    });
  }
  if (/^(\d+(\.\d+)?|Infinity)$/.test(text)) return [name, Number(text)];
  try {
    if (name.endsWith("Ms")) return [name, parseDuration(text)];
    return [name, name.endsWith(".bytes") ? parseSize(text) : text];
  } catch (error) {
    if (!(error instanceof InvalidArgumentError)) throw error;
    throw new CliError("USAGE", `'${text}' is not a value for ${name}: ${error.message}`);
  }
}

/** @throws `USAGE` for a setting that the collection does not have. */
function describeChanges(
  collection: string,
  settings: readonly Setting[],
  wanted: ReadonlyMap<string, number | string>,
): string {
  const changes = [...wanted].map(([name, value]) => {
    const setting = settings.find((one) => one.name === name);
    if (setting !== undefined) return `${name} from ${setting.value} to ${value}`;
    throw new CliError(
      "USAGE",
      `'${collection}' has no setting '${name}', so nothing was changed`,
      {
        hint: `its settings are ${settings.map((one) => one.name).join(", ")}`,
      },
    );
  });
  return changes.join(", ");
}

/** Turns paths such as `retain.forMs` into the object that `configure` takes. */
function nested(wanted: ReadonlyMap<string, number | string>): object {
  const groups: Record<string, Record<string, unknown>> = {};
  const plain: Record<string, unknown> = {};
  for (const [name, value] of wanted) {
    const [option = name, field] = name.split(".");
    if (field === undefined) plain[option] = value;
    else groups[option] = { ...groups[option], [field]: value };
  }
  return { ...plain, ...groups };
}

const columns: readonly Column<Setting & Facts>[] = [
  { title: "SETTING", of: ({ name }) => name, style: () => "cyan" },
  { title: "VALUE", of: ({ value }) => value, align: "right" },
  { title: "CONFIGURED", importance: 1, of: ({ isConfigured }) => (isConfigured ? "yes" : "no") },
];
