# The parts of `make ci`, side by side.
name: CI
on:
  push: {branches: [main]}
  pull_request:
  workflow_call:
permissions: {contents: read}
jobs:
  ci:
    name: ${{ matrix.part }}
    strategy:
      fail-fast: false
      matrix:
        part: [readme, tests, lint, package]
    runs-on: ubuntu-24.04
    container:
      image: python:3.11-bookworm # its glibc decides with which systems the wheels work
      options: --init --cap-add SYS_PTRACE # tests leave orphans behind, and cut the connections of other processes
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - uses: actions/cache@v4
        with:
          path: |
            build/ccache
            build/pip
          key: ${{ matrix.part }}-${{ hashFiles('ext/**', 'setup.py', 'pyproject.toml') }}
          restore-keys: ${{ matrix.part }}-
      - uses: mamba-org/setup-micromamba@v2 # for .ci/install-servers
        if: matrix.part != 'lint'
      - run: PIP_CACHE_DIR="$PWD/build/pip" COVERAGE="$GITHUB_STEP_SUMMARY" .ci/run ${{ matrix.part }}
