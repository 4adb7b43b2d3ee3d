# Runs the long form of each command of `.ci/run`, and tests the installation, once a week.
name: Weekly
on:
  schedule:
    - cron: "17 4 * * 1"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  long:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        task:
          - test --long
          - lint --long
          - clients --all
          - clients --failures
          - clients --verdicts --all
          - examples --all
          - package --quick --test
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-java@v5
        with: { distribution: temurin, java-version: "17" }
      - uses: actions/setup-python@v6
        with: { python-version: "3.11" }
      - uses: actions/setup-node@v6
        with: { node-version: "20" }
      - uses: actions/setup-go@v6
        with: { go-version-file: tests/clients/go/go.mod, cache: false }
      - run: sudo apt-get update && sudo apt-get install --yes fonts-noto-cjk
        if: startsWith(matrix.task, 'test')
      - run: cargo xtask ${{ matrix.task }}
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: logs ${{ matrix.task }}
          path: |
            target/clients/*.log
            target/clients/examples/*-*-*/
  install:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      # Cargo can't fetch from a shallow clone.
      - uses: actions/checkout@v6
        with: { fetch-depth: 0 }
      - run: sudo apt-get update && sudo apt-get install --yes fonts-noto-cjk
      - run: cargo xtask install-test
