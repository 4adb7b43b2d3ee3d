# Creates a release for each version tag, such as v0.2.0. The release notes are the section "## 0.2.0" of CHANGELOG.md.
name: Release
on:
  push:
    tags: ["v*"]
permissions:
  contents: write
env:
  GH_REPO: ${{ github.repository }}
  GH_TOKEN: ${{ github.token }}
  TAG: ${{ github.ref_name }}
jobs:
  draft:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v6
      - run: awk -v version="${TAG#v}" '/^## / { found = $2 == version; next } found' CHANGELOG.md > notes.md
      - run: grep -q . notes.md || { echo "CHANGELOG.md has no notes under \"## ${TAG#v}\""; exit 1; }
      - run: gh release create "$TAG" --draft --verify-tag --title "$TAG" --notes-file notes.md
  program:
    needs: draft
    strategy:
      matrix:
        include:
          # The binary runs on the OS version that it is built on, and on newer ones.
          - { system: ubuntu-24.04, file: kafka-playground-linux-x64.tar.gz }
          - { system: ubuntu-24.04-arm, file: kafka-playground-linux-arm64.tar.gz }
          - { system: macos-latest, file: kafka-playground-macos-arm64.tar.gz }
          - { system: windows-latest, file: kafka-playground-windows-x64.zip }
    runs-on: ${{ matrix.system }}
    defaults:
      run:
        shell: bash
    env:
      FILE: ${{ matrix.file }}
    steps:
      - uses: actions/checkout@v6
      - run: cargo xtask dist
      - run: mkdir release && cp target/kafka-playground* LICENSE-* release
      - run: tar -czf "$FILE" -C release .
        if: runner.os != 'Windows'
      - run: cd release && 7z a "../$FILE" ./*
        if: runner.os == 'Windows'
      - run: gh release upload "$TAG" "$FILE"
  publish:
    needs: program
    runs-on: ubuntu-latest
    steps:
      - run: gh release edit "$TAG" --draft=false
