name: Nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  check:
    name: ${{ matrix.name }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - { name: all, command: SQUALL_TEST_NO_SKIPS=1 make test-all }
          - { name: released, command: make test-released }
          - { name: crates, command: make test-crates }
          - { name: advisories, command: SQUALL_CHECK_ADVISORIES=1 make lint }
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    container:
      image: rust:1.100-bookworm
      # Tests create network namespaces and mount file systems.
      options: --privileged --init --shm-size 2g
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - run: ${{ matrix.command }}
      - uses: actions/upload-artifact@v6
        if: failure()
        with:
          name: results-${{ matrix.name }}
          path: target/results
