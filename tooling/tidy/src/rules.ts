import { releasedCommits } from "../../release/released.ts";
import { borders, bordersHold } from "./borders.ts";
import { documented } from "./documented.ts";
import { errorCodes } from "./error-codes.ts";
import { fallbacksEnd } from "./fallbacks.ts";
import { importsPointDown, layers } from "./layers.ts";
import { claimsTested, linksLead } from "./links.ts";
import { numberedRules } from "./numbered-rules.ts";
import { packageArrows } from "./package-arrows.ts";
import { placeImports, placesExist } from "./place-imports.ts";
import { publicImports } from "./public-imports.ts";
import { portedTime, pureCode } from "./purity.ts";
import type { Rule } from "./violation.ts";

/** All rules, by what they demand. */
export const rules: Readonly<Record<string, Rule>> = {
  "packages stand only on packages below them": packageArrows,
  "imports within a package point down its layers": importsPointDown(layers),
  "imports pass a border only at its crossings": bordersHold(borders),
  "files import only what their place allows": placeImports,
  "listed places exist": placesExist,
  "pure code is synchronous and deterministic": pureCode,
  "time and randomness come in through ports": portedTime,
  "pages, examples and templates import only public names": publicImports,
  "whatever a package exports is documented": documented,
  "error codes are documented and thrown, and no other code is named": errorCodes,
  "rules that comments cite are written down, with code and tests that exist": numberedRules,
  "fallbacks serve only a release that covers the wire": fallbacksEnd(releasedCommits),
  "links between documents lead somewhere": linksLead,
  "claims about security have tests": claimsTested,
};
