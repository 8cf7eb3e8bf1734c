#!/bin/sh
# The `nodejs` step of test.mjs. It runs `npm test` on the newest Node.js that dsh supports, except
# for the native tests.
set -eu
programs=/opt/dsh-test/nodejs/bin
if ! [ -x $programs/node ]; then
  echo 'test: skipped the newest Node.js; as root, run: npm run provision -- conda:nodejs' >&2
  # See SKIPPED_STATUS in test.mjs.
  exit 77
fi
links=$(mktemp -d)
# The build records its Node.js, so it must be repeated afterward.
trap 'rm -r "$links"; node tools/build/ensure-build.mjs' EXIT
chmod 755 "$links"
# Link only these programs, because the environment also contains openssl and other tools.
ln -s $programs/node $programs/npm $programs/npx "$links"
PATH=$links:$PATH npm test -- test/unit test/spec-1998 test/e2e
