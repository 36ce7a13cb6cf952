import type { ReleasedCommit } from "../../release/released.ts";
import type { Rule, Violation } from "./violation.ts";

const rule = "fallbacks";
const form = "// COMPAT(COMMIT): what that release lacks or needs";

/** Whatever is meant as a marker. A page can quote the form in backticks. */
const attempt = /(?<!`(?:\/\/ )?)\bCOMPAT\b|(?:\/\/|\*|#|<!--) *[cC]ompat *[(:]/;
/** A marker names a release by at least seven digits of its hash, or by its tag. */
const marker = /\bCOMPAT\(([0-9a-f]{7,40}|mosaik@[\w.-]+)\): \w/;

/**
 * Code that serves only the nodes of a release has a marker with that release, and goes when the release no longer
 * covers the wire.
 */
export function fallbacksEnd(releases: readonly ReleasedCommit[]): Rule {
  const objectTo = (text: string): Pick<Violation, "problem" | "fix"> | undefined => {
    const name = marker.exec(text)?.[1];
    if (name === undefined) return { problem: "the marker is malformed", fix: `write "${form}"` };
    const release = releases.find(({ commit }) =>
      name.includes("@") ? commit === name : commit.startsWith(name),
    );
    if (release === undefined) {
      const fix = "name the last release of tooling/release/released.ts";
      return { problem: `${name} is not a release`, fix };
    }
    if (release.covers === "stored data and wire") return undefined;
    const fix = "delete this fallback, with its tests and its passages in the docs";
    return { problem: `nodes of ${name} need not work beside this code any more`, fix };
  };

  return ({ files }) => {
    const violations: Violation[] = [];
    for (const [file, text] of files) {
      if (file.startsWith("tooling/tidy/src/fallbacks.") || !attempt.test(text)) continue;
      for (const [at, line] of text.split("\n").entries()) {
        const objection = attempt.test(line) ? objectTo(line) : undefined;
        if (objection !== undefined) violations.push({ rule, file, line: at + 1, ...objection });
      }
    }
    return violations;
  };
}
