# The same command as on a developer's machine: .ci/real VERSION
name: Real TiKV and TiDB
on:
  schedule:
    - cron: "17 3 * * 1,4"
  workflow_dispatch:
permissions: {contents: read}
jobs:
  real:
    strategy:
      fail-fast: false
      matrix:
        version: [v7.5.7, v8.5.3] # releases with long-term support
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with: {python-version-file: .python-version}
      - name: Install TiUP
        run: |
          curl --proto '=https' --tlsv1.2 -sSf -o "$RUNNER_TEMP/install.sh" https://tiup-mirrors.pingcap.com/install.sh
          sh "$RUNNER_TEMP/install.sh"
          echo "$HOME/.tiup/bin" >>"$GITHUB_PATH"
      - run: sudo apt-get update -qq && sudo apt-get install -qq -y --no-install-recommends mariadb-client-core
      - uses: mamba-org/setup-micromamba@v2
      - run: .ci/install-gcc /opt/gcc && echo /opt/gcc/bin >>"$GITHUB_PATH"
      - run: make dev
      - run: .ci/real ${{ matrix.version }} --basetemp "$RUNNER_TEMP/real"
      - name: Keep the logs of PD and TiKV
        if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ matrix.version }}
          path: ${{ runner.temp }}/real/**/*.log
          retention-days: 14
