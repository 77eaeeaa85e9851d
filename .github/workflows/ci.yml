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
  # Give each push its own group, because a run tests only its own changes, and GitHub drops a group's older waiting runs.
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}-${{ github.event_name == 'push' && github.sha }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  ci:
    runs-on: ubuntu-24.04
    # A change to the dependencies affects every group, which takes about five hours.
    timeout-minutes: 330
    # The setup and the tests download the engine's source and their tools from Debian 12's archive.
    container: &container
      image: debian:12
      # --privileged: the tests create network namespaces and mount file systems.
      # --init: the tests kill daemons, whose orphaned children must be reaped.
      # --volume: Buildah mounts overlays in /tmp, which is impossible on the container's own overlay.
      options: --privileged --init --volume /tmp
    steps:
      # This comes first, because the checkout has no .git folder unless git is installed.
      - &install-programs
        name: Install the programs that the tests call
        env:
          DEBIAN_FRONTEND: noninteractive
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends \
            build-essential ca-certificates curl git iproute2 libsqlite3-dev nftables openssl procps python3 \
            sqlite3 systemd xz-utils
          # The workspace belongs to the runner's user, and the job runs as root.
          git config --system --add safe.directory '*'

      - &checkout
        uses: actions/checkout@v6
        with:
          fetch-depth: 0
          persist-credentials: false

      - &node
        uses: actions/setup-node@v6
        with:
          node-version: 26

      - &micromamba
        uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
          generate-run-shell: false
          post-cleanup: none

      # Each of the three commands includes the default checks.
      - name: Run the default checks, and the tests that the changes affect
        env:
          # Empty at night, on request and for a tag, when the job `shards` runs every test.
          BASE: ${{ github.event.pull_request.base.sha || (github.ref_type == 'branch' && github.event.before) || '' }}
        run: |
          if [ -z "$BASE" ]; then
            .ci/run
          elif git merge-base "$BASE" HEAD >/dev/null 2>&1; then
            .ci/run --since "$BASE"
          else
            echo "The clone has no history of $BASE, as after a first push or a force push. Running every test."
            .ci/run --full
          fi

  # Every test runs at night, on request, and for the tag of a release.
  shards:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' || github.ref_type == 'tag'
    strategy:
      fail-fast: false
      matrix:
        shard: [base, storage, cluster, features, deployment, updates, installation]
    runs-on: ubuntu-24.04
    # A shard takes less than an hour, but longer with all failpoints.
    timeout-minutes: 150
    env:
      ALL_FAILPOINTS: ${{ github.event_name != 'workflow_dispatch' && '1' || '' }}
    container: *container
    steps:
      - *install-programs
      - *checkout
      - *node
      - *micromamba

      - run: .ci/run --shard ${{ matrix.shard }}

  # Fails on a broken link. The group `site` tests the result in a browser.
  site:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false

      - uses: actions/setup-node@v6
        with:
          node-version: 26

      - run: npm run docs:site

      - uses: actions/upload-artifact@v7
        with:
          name: site
          path: build/site
          if-no-files-found: error

  # Works on a generated project as a developer on macOS does, with the embedded engine.
  macos:
    runs-on: macos-15
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false

      - uses: actions/setup-node@v6
        with:
          node-version: 26

      - run: npm run create -- "$RUNNER_TEMP/notes"

      - name: Install, build, test and generate a migration
        run: |
          cd "$RUNNER_TEMP/notes"
          npm ci
          npm run build
          npm test
          perl -pi -e 's/^}/  \@Column("text", { nullable: true })\n  title: string;\n}/' src/notes/note.entity.ts
          npm run migration:generate -- add-title
          npm run migration:check

      - name: Run dev, write a note, and open the console
        run: |
          cd "$RUNNER_TEMP/notes"
          node_modules/.bin/microcluster dev --port 0 > dev.log 2>&1 &
          dev=$!
          trap 'kill "$dev" || true; wait; cat dev.log' EXIT
          for _ in $(seq 180); do grep -q 'Watching for changes' dev.log || sleep 1; done
          url() { grep -m 1 "$1" dev.log | grep -o 'http://[^ #]*'; }
          curl --fail --max-time 60 "$(url 'n1 .*http:')/notes" --json '{"text":"hello"}'
          curl --fail --max-time 60 "$(url 'Console')" | grep -i '<html'

  # Builds what would be published on each architecture, and tests that engine on it.
  packages:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { arch: x64, runner: ubuntu-24.04, files: '*.tgz' }
          - { arch: arm64, runner: ubuntu-24.04-arm, files: 'microcluster-engine-*.tgz' }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    # The image decides which glibc the engine needs, and which libuv and liblz4 it bundles.
    container:
      image: debian:12
      options: --privileged --init
    steps:
      - name: Install the programs that the build and the tests call
        env:
          DEBIAN_FRONTEND: noninteractive
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends \
            build-essential ca-certificates curl git libsqlite3-dev openssl procps python3 xz-utils
          git config --system --add safe.directory '*'

      - uses: actions/checkout@v6
        with:
          persist-credentials: false

      - uses: actions/setup-node@v6
        with:
          node-version: 26

      - run: npm run release -- --repository "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"

      - run: npm run demo

      # The job `ci` runs these on x64.
      - run: npm test
        if: matrix.arch == 'arm64'

      - uses: actions/upload-artifact@v7
        with:
          name: packages-${{ matrix.arch }}
          path: build/release/${{ matrix.files }}
          if-no-files-found: error

  publish:
    if: github.event_name == 'push' && github.ref_type == 'tag'
    needs: [ci, shards, packages]
    runs-on: ubuntu-24.04
    # The script waits up to 45 minutes until npm serves the engines.
    timeout-minutes: 60
    environment: release
    permissions:
      contents: read
      # Authenticates the job for trusted publishing, and signs the provenance statements.
      id-token: write
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false

      # Trusted publishing needs npm 11.5.1 or later, which Node 26 includes.
      - uses: actions/setup-node@v6
        with:
          node-version: 26

      - uses: actions/download-artifact@v8
        with:
          pattern: packages-*
          merge-multiple: true
          path: build/release

      - run: node scripts/publish.mjs --from build/release --tag "$GITHUB_REF_NAME" --provenance
