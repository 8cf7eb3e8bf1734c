#!/bin/sh
# Usage: release.sh NODE_DIST
#
# Implements `make release`: builds the archive and the npm package for all architectures, the Debian package for this
# one, and their checksums, in build/release. It publishes nothing.
set -eu
cd "$(dirname "$0")/.."
if [ ! -d "${1-}" ]; then
  echo "release: '${1-}': expected a directory with the official Node.js tarballs: make release NODE_DIST=DIR" >&2
  exit 1
fi
release=$PWD/build/release
tree=$(mktemp -d)
trap 'rm -rf "$tree"' EXIT
rm -rf "$release"
mkdir -p "$release"

archive=$(node packaging/archive.mjs "$1")
tar -xf "$archive" -C "$tree" --strip-components=1
mv "$archive" "$release"
npm pack --ignore-scripts --loglevel=error --pack-destination "$release" "$tree" >/dev/null
sh packaging/deb/build.sh "$release" >/dev/null

cd "$release"
sha256sum dsh-* >SHA256SUMS
cat SHA256SUMS
