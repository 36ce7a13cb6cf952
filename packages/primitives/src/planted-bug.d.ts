/**
 * The name of the bug that the simulator has planted, to show that its models notice it. Only statements with the label
 * `PLANTED` read it, and the build drops those statements:
 *
 *     PLANTED: if (globalThis.plantedBug === "lost-update") return;
 *
 * `index.ts` refers to this file with a directive that the compiler leaves out of the published declarations.
 */
declare var plantedBug: string | undefined;
