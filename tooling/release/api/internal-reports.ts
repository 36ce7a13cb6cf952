// Where the reports of `/internal` are kept. The folders are relative to the root of the workspace.

/** The folder of the reports that `pnpm api` writes. */
export const internalReports = "tooling/release/api/internal";

/** The folder into which `pnpm run version` copies those reports. */
export const releasedReports = "tooling/release/api/released";

/** The name of a package's report in either folder. */
export function reportFile(name: string): string {
  return `${name.replace("@mosaik/", "")}.api.md`;
}
