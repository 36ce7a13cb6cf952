name: Install
description: Installs the dependencies, with the version of Node that everything then runs on.
inputs:
  node:
    description: The version of Node. Without one it is that of pnpm-workspace.yaml.
    default: ""
runs:
  using: composite
  steps:
    - uses: actions/setup-node@v7
      with:
        node-version: 24
    - uses: pnpm/action-setup@v6
    # Scripts run on the `node` package of the repository, not on the one of the machine.
    - if: inputs.node != ''
      shell: bash
      run: |
        npm pkg set "optionalDependencies.node=$NODE"
        pnpm install --no-frozen-lockfile
      env:
        NODE: ${{ inputs.node }}
    - if: inputs.node == ''
      shell: bash
      run: pnpm install --frozen-lockfile
