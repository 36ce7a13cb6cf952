import { join } from "node:path";
export const plantable: readonly string[] = [join(import.meta.dirname, "..", "..", "src", "/")];
export const mutants = [];
