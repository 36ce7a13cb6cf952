// Reads the output of a command as a person in front of a terminal does.

import { stripVTControlCharacters } from "node:util";
import { commandsIn, refusalOf } from "../hints/command-line.ts";
import type { Invoked } from "../invoke.ts";
import { stem } from "./shop.ts";

/** The text that stays on the screen, without colours and without the lines of progress that were cleared. */
export function screenOf({ out, err }: Invoked): string {
  const lines = `${out}${err}`.split("\n").map((line) => line.split("\r\u001b[2K").at(-1) ?? "");
  return stripVTControlCharacters(lines.join("\n"));
}

/** Returns what is wrong with the lines of a screen of 80 columns. */
export function faultsOfScreen(screen: string): string[] {
  return screen.split("\n").flatMap((line) => {
    const fault = faultOfLine(line);
    return fault === undefined ? [] : `${fault}: ${line}`;
  });
}

function faultOfLine(line: string): string | undefined {
  if ([...line].length > 80 && !isOneThing(line)) return "too wide";
  // Eight digits stand for an id wherever a command takes one.
  if (line.replaceAll(/\b[0-9a-f]{8}…/g, "").includes("…")) return "cut off";
  const rest = line.replaceAll(new RegExp(`${stem}\\w\\w-\\d`, "g"), "");
  if (rest.includes(stem.slice(0, 6)) || rest.includes(stem.slice(-6))) return "a broken name";
  return /\b(undefined|NaN)\b|\[object /.test(line) ? "a missing value" : undefined;
}

/** True for a line with a single name, or with a single command, which is not broken so that it can be copied. */
function isOneThing(line: string): boolean {
  const text = line
    .trim()
    .replace(/^try: /, "")
    .replace(/[,;.)]+$/, "");
  const [command] = commandsIn(text);
  if (command === undefined) return !text.includes(" ");
  return command === text.replaceAll(/^`|`$/g, "") && refusalOf(command) === undefined;
}

/** True if a screen has all words of a text in their order, wherever its lines are broken. */
export function showsWhole(screen: string, text: string): boolean {
  const flat = (some: string): string => some.replaceAll(/\s+/g, " ");
  return flat(screen).includes(flat(text));
}
