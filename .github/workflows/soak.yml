# Plays fresh seeds of the simulation each night. test/simulation/README.md says what to do with a failure.
name: soak
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  soak:
    strategy:
      fail-fast: false
      # Each job begins at a random seed.
      matrix:
        job: [1, 2, 3, 4]
    runs-on: ubuntu-latest
    timeout-minutes: 80
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
          cache: npm
      - run: npm ci
      - run: npm run soak -- --minutes 60
