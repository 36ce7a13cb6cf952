packages:
  - packages/*
  - apps/*
  - tooling/*
  - bench
  - examples
  - tooling/templates/*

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
  react-native-webrtc: "-"
  # The suite imports none of these, and our own vitest runs it.
  "@keyv/test-suite>@vitest/coverage-v8": "-"
  "@keyv/test-suite>sqlite3": "-"
  "@keyv/test-suite>vitest": "-"
