# Checked with actionlint. It has not run on GitHub yet: only `.ci/run` on Debian 12 is known to pass.
name: test
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  checks:
    strategy:
      fail-fast: false
      matrix:
        part:
          - quick
          - system --shard=1/4
          - system --shard=2/4
          - system --shard=3/4
          - system --shard=4/4
    runs-on: ubuntu-latest
    # `.ci/run` installs Debian's packages as root. Tests create network namespaces and sandboxes, which need privileges,
    # and stop detached services, which an init process must reap.
    container:
      image: node:26-trixie
      options: --privileged --init --shm-size=1g
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
        with:
          # Compatibility tests check out earlier releases.
          fetch-depth: 0
      # setup-python has downloads only for Ubuntu.
      - uses: astral-sh/setup-uv@v8.1.0
      - name: Install the Python of .python-version
        run: |
          uv python install --default
          uv python dir --bin >> "$GITHUB_PATH"
      - uses: actions/setup-go@v7
        with:
          go-version: stable
          cache: false
      - name: Give the clone and the home folder to root, as git and pip require
        run: chown -R root:root . "$HOME"
      - name: Install what a development machine already has
        run: apt-get update -qq && apt-get install -y -qq --no-install-recommends python3-pip python3-setuptools python3-wheel
      # It gets the real LLM server.
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
      - run: .ci/run ${{ matrix.part }}

  downloads:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
          cache: npm
      - run: npm ci
      - name: Build the npm package, both wheels, and the archive for servers
        run: |
          mkdir "$RUNNER_TEMP/release"
          npm pack --pack-destination "$RUNNER_TEMP/release"
          npm run downloads -- "$RUNNER_TEMP"/release/*.tgz
      - uses: actions/upload-artifact@v7
        with:
          name: downloads
          path: ${{ runner.temp }}/release
          retention-days: 7

  install:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
        with:
          # Compatibility tests check out earlier releases.
          fetch-depth: 0
      - uses: actions/setup-node@v7
        with:
          node-version: 26
          cache: npm
      - uses: actions/setup-python@v7
        with:
          python-version-file: .python-version
      - run: npm ci
      - name: Install the package, and search a folder through the service
        shell: bash
        run: |
          npm pack
          npm install --global ./ampmesh-*.tgz
          ampmesh up --address 127.0.0.1 --set embedder=builtin
          ampmesh add examples/team/handbook
          for _ in 1 2 3 4 5; do ampmesh search "vacation days" && break; sleep 5; done
          ampmesh search "vacation days"
          ampmesh doctor
          ampmesh down
      - name: Run the quick tier, without the tests that need Debian's tools
        if: runner.os != 'Linux'
        shell: bash
        run: env -u CI npm test
