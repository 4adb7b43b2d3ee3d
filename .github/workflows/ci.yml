# Checks every change, and every release before it is built. rustup installs the toolchain of rust-toolchain.toml.
name: CI
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
permissions:
  contents: read
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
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
      - run: .ci/run
  # Pages and the release enforce the size limits, which need the optimised site.
  size:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      - run: cargo xtask dist --page
