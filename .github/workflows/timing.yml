name: Timing

on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  timing:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    container:
      # The tests install Debian packages and create network namespaces.
      image: buildpack-deps:bookworm
      options: --privileged --init --shm-size 2g
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the upgrade tests build earlier releases from the history
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27" # go-version-file would select the exact version in go.mod
          check-latest: true
          cache-dependency-path: "**/go.sum"
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: make test-timing
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: e2e-logs
          path: artefacts/e2e
