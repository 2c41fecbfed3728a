# The gate for each change. Each night and before a release, the full run.
name: CI
on:
  push: {branches: [main]}
  pull_request:
  schedule: [{cron: "17 2 * * *"}]
  workflow_call:
permissions: {contents: read}
jobs:
  ci:
    runs-on: ubuntu-24.04
    container:
      image: python:3.14-bookworm # its glibc decides with which systems the wheels work
      options: --init --cap-add SYS_PTRACE # tests leave orphans behind, and cut the connections of other processes
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v4
      - uses: actions/cache@v4
        with:
          path: |
            build/ccache
            build/objects
            build/pip
          key: ci-${{ hashFiles('ext/**', 'setup.py', 'pyproject.toml') }}
          restore-keys: ci-
      - uses: actions/setup-go@v6
        with: {go-version: "1.27", cache: false}
      - uses: mamba-org/setup-micromamba@v2 # for the compiler and the servers
      - run: .ci/install-gcc /opt/gcc && echo /opt/gcc/bin >>"$GITHUB_PATH"
      - run: PIP_CACHE_DIR="$PWD/build/pip" .ci/run
        if: github.event_name != 'schedule' && github.ref_type != 'tag'
      - run: PIP_CACHE_DIR="$PWD/build/pip" COVERAGE="$GITHUB_STEP_SUMMARY" .ci/run full
        if: github.event_name == 'schedule' || github.ref_type == 'tag'
