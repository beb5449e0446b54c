name: slow

# The slow proofs that a hosted runner can run. CONTRIBUTING.md lists the others.
on:
  schedule:
    - cron: "11 3 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  proof:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        command:
          - chaos --minutes 30
          - test -p runner-e2e --test engine slow_script -- --ignored
          - cosign
          - browser
    steps:
      - uses: actions/checkout@v6
      - uses: ./.github/actions/set-up
      - if: matrix.command == 'cosign'
        uses: sigstore/cosign-installer@v4.0.0
      - if: matrix.command == 'cosign'
        run: go install oras.land/oras/cmd/oras@v1.3.0
      - run: cargo xtask ${{ matrix.command }}
      # A seed does not repeat the timing, so a rejected history may never come again.
      - if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: histories-${{ strategy.job-index }}
          path: target/tmp/histories
          if-no-files-found: ignore
