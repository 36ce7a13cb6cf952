import { readFile } from "node:fs/promises";
import { checkPackage, createPackageFromTarballData } from "@arethetypeswrong/core";
import { publint } from "publint";

/** Errors in the shape of a tarball, such as an entry without a file, a line each. */
export async function shapeProblems(file: string): Promise<string[]> {
  const { buffer: tarball } = new Uint8Array(await readFile(file)); // a buffer of its own, without other data
  const { messages } = await publint({ pack: { tarball }, strict: true });
  return messages.filter(({ type }) => type === "error").map((message) => JSON.stringify(message));
}

/**
 * Problems that the types of a tarball cause for its users, a line each. Packages are ES modules
 * alone, which `require()` loads on every Node that is supported. The old resolution `node10` knows
 * nothing of `exports`, and is not supported.
 */
export async function typeProblems(file: string): Promise<string[]> {
  const analysis = await checkPackage(createPackageFromTarballData(await readFile(file)));
  if (analysis.types === false) return ["it has no types"];
  return analysis.problems
    .filter(({ kind }) => kind !== "CJSResolvesToESM")
    .filter((problem) => !("resolutionKind" in problem && problem.resolutionKind === "node10"))
    .filter((problem) => !("resolutionOption" in problem && problem.resolutionOption === "node10"))
    .map((problem) => JSON.stringify(problem));
}
