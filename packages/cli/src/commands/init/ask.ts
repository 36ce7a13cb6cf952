import { isCancel, select, text } from "@clack/prompts";
import type { Environment } from "../../environment.ts";
import { Interrupted } from "../../errors.ts";
import type { InitChoices, PackageTool, Template } from "./templates.ts";

/** The choices that were given on the command line. */
type GivenChoices = { readonly [Name in keyof InitChoices]: InitChoices[Name] | undefined };

/** Asks for the choices that were not given on the command line. */
export async function askChoices(
  environment: Environment,
  known: GivenChoices,
): Promise<InitChoices> {
  const streams = {
    input: environment.stdin as NodeJS.ReadStream, // a terminal, as checked before
    output: environment.stdout as NodeJS.WriteStream,
    signal: environment.signal,
  };
  const dir =
    known.dir ??
    answered(
      await text({
        ...streams,
        message: "In which folder should the project be created?",
        placeholder: "hello-mosaik",
        defaultValue: "hello-mosaik",
      }),
    );
  const template =
    known.template ??
    answered(
      await select<Template>({
        ...streams,
        message: "Which template?",
        options: [
          { value: "minimal", label: "minimal", hint: "two nodes and a stream" },
          { value: "backend", label: "backend", hint: "an HTTP API, workers and data nodes" },
        ],
      }),
    );
  const pm =
    known.pm ??
    answered(
      await select<PackageTool>({
        ...streams,
        message: "Which package manager?",
        options: (["npm", "pnpm", "yarn", "bun"] as const).map((value) => ({ value })),
      }),
    );
  return { dir, template, pm };
}

function answered<Answer>(answer: Answer): Exclude<Answer, symbol> {
  if (isCancel(answer)) throw new Interrupted("SIGINT", 130);
  return answer as Exclude<Answer, symbol>; // every value other than the cancel symbol is an answer
}
