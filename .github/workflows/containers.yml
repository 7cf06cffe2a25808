name: Containers

on:
  schedule:
    - cron: "17 3 * * *"
  pull_request:
    paths: [deploy/container/**, deploy/compose/**, docs/operate/containers.md, tools/deploy/**]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  containers:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the upgrade starts from the previous release
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27" # go-version-file would select the exact version in go.mod
          check-latest: true
          cache-dependency-path: "**/go.sum"
      - run: make test-containers
