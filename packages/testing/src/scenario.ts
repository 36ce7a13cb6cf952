/** A command in a scenario, such as `vote yes from=1`. */
export interface Command {
  /** The first word of the command. */
  readonly name: string;
  /** The remaining words of the first line that contain no `=`. */
  readonly args: readonly string[];
  /** The `name=value` words of the first line, by name. */
  readonly options: ReadonlyMap<string, string>;
  /** The lines after the first. */
  readonly body: readonly string[];
}

/** Runs one command of a scenario and returns what it prints. */
export type RunCommand = (command: Command) => string | Promise<string>;

/**
 * Runs a scenario, and returns its text with the outputs that the commands printed. Compare that
 * with the original text to test the scenario.
 *
 * A scenario consists of blocks that are separated by empty lines. Each block has a command, a line
 * `----`, and the command's output. Any lines between the command and `----` are its body. Lines
 * that start with `#` are comments. Empty lines are removed from outputs.
 *
 * @throws Any error that a command throws.
 * @example
 * ```ts
 * const scenario = "add 1 2\n----\n3\n";
 * const actual = await runScenario(scenario, ({ args }) => `${Number(args[0]) + Number(args[1])}`);
 * console.log(actual === scenario); // true
 * ```
 */
export async function runScenario(text: string, run: RunCommand): Promise<string> {
  const blocks: string[] = [];
  for (const block of text.split(/\n\s*\n/)) {
    if (block.trim() !== "") blocks.push(await runBlock(block.trim(), run));
  }
  return `${blocks.join("\n\n")}\n`;
}

async function runBlock(block: string, run: RunCommand): Promise<string> {
  const head = (block.split(/^----$/m)[0] ?? "").trim();
  const lines = head.split("\n").filter((line) => !line.startsWith("#"));
  if (lines.length === 0) return block;
  const output = await run(parseCommand(lines));
  return `${head}\n----\n${output.replaceAll(/\n\s*\n/g, "\n").trimEnd()}`.trimEnd();
}

function parseCommand(lines: readonly string[]): Command {
  const [first = "", ...body] = lines;
  const [name = "", ...words] = first.trim().split(/\s+/);
  const options = new Map<string, string>();
  const args: string[] = [];
  for (const word of words) {
    const at = word.indexOf("=");
    if (at > 0) options.set(word.slice(0, at), word.slice(at + 1));
    else args.push(word);
  }
  return { name, args, options, body };
}
