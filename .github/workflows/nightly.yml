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
          - name: upgrade and outside validators
            run: sudo apt-get update && tooling/scripts/install-validators.sh && pnpm test:nightly
          - name: groups
            run: pnpm sim raft --seeds 20000 --from "$FROM" --shrink
          - name: planted bugs
            run: pnpm sim raft --mutants
          - name: planted bugs in small worlds
            run: pnpm verify --mutants
          - name: streams
            run: pnpm sim streams --seeds 20000 --from "$FROM"
          - name: topics and presence
            run: pnpm sim topics --seeds 10000 --from "$FROM"
          - name: web clients
            run: pnpm sim web-clients --seeds 2000 --from "$FROM"
          - name: sessions and caches
            run: pnpm sim web-stores --seeds 2000 --from "$FROM"
          - name: outbox
            run: pnpm sim outbox --seeds 1000 --from "$FROM"
          - name: workflows
            run: pnpm sim workflows --seeds 10000 --from "$FROM"
          - name: deploys of a shop
            run: pnpm sim shop --seeds 2000 --from "$FROM"
          - name: event logs
            run: pnpm sim events --seeds 2000 --from "$FROM"
          - name: all workloads together
            run: pnpm sim all --seeds 1000 --from "$FROM"
          - name: competing transactions
            run: pnpm sim contention --seeds 200 --from "$FROM"
          - name: bursts of updates
            run: pnpm sim updates --seeds 200 --from "$FROM"
          - name: a restarted first node
            run: pnpm sim first-node --seeds 500 --from "$FROM"
          - name: rollouts beside a sick data node
            run: pnpm sim rollout --seeds 400 --from "$FROM"
          - name: all workloads in processes
            run: go -C tooling/porcupine test && pnpm soak all --minutes 10 --seed "$FROM"
          - name: operations in processes
            run: pnpm soak operations --minutes 10 --seed "$FROM"
          - name: stopped work
            run: pnpm sim verdict --seeds 100 --from "$FROM"
          - name: false alarms
            run: pnpm sim plant --seeds 200 --from "$FROM"
          - name: small worlds
            run: pnpm verify
          - name: processes
            run: pnpm soak groups --kills 1000
          - name: fuzz
            run: pnpm fuzz --cases 1000000
    runs-on: ubuntu-latest
    timeout-minutes: 350
    env:
      # each night has seeds of its own; a failure prints the seed that repeats it
      FROM: ${{ github.run_number }}000000
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/install
      - run: ${{ matrix.run }}
