#!/usr/bin/env bash
# Fails unless the tag is `v` and the version of runner, which the packages and `runner --version` show.
set -euo pipefail

tag=${1:?the tag}
# pkgid reads the version from Cargo.lock, so that file must be up to date.
cargo fetch --locked --quiet
id=$(cargo pkgid --package runner)
version=${id##*[#@]}
if [ "$tag" != "v$version" ]; then
    echo "the tag is $tag, but Cargo.toml has the version $version; change the version, or tag the commit as v$version" >&2
    exit 1
fi
