#!/usr/bin/env bash
# Downloads the release archive for this runner. RUNNER_OS is Linux, macOS or Windows, and RUNNER_ARCH is X64 or ARM64.
set -euo pipefail
platform=$(echo "$RUNNER_OS-$RUNNER_ARCH" | tr '[:upper:]' '[:lower:]')
folder="$RUNNER_TEMP/kafka-playground"
mkdir -p "$folder"
cd "$folder"
gh release download ${VERSION:+"$VERSION"} --repo "$REPOSITORY" --pattern "kafka-playground-$platform.tar.gz" --output - | tar xz
echo "$folder" >> "$GITHUB_PATH"
