#!/bin/sh
# Runs tests of the native programs with every process under valgrind. The reports are saved in
# build/native/valgrind, one file per process. Any invalid access or leak fails the check.
set -eu
cd "$(dirname "$0")/.."
build=$PWD/build/native

# Reports skipped tests. Usage: skipped REASON TESTS
skipped() {
  printf 'check-valgrind: skipped %s: %s\n' "$2" "$1" >&2
}

command -v valgrind >/dev/null || {
  skipped 'needs valgrind' 'all tests'
  # See SKIPPED_STATUS in tools/ci/test.mjs.
  exit 77
}
logs=$build/valgrind
rm -rf "$logs"
mkdir -p "$logs"
# Some tests run the programs as another user.
chmod 1777 "$logs"

# Creates $build/NAME-valgrind, which runs PROGRAM under valgrind. Usage: wrap NAME PROGRAM
#
# Only definite leaks are shown, because tsearch(3) stores a flag inside its pointers, which makes
# valgrind report its memory as possibly lost. --run-libc-freeres=no disables libc's cleanup at
# exit, which would drop the pointer to the environment and so make the environment look leaked.
wrap() {
  cat >"$build/$1-valgrind" <<END
#!/bin/sh
exec valgrind -q --leak-check=full --show-leak-kinds=definite \\
  --run-libc-freeres=no --log-file='$logs/%p' '$2' "\$@"
END
  chmod 755 "$build/$1-valgrind"
}
# valgrind can replace malloc only in a dynamically linked program.
dynamic=$build/dynamic/$(uname -m)
make --no-print-directory -s -j "$(nproc)" -C native STATIC= CFLAGS=-g BUILD="$dynamic"
# Mimic an installation, with Node.js next to the client and the scripts one level up.
ln -sf "$PWD/dist/$(uname -m)/node" "$dynamic"
ln -sf "$PWD/dist/agent.cjs" "$build/dynamic"
wrap dshexec-serve "$dynamic/dshexec-serve"
wrap dsh "$dynamic/dsh"

# The sanitizers find everything except reads of uninitialized memory, so valgrind runs only the
# tests that cover the most code.
files='test/native/runner/job/job test/native/runner/job/terminal test/native/client/remote/relay test/native/client/request/request
  test/native/runner/launch/launch test/native/runner/channel-close test/native/runner/supervisor/coherence-check test/native/client/coherence/coherence
  test/native/client/coherence/argument-files test/native/client/local/run-local test/native/client/streams/terminal'
set --
for file in $files; do set -- "$@" "$file.test.ts"; done

# Skip the tests that need something that is impossible under valgrind: an exec that fails halfway,
# closed descriptors, open file limits, stopping on ^Z, a shell without a working directory, and a command that
# inherits no extra descriptor (valgrind leaves its log open).
skipped 'valgrind cannot run them' 'the tests that -t excludes below'
DSH_TEST_NATIVE=$build/dshexec-serve-valgrind DSH_TEST_NATIVE_CLIENT=$build/dsh-valgrind \
  npx vitest run --project native --testTimeout=300000 --hookTimeout=300000 \
  -t '^(?!.*(without its interpreter|argument list that is too long|<&-|gets any bytes in its|leak no descriptors|that was removed|\^Z.*stops dsh))' \
  "$@"

# Older versions lack pidfd_open(2) and openat2(2), and warn in five lines. The programs then do without them.
find "$logs" -type f -exec sed -i '/WARNING: unhandled .* syscall: 43[47]$/,+4d' {} +
# With -q, valgrind writes only errors.
if find "$logs" -type f -size +0 | grep .; then
  echo 'check-valgrind: valgrind found errors; see the files listed above' >&2
  exit 1
fi
echo "check-valgrind: no errors in $(find "$logs" -type f | wc -l) processes"
