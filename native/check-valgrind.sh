#!/bin/sh
# Runs tests of the native programs, with each of their processes under valgrind. Its reports are
# kept in build/native/valgrind, one file per process. Any invalid access or leak fails the check.
set -eu
cd "$(dirname "$0")/.."
build=$PWD/build/native

# Usage: skipped REASON WHAT.
skipped() {
  printf 'check-valgrind: skipped %s: %s\n' "$2" "$1" >&2
}

command -v valgrind >/dev/null || {
  skipped 'needs valgrind' 'all tests'
  exit 0
}
logs=$build/valgrind
rm -rf "$logs"
mkdir -p "$logs"
# Some tests run the programs as another user.
chmod 1777 "$logs"

# Creates $build/NAME-valgrind, which runs a program under valgrind. It shows only what is certainly lost:
# tsearch(3) keeps a mark in its pointers, and valgrind no longer takes them for such. Nor does libc free its
# own memory before, since it forgets the environment then.
wrap() {
  cat >"$build/$1-valgrind" <<END
#!/bin/sh
exec valgrind -q --leak-check=full --show-leak-kinds=definite \\
  --run-libc-freeres=no --log-file='$logs/%p' '$2' "\$@"
END
  chmod 755 "$build/$1-valgrind"
}
# valgrind replaces malloc only in a program that is linked dynamically.
dynamic=$build/dynamic/$(uname -m)
make --no-print-directory -s -j "$(nproc)" -C native STATIC= BUILD="$dynamic"
# An installation has the runtime beside the client, and the scripts above.
ln -sf "$PWD/dist/$(uname -m)/node" "$dynamic"
ln -sf "$PWD/dist/agent.cjs" "$build/dynamic"
wrap dshexec-serve "$dynamic/dshexec-serve"
wrap dsh "$dynamic/dsh"

# The sanitizers find everything but the use of memory that was never written. So these are only the
# tests that run most of the code.
files='test/native/runner/job test/native/runner/terminal test/native/client/dispatch test/native/client/request'
more='test/native/runner/prepare test/native/runner/channel-end test/native/runner/coherence test/native/client/coherence
  test/native/client/known-files test/native/client/run-here test/native/client/terminal'
if [ -n "${DSH_TEST_CI-}" ]; then
  skipped 'too slow for CI; run npm run test:all' "$more"
  more=
fi
set --
for file in $files $more; do set -- "$@" "$file.test.ts"; done

# Left out are tests of what valgrind itself cannot do: an exec that fails halfway, closed descriptors,
# limits of open files, a shell without a directory, a command without the descriptor of valgrind's own
# log.
skipped 'valgrind cannot run them' 'the tests that -t excludes below'
DSH_TEST_NATIVE=$build/dshexec-serve-valgrind DSH_TEST_NATIVE_CLIENT=$build/dsh-valgrind \
  npx vitest run --project unit --testTimeout=300000 --hookTimeout=300000 \
  -t '^(?!.*(without its interpreter|than the system takes|<&-|runs here has it|leave nothing open|that was removed))' \
  "$@"

# With -q, valgrind writes only errors.
if find "$logs" -type f -size +0 | grep .; then
  echo 'check-valgrind: errors, in the files named above' >&2
  exit 1
fi
echo "check-valgrind: no error in $(find "$logs" -type f | wc -l) processes"
