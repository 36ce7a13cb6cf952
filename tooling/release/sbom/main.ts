// Writes the SBOMs of the built packages into the given folder. Default: ./sbom.
import { resolve } from "node:path";
import { writeSboms } from "../src/sbom.ts";

await writeSboms(resolve(process.argv[2] ?? "sbom"));
