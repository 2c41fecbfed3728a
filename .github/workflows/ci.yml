# The same command as on a developer's machine: make ci
name: CI
on:
  push: {branches: [main]}
  pull_request:
  workflow_call:
permissions: {contents: read}
jobs:
  ci:
    runs-on: ubuntu-24.04
    container:
      image: python:3.11-bookworm # its glibc decides with which systems the wheels work
      options: --init --cap-add SYS_PTRACE # tests leave orphans behind, and cut the connections of other processes
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - uses: mamba-org/setup-micromamba@v2 # for .ci/install-servers
      - run: make ci
