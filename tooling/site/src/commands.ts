import { optionGroups, withSubcommands } from "../../../packages/cli/src/config/options.ts";
import { processEnvironment } from "../../../packages/cli/src/environment.ts";
import { wrapFor } from "../../../packages/cli/src/output/wrap.ts";
import { createProgram } from "../../../packages/cli/src/program.ts";

/** The sections of `docs/reference/commands.md`: the help of each command, as a terminal of 80 columns shows it. */
export function commandSections(): string {
  const program = createProgram(processEnvironment(new AbortController().signal));
  const shared: readonly string[] = Object.values(optionGroups).filter(
    (heading) => heading !== optionGroups.own,
  );
  const firstShownAt = new Map<string, string>();
  const sections = withSubcommands(program).flatMap((command) => {
    if (command.parent === program && command.name() === "names") return []; // only completion calls it
    let help = "";
    command.configureOutput({ writeOut: (text) => (help += text), getOutHelpWidth: () => 80 });
    command.outputHelp();
    const name = /^Usage: (mosaik(?: [a-z-]+)*)/.exec(help)?.[1] ?? command.name();
    // Most commands have the same long lists of options, so each list is shown only once.
    const blocks = wrapFor({ columns: 80 }, help)
      .trim()
      .split("\n\n")
      .map((block) => {
        const heading = shared.find((one) => block.startsWith(one));
        if (heading === undefined) return block;
        const same = block.replaceAll(/\s+/g, " ");
        const first = firstShownAt.get(same);
        if (first !== undefined) return `${heading} as for ${first}`;
        firstShownAt.set(same, name);
        return block;
      });
    const marks = name.split(" ").length > 2 ? "###" : "##";
    return `${marks} ${name}\n\n\`\`\`text\n${blocks.join("\n\n")}\n\`\`\``;
  });
  return sections.join("\n\n");
}
