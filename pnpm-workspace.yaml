packages:
  - packages/*
  - apps/*
  - tooling/*
  - bench
  - examples
  - tooling/templates/*

# These dependencies of the root are not in its package.json, because that is also the manifest of whoever installs
# mosaik from a git URL: npm cannot read `workspace:*`, and would give every user the `node` package.
packageExtensions:
  mosaik-monorepo:
    dependencies:
      "@mosaik/simulator": workspace:*
      mosaik: workspace:*
    optionalDependencies:
      node: 24.21.0

# `pnpm run x` installs the dependencies first where they are missing or out of date.
verifyDepsBeforeRun: install
# Which dependencies may run an install script.
allowBuilds:
  node: true
  esbuild: false
  msgpackr-extract: false
  cbor-extract: false
  protobufjs: false
# The `node` dependency is what every script runs on, whatever started pnpm.
nodeVersion: 24.21.0
# Do not switch to (or look up) another pnpm than the one that was started.
pmOnFail: ignore
overrides:
  # The suite imports none of these, and our own vitest runs it.
  "@keyv/test-suite>@vitest/coverage-v8": "-"
  "@keyv/test-suite>sqlite3": "-"
  "@keyv/test-suite>vitest": "-"
