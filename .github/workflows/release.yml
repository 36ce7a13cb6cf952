# Collects changesets in a pull request. When that is merged, publishes the packages to npm with
# provenance. npm trusts this file by OIDC ("trusted publisher" of each package): there is no token.
name: Release
on:
  push:
    branches: [main]
concurrency: release
permissions:
  contents: read

jobs:
  mode:
    runs-on: ubuntu-latest
    outputs:
      mode: ${{ steps.select.outputs.mode }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/install
      - id: select
        uses: changesets/action/select-mode@v2

  version:
    needs: mode
    if: needs.mode.outputs.mode == 'version'
    runs-on: ubuntu-latest
    permissions:
      contents: write
      pull-requests: write
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/install
      - uses: changesets/action/version@v2
        with:
          script: pnpm run version
          pr-title: "chore: release"
          commit-message: "chore: release"

  rehearse:
    needs: mode
    if: needs.mode.outputs.mode == 'publish'
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/install
      - run: pnpm release:rehearse

  publish:
    needs: [mode, rehearse]
    if: needs.mode.outputs.mode == 'publish'
    runs-on: ubuntu-latest
    environment: npm
    permissions:
      contents: write # tags and releases
      id-token: write # provenance, and npm's trust
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
          fetch-depth: 0 # the last release is built from its commit
      - uses: ./.github/actions/install
      - name: The manifests name this repository, or npm refuses the provenance
        run: |
          grep -q "\"github:$GITHUB_REPOSITORY\"" package.json || {
            echo "::error::run 'node tooling/scripts/set-repository.ts $GITHUB_REPOSITORY' and commit the result"
            exit 1
          }
      - run: pnpm run build
      - name: Members of the last release can be upgraded one by one
        run: pnpm upgrade-test --json # Porcupine needs Go, which the image of the runner has
      - uses: changesets/action/publish@v2
      - name: Each release gets its SBOM, the list of all packages that it installs or bundles
        run: |
          node tooling/release/sbom/main.ts sbom
          git fetch --tags --force
          for tag in $(git tag --points-at HEAD); do
            name=${tag#@} # @mosaik/cli@1.2.3: mosaik-cli-1.2.3
            gh release upload "$tag" "sbom/${name//[\/@]/-}.cdx.json" --clobber
          done
        env:
          GH_TOKEN: ${{ github.token }}
