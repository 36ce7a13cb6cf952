import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";

type Entries = Readonly<Record<string, string | number | null>>;

/** An operation as `tooling/porcupine/README.md` describes it. */
export interface PorcupineOperation {
  readonly client: number;
  readonly name: string;
  readonly calledAt: number;
  readonly returnedAt?: number;
  readonly outcome: "ok" | "failed" | "unknown";
  readonly reads?: Entries;
  readonly excluded?: Entries;
  readonly writes?: Entries;
  readonly increments?: string;
}

const checker = join(import.meta.dirname, "..", "..", "..", "..", "tooling", "porcupine");

/**
 * Writes a history, lets Porcupine check it, and says the verdict in one line. Without Go, the check is skipped. The
 * history is kept if `file` names a place for it, or if the check has failed.
 */
export function askPorcupine(
  history: readonly PorcupineOperation[],
  file: string | undefined,
  say: (line: string) => void,
): "passed" | "failed" | "skipped" {
  const folder = mkdtempSync(join(tmpdir(), "mosaik-history-"));
  const path = file === undefined ? join(folder, "history.json") : resolve(file);
  writeFileSync(path, `[\n${history.map((one) => JSON.stringify(one)).join(",\n")}\n]\n`);
  const run = spawnSync("go", ["run", ".", path], { cwd: checker, encoding: "utf8" });
  const isMissing = run.error !== undefined && "code" in run.error && run.error.code === "ENOENT";
  const verdict = isMissing ? "skipped" : run.status === 0 ? "passed" : "failed";
  const detail = isMissing
    ? "skipped, because Go is not installed (https://go.dev/dl)"
    : run.stdout?.trim() || `could not check ${path}: ${run.error ?? run.stderr.trim()}`;
  say(`Porcupine: ${detail}`);
  if (verdict !== "failed" || file !== undefined) rmSync(folder, { recursive: true });
  return verdict;
}
