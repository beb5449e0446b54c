name: release

# The weekly run publishes nothing. It shows early if a way of installing has broken.
on:
  push:
    tags: ["v*"]
  schedule:
    - cron: "43 4 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  tag:
    if: github.ref_type == 'tag'
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v6
      - run: rustup toolchain install
      - run: .github/check-tag.sh "$GITHUB_REF_NAME"

  test:
    needs: tag
    uses: ./.github/workflows/full.yml

  advisories:
    uses: ./.github/workflows/advisories.yml

  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
        with:
          # cargo cannot install from a shallow clone.
          fetch-depth: 0
      - uses: ./.github/actions/set-up
        with:
          packages: rpm qemu-user strace
      - run: cargo xtask lint built-in
      - run: cargo xtask dist
      - run: sudo env "PATH=$PATH" "HOME=$HOME" cargo xtask installed
      # The caches are saved by the runner's own user, who must be able to read what root has built.
      - if: always()
        run: sudo chown -R "$USER" target ~/.cargo ~/.cache
      - run: cargo xtask docs
      - run: tar --create --gzip --file target/dist/package/runner-manual.tar.gz --directory target site
      - uses: actions/upload-artifact@v6
        with:
          name: package
          path: target/dist/package

  draft:
    if: github.ref_type == 'tag'
    needs: [test, advisories, build]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          name: package
      - run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --draft --generate-notes ./*
        env:
          GH_TOKEN: ${{ github.token }}
