import { encodedTypes, encodingFiles } from "./hand-written.ts";
import { definingCall, type Sources } from "./sources.ts";

/** Code that lays out bytes, or encodes a value without a schema. */
const encodesByHand =
  /\bByteWriter\b|\b(writeBytes|allocateBytes|writeFrameHeader)\(|\bwrite(: )?\(writer\b|\.(set(Big)?(Uint|Int|Float)\d+|write(Big)?(UInt|Int|Double)\w+)\(|\b(encodeData|cborCodec\.encode)\(|\blayout\.cbor\b|(encodeUtf8|Buffer\.from|writeFile\w*)\([^;]*?JSON\.stringify/;

/**
 * Names the formats that the report would miss.
 *
 * @param described - the layouts that are in the report.
 */
export function findOmissions(
  { code, definitions }: Pick<Sources, "code" | "definitions">,
  described: ReadonlySet<unknown>,
): string[] {
  const omissions: string[] = [];
  const known = new Set([...Object.keys(encodedTypes), ...Object.values(encodingFiles).flat()]);
  const reached = new Set<string>();
  for (const [result, { callee, site }] of definitions)
    if (callee.startsWith("define") || described.has(result)) reached.add(site);

  for (const [file, text] of code) {
    for (const [at, line] of text.split("\n").entries()) {
      const site = `${file}:${at + 1}`;
      if (!definingCall.test(line) || reached.has(site)) continue;
      omissions.push(
        `packages/${site} defines a format that the report cannot reach. Assign it to a top-level constant.`,
      );
    }
    if (encodesByHand.test(text) && !known.has(file)) {
      omissions.push(
        `packages/${file} encodes by hand. Add a sample or its type to the report, and name the file in hand-written.ts.`,
      );
    }
  }
  return omissions;
}
