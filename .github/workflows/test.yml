name: Test
on:
  push:
    branches: [main]
  pull_request:
concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: ${{ github.ref != 'refs/heads/main' }}
permissions:
  contents: read

jobs:
  test:
    name: ${{ matrix.os }}, Node ${{ matrix.node }}
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
        # Node 22 cannot parse our sources. The integration tests run the examples and the packages on it.
        node: [24.21.0, 26.10.0]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/install
        with:
          node: ${{ matrix.node }}
      - run: pnpm check
      - run: pnpm test
      - run: pnpm test:slow
      - run: pnpm test:integration
        if: runner.os == 'Linux' # they assume its signals, /proc and commands

  upgrade:
    name: Upgrade from the last release
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
          fetch-depth: 0 # the last release is started from its commit
      - uses: ./.github/actions/install
      - run: pnpm upgrade-test --short # Porcupine needs Go, which the image of the runner has
