name: CI

on:
  push:
    branches: [main]
    tags: ['v*']
  pull_request:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    env:
      # Every group runs at night, on request, and for the tag of a release.
      FULL: ${{ github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' || github.ref_type == 'tag' }}
    # The setup downloads the engine's source and the other builds of libdqlite from Debian 12's archive.
    container:
      image: debian:12
      # --privileged: the tests create network namespaces and mount file systems.
      # --init: the tests kill daemons, whose orphaned children must be reaped.
      # --volume: Buildah mounts overlays in /tmp, which is impossible on the container's own overlay.
      options: --privileged --init --volume /tmp
    steps:
      # This comes first, because the checkout has no .git folder unless git is installed.
      - name: Install the programs that the tests call
        env:
          DEBIAN_FRONTEND: noninteractive
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends \
            build-essential ca-certificates curl git iproute2 libsqlite3-dev nftables openssl procps python3 \
            sqlite3 systemd xz-utils
          # The workspace belongs to the runner's user, and the job runs as root.
          git config --system --add safe.directory '*'

      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false

      - uses: actions/setup-node@v4
        with:
          node-version: 20

      - uses: mamba-org/setup-micromamba@v2
        if: env.FULL == 'true'
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
          generate-run-shell: false
          post-cleanup: none

      - run: .ci/run
        if: env.FULL != 'true'
        timeout-minutes: 30

      - run: .ci/run --full
        if: env.FULL == 'true'
