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
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
        with:
          # cargo cannot install from a shallow clone.
          fetch-depth: 0
      - run: sudo apt-get update && sudo apt-get install --yes rpm qemu-user strace
      - run: cargo xtask lint built-in
      - run: cargo xtask dist
      - run: sudo env "PATH=$PATH" "HOME=$HOME" cargo xtask installed
      - uses: actions/upload-artifact@v4
        with:
          name: package
          path: target/dist/package

  draft:
    if: github.ref_type == 'tag'
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: package
      - run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --draft --generate-notes ./*
        env:
          GH_TOKEN: ${{ github.token }}
