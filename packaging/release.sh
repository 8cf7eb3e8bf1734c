#!/bin/sh
# Usage: release.sh KEY NODE_DIST
#
# Builds all release packages from a clean tree, tests them, and signs their checksums with an ssh
# key. Users verify the signature with `ssh-keygen -Y verify`.
set -eu
cd "$(dirname "$0")/.."
version=$(sed -n 's/^ *"version": "\(.*\)",$/\1/p' package.json)

fail() {
  echo "release: $1" >&2
  exit 1
}

[ -f "${1-}" ] || fail "'${1-}': expected an ssh key file: make release KEY=~/.ssh/id_ed25519"
[ -d "${2-}" ] || fail "'${2-}': expected a directory with the official Node.js tarballs: make release NODE_DIST=DIR"
[ -z "$(git status --porcelain)" ] || fail 'the working tree has uncommitted changes'
grep -q "^## $version " CHANGELOG.md || fail "CHANGELOG.md has no section for $version"
# A release must tell people where to report vulnerabilities.
grep -q '@' SECURITY.md || fail 'SECURITY.md has no address for vulnerability reports: add one'

npm install --no-save --loglevel=error
npm run --silent check
npm run --silent build >/dev/null
# Unset NODE_DIST, which make exports, so that the tests build single-architecture archives.
env -u NODE_DIST npx vitest run test/e2e/install/packages.test.ts test/e2e/dshctl/up.test.ts test/e2e/install/runtime.test.ts
archive=$(make -s archive NODE_DIST="$2")
deb=$(make -s deb)
npm=$(node packaging/npm.mjs "$archive")
cd build
sha256sum "${archive##*/}" "${deb##*/}" "${npm##*/}" >SHA256SUMS
rm -f SHA256SUMS.sig
ssh-keygen -q -Y sign -f "$1" -n file SHA256SUMS
cat SHA256SUMS
