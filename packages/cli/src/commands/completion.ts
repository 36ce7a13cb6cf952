import type { CommandUnknownOpts as Command } from "@commander-js/extra-typings";
import { programOf } from "../config/options.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";

/** A command, as needed for shell completion. */
interface CompletedCommand {
  /** `mosaik peers ls`. */
  readonly path: string;
  /** All ways to type it: its name and its aliases, after the path of its parent. */
  readonly typed: readonly string[];
  readonly subcommands: readonly { readonly name: string; readonly about: string }[];
  readonly options: readonly { readonly long: string; readonly about: string }[];
  /** What the command's first argument names, if the names can be read from the network. */
  readonly names: string | undefined;
}

/** The kind of things that the arguments of commands name, by the first word of the command. */
const namesByArea: Readonly<Record<string, string>> = {
  groups: "groups",
  metrics: "peers",
  peers: "peers",
  queues: "collections",
  "event-logs": "collections",
  collections: "collections",
  streams: "streams",
  topics: "topics",
};

/** Returns the shell command that asks the network for names. */
const askFor = (kind: string): string => `command mosaik names ${kind} --timeout 3s 2>/dev/null`;

const shells: Readonly<Record<string, (commands: readonly CompletedCommand[]) => string>> = {
  bash: bashCompletion,
  zsh: zshCompletion,
  fish: fishCompletion,
};

/** Prints the completion script for a shell, generated from the command tree. */
export function printCompletion(
  environment: Environment,
  shell: string,
  _options: object,
  parsed: Command,
): void {
  const write = shells[shell];
  if (write === undefined)
    throw new CliError("USAGE", `unknown shell '${shell}': expected bash, zsh or fish`);
  environment.stdout.write(write(completed(programOf(parsed), "")));
}

function completed(command: Command, above: string): CompletedCommand[] {
  const path = `${above}${command.name()}`;
  const [, area = ""] = path.split(" ");
  const visible = command.createHelp().visibleCommands(command);
  const [first] = command.registeredArguments;
  const one = {
    path,
    names: first && (first.name() === "node" ? "peers" : namesByArea[area]),
    typed: [command.name(), ...command.aliases()].map((name) => above + name),
    subcommands: visible.map((sub) => ({ name: sub.name(), about: sub.description() })),
    options: [
      ...command.options.map(({ long, description }) => ({ long: long ?? "", about: description })),
      { long: "--help", about: "display help for command" },
    ],
  };
  return [one, ...visible.flatMap((sub) => completed(sub, `${path} `))];
}

type Commands = readonly CompletedCommand[];

/**
 * Completion script for bash: a function that finds the command typed so far and suggests what can
 * follow.
 */
function bashCompletion(commands: Commands): string {
  return `# mosaik completion for bash: source <(mosaik completion bash)
_mosaik_names() {
  [[ "\${COMP_WORDS[COMP_CWORD]}" == -* ]] || ${askFor('"$1"')}
}
_mosaik() {
  local current="\${COMP_WORDS[COMP_CWORD]}" path=mosaik words= at
  for ((at = 1; at < COMP_CWORD; at++)); do
    case "$path \${COMP_WORDS[at]}" in
${steps(commands)}
    esac
  done
  case "$path" in
${offers(commands)}
  esac
  # bash splits a name at @ and :, and replaces only the last part, which it passes as $2.
  local line="\${COMP_LINE:0:COMP_POINT}" kept=
  if [[ "\${line##* }" == *[@:]* ]]; then
    current="\${line##* }"
    kept="\${current%"$2"}"
  fi
  COMPREPLY=($(compgen -W "$words" -- "$current"))
  COMPREPLY=("\${COMPREPLY[@]#"$kept"}")
}
complete -o default -F _mosaik mosaik
`;
}

/** Completion script for zsh. */
function zshCompletion(commands: Commands): string {
  return `#compdef mosaik
# mosaik completion for zsh: source <(mosaik completion zsh)
_mosaik_names() {
  [[ "\${words[CURRENT]}" == -* ]] || ${askFor('"$1"')}
}
_mosaik() {
  local path_=mosaik words_= at
  for ((at = 2; at < CURRENT; at++)); do
    case "$path_ \${words[at]}" in
${steps(commands).replaceAll("path=", "path_=")}
    esac
  done
  case "$path_" in
${offers(commands).replaceAll("words=", "words_=")}
  esac
  compadd -- \${=words_}
}
if (( ! $+functions[compdef] )); then autoload -Uz compinit && compinit -u; fi
compdef _mosaik mosaik
`;
}

/**
 * Completion script for fish: one line per suggestion, with the command it follows as its
 * condition.
 */
function fishCompletion(commands: Commands): string {
  const lines = commands.flatMap(({ path, subcommands, options, names }) => {
    const when = `-n '__mosaik_at "${path}"'`;
    return [
      ...(names === undefined ? [] : [`complete -c mosaik -f ${when} -a '(${askFor(names)})'`]),
      ...subcommands.map(
        ({ name, about }) => `complete -c mosaik -f ${when} -a ${name} -d ${quoted(about)}`,
      ),
      ...options.map(
        ({ long, about }) => `complete -c mosaik ${when} -l ${long.slice(2)} -d ${quoted(about)}`,
      ),
    ];
  });
  const known = commands.filter(({ path }) => path !== "mosaik");
  const cases = known.map(
    ({ typed, path }) =>
      `      case ${typed.map((each) => `'${each}'`).join(" ")}\n        set path '${path}'`,
  );
  return `# mosaik completion for fish: mosaik completion fish | source
function __mosaik_at
  set -l path mosaik
  for word in (commandline -opc)[2..-1]
    switch "$path $word"
${cases.join("\n")}
    end
  end
  test "$path" = "$argv[1]"
end
${lines.join("\n")}
`;
}

/** Shell cases that extend the path of the command by the next word. */
function steps(commands: Commands): string {
  return commands
    .filter(({ path }) => path !== "mosaik")
    .map(
      ({ typed, path }) =>
        `      ${typed.map((each) => `"${each}"`).join(" | ")}) path="${path}" ;;`,
    )
    .join("\n");
}

/** Shell cases with the suggestions for each path. */
function offers(commands: Commands): string {
  return commands
    .map(({ path, subcommands, options, names }) => {
      const words = [...subcommands.map(({ name }) => name), ...options.map(({ long }) => long)];
      if (names !== undefined) words.push(`$(_mosaik_names ${names})`);
      return `    "${path}") words="${words.join(" ")}" ;;`;
    })
    .join("\n");
}

function quoted(text: string): string {
  return `'${text.replaceAll(/['\\]/g, "\\$&")}'`;
}
