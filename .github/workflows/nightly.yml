# What takes too long for each change: simulations from new seeds, fuzzing, processes that are killed.
name: Nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read

jobs:
  run:
    name: ${{ matrix.name }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - name: unit tests, complete
            run: export MOSAIK_COMPLETE=1 && pnpm test && pnpm test:slow
          - name: integration tests, complete
            run: MOSAIK_COMPLETE=1 pnpm test:integration
          - name: upgrade from the last release
            run: pnpm upgrade-test
          - name: outside validators
            run: sudo apt-get update && tooling/scripts/install-validators.sh && pnpm test:nightly
          - name: new seeds of all scenarios
            run: pnpm sim sweep --minutes 300 --from "$FROM"
          # Unlike the sweep, this fails if its seeds do not reach every rare state of Raft.
          - name: groups
            run: pnpm sim raft --seeds 20000 --from "$FROM" --shrink
          - name: planted bugs
            run: pnpm sim raft --mutants
          - name: planted bugs in small worlds
            run: pnpm verify --mutants
          - name: all workloads in processes
            run: go -C tooling/porcupine test && pnpm soak all --minutes 10 --seed "$FROM"
          - name: operations in processes
            run: pnpm soak operations --minutes 10 --seed "$FROM"
          - name: small worlds
            run: pnpm verify
          - name: processes
            run: pnpm soak groups --kills 1000
          - name: fuzz
            run: pnpm fuzz --cases 1000000
          # The packed form restates some rules of Zod, and applications bring their own version of it.
          - name: packed values with the oldest Zod 4
            run: pnpm --filter @mosaik/primitives add --save-dev zod@4.0.0 && pnpm fuzz packed-form packed-decoder
          - name: packed values with the newest Zod 4
            run: pnpm --filter @mosaik/primitives add --save-dev "zod@$(npm view zod@4 version --json | jq -r '.[]' | sort -V | tail -n 1)" && pnpm fuzz packed-form packed-decoder && pnpm exec vitest run zod-fields
          # Applications bring their own versions of these libraries too.
          - name: adapters with the oldest allowed peers
            run: pnpm --filter @mosaik/adapters add --save-dev $(node tooling/scripts/oldest-peers.ts) && pnpm exec vitest run packages/adapters/test/{stores,socket.io,simulation}
    runs-on: ubuntu-latest
    timeout-minutes: 350
    env:
      # each night has seeds of its own; a failure prints the seed that repeats it
      FROM: ${{ github.run_number }}000000
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
          fetch-depth: 0 # the last release is built from its commit
      - uses: ./.github/actions/install
      - run: ${{ matrix.run }}

  # Every other run has a fixed version of Node, but users get the newest release of their line.
  newest-node:
    name: the newest Node ${{ matrix.line }}
    strategy:
      fail-fast: false
      matrix:
        line: [22, 24, 26]
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: ${{ matrix.line }}
          check-latest: true
      - id: newest
        run: |
          echo "version=$(node --print process.versions.node)" >> "$GITHUB_OUTPUT"
          echo "path=$(node --print process.execPath)" >> "$GITHUB_OUTPUT"
      # Node 22 cannot parse our sources. The integration tests run the examples and the templates on it.
      - uses: ./.github/actions/install
        with:
          node: ${{ matrix.line != 22 && steps.newest.outputs.version || '' }}
      - if: matrix.line == 22
        run: pnpm test:integration
        env:
          MOSAIK_NODE_22: ${{ steps.newest.outputs.path }}
      - if: matrix.line != 22
        run: pnpm test && pnpm test:slow && pnpm test:integration
