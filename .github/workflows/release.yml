# Builds the files of a release, and attaches them to the run. Publishing them is a manual step.
name: Release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  build:
    strategy:
      matrix:
        arch: [x86_64, aarch64]
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    container:
      image: rust:1.100-bookworm
      # Building the image's root file system needs mounts.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - run: make release ARCH=${{ matrix.arch }} TAG="$GITHUB_REF_NAME"
      - uses: actions/upload-artifact@v6
        with:
          name: squall-${{ matrix.arch }}
          path: target/releases
          if-no-files-found: error
