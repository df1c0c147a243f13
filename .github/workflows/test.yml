# Checked with actionlint. It has not run on GitHub yet, so only Linux is known to pass.
name: test
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
        with:
          # Compatibility tests check out earlier releases.
          fetch-depth: 0
      - uses: actions/setup-node@v4
        with:
          node-version: 24
          cache: npm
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
      - run: npm test
