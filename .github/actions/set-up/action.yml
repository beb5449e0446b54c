name: set-up
description: Prepares a hosted Ubuntu runner for `cargo xtask`, and restores the job's build cache.

inputs:
  packages:
    description: Further packages to install.
    default: ""

runs:
  using: composite
  steps:
    - shell: bash
      run: sudo "$GITHUB_ACTION_PATH/prepare-ubuntu.sh" $PACKAGES
      env:
        PACKAGES: ${{ inputs.packages }}
    # Installs the toolchain of rust-toolchain.toml, on which the key of the cache depends.
    - shell: bash
      run: rustup toolchain install
    # Fails if Cargo.lock is out of date, which `cargo xtask` would silently mend.
    - shell: bash
      run: cargo fetch --locked
    - uses: actions/setup-go@v6
      with:
        # The action installs exactly this patch, and forbids Go to fetch another. No module may ask for a newer one.
        go-version-file: tests/tools/packaging/go.mod
        cache-dependency-path: tests/**/go.sum
    - uses: Swatinem/rust-cache@v2
      with:
        cache-on-failure: true
        # A pull request reads the cache of main, and must not push it out.
        save-if: ${{ github.ref == 'refs/heads/main' }}
