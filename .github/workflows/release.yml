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
  version:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v6
      # A test compares the packages' manifests with this version.
      - name: Compare the tag with the version in Cargo.toml
        run: |
          version=$(cargo pkgid --package kafka-playground-cli | sed 's/.*[#@]//')
          [ "$TAG" = "v$version" ] || { echo "found the tag $TAG, expected v$version"; exit 1; }
  test:
    needs: version
    uses: ./.github/workflows/ci.yml
  draft:
    needs: test
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v6
      - run: awk -v version="${TAG#v}" '/^## / { found = $2 == version; next } found' CHANGELOG.md > notes.md
      - run: grep -q . notes.md || { echo "CHANGELOG.md has no notes under \"## ${TAG#v}\""; exit 1; }
      - run: gh release create "$TAG" --draft --verify-tag --title "$TAG" --notes-file notes.md
  packages:
    needs: draft
    strategy:
      matrix:
        system: [ubuntu-24.04, ubuntu-24.04-arm, macos-latest, macos-15-intel, windows-latest]
    runs-on: ${{ matrix.system }}
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-java@v5
        with: { distribution: temurin, java-version: "17" }
      - uses: actions/setup-python@v6
        with: { python-version: "3.11" }
      - uses: actions/setup-node@v6
        with: { node-version: "20" }
      - name: Install what the static build and its test need
        if: runner.os == 'Linux'
        run: |
          sudo apt-get update && sudo apt-get install --yes musl-tools socat
          sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - name: Check that links from other systems open
        if: runner.os == 'Windows'
        run: cargo test --package kafka-lab --test lab links::
      - run: cargo xtask package ${{ runner.os != 'Windows' && '--test' || '' }}
      # Every system packs the launcher, whose file name has no platform. One copy is enough.
      - run: rm target/packages/kafka-playground-[0-9]*.tgz
        if: matrix.system != 'ubuntu-24.04'
      - run: gh release upload "$TAG" target/packages/*.{tar.gz,whl,tgz}
  publish:
    needs: packages
    runs-on: ubuntu-latest
    steps:
      - run: gh release edit "$TAG" --draft=false

  # Each of these jobs runs once its variable is set. docs/guides/publish.md says how to set up the accounts.
  pypi:
    needs: publish
    if: vars.PUBLISH_PYPI == 'true'
    runs-on: ubuntu-latest
    permissions: { contents: read, id-token: write }
    steps:
      - run: gh release download "$TAG" --pattern '*.whl' --dir dist
      - uses: pypa/gh-action-pypi-publish@release/v1
  npm:
    needs: publish
    if: vars.PUBLISH_NPM == 'true'
    runs-on: ubuntu-latest
    permissions: { contents: read, id-token: write }
    steps:
      # Trusted publishing needs npm 11.5.1 or later, which this version includes.
      - uses: actions/setup-node@v6
        with: { node-version: "24" }
      - run: gh release download "$TAG" --pattern '*.tgz'
      - name: Publish the programs, and then the package that depends on them
        run: |
          for file in ./kafka-playground-[a-z]*.tgz ./kafka-playground-[0-9]*.tgz; do npm publish --access public "$file"; done
  maven:
    needs: publish
    if: vars.PUBLISH_MAVEN == 'true'
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: "17"
          server-id: central
          server-username: CENTRAL_USERNAME
          server-password: CENTRAL_PASSWORD
          gpg-private-key: ${{ secrets.GPG_PRIVATE_KEY }}
      - run: |
          for platform in linux-x64 linux-arm64 macos-x64 macos-arm64 windows-x64; do
            mkdir -p "programs/$platform"
            gh release download "$TAG" --pattern "kafka-playground-$platform.tar.gz" --output - | tar xz -C "programs/$platform"
            mv "programs/$platform"/kafka-playground* "programs/$platform/kafka-playground-$platform"
          done
          sed -i "s|OWNER/REPOSITORY|$GH_REPO|; s|OWNER|$GITHUB_REPOSITORY_OWNER|" packages/java/pom.xml
      - run: mvn --batch-mode --file packages/java --activate-profiles central deploy "-Dprograms=$PWD/programs"
        env:
          CENTRAL_USERNAME: ${{ secrets.CENTRAL_USERNAME }}
          CENTRAL_PASSWORD: ${{ secrets.CENTRAL_PASSWORD }}
          MAVEN_GPG_PASSPHRASE: ${{ secrets.GPG_PASSPHRASE }}
  image:
    needs: publish
    if: vars.IMAGE_REGISTRY != ''
    runs-on: ubuntu-latest
    permissions: { contents: read, packages: write }
    env:
      REGISTRY: ${{ vars.IMAGE_REGISTRY }}
    steps:
      - uses: actions/checkout@v6
      - uses: docker/setup-buildx-action@v3
      - working-directory: packages/container
        run: |
          mkdir linux-amd64 linux-arm64
          gh release download "$TAG" --pattern kafka-playground-linux-x64.tar.gz --output - | tar xz -C linux-amd64
          gh release download "$TAG" --pattern kafka-playground-linux-arm64.tar.gz --output - | tar xz -C linux-arm64
          echo "$GH_TOKEN" | docker login "$REGISTRY" --username "$GITHUB_ACTOR" --password-stdin
          image="$REGISTRY/${GH_REPO,,}"
          docker buildx build --platform linux/amd64,linux/arm64 --tag "$image:${TAG#v}" --tag "$image:latest" --push .
