#!/usr/bin/env node
// The command `mosaik` of an installation from git. Package managers link it whether or not `main.ts` has built the CLI.
import { existsSync } from "node:fs";

const cli = new URL("../../../dist/node_modules/@mosaik/cli/dist/bin.js", import.meta.url);
await import(existsSync(cli) ? cli.href : "./not-built.mjs");
