name: full

# The full tier of the tests, every night and before a release.
on:
  schedule:
    - cron: "23 2 * * *"
  workflow_call:
  workflow_dispatch:

permissions:
  contents: read

jobs:
  full:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
      - uses: ./.github/actions/set-up
      - run: cargo xtask test --full
      - run: cargo xtask lint
