/** Conformance cases for standard output and standard error. */
import type { Case } from '../case.ts';

/** Cases in which output goes to a pipe, a file or a device, or to a reader that exits early. */
export const outputCases: readonly Case[] = [
  { name: 'writes nothing', run: 'exec $dsh true', expected: { stdout: '' } },
  {
    name: 'writes output without a final newline',
    run: "exec $dsh printf 'a\\nb'",
    expected: { stdout: 'a\nb' },
  },
  {
    name: 'writes every byte value',
    run: 'exec $dsh perl -e "print map chr, 0..255"',
    expected: {
      stdout: Array.from({ length: 256 }, (_, index) => String.fromCharCode(index)).join(''),
    },
  },
  { name: 'writes 64 MiB to a pipe', run: 'exec $dsh seq 8000000 > >(sha256sum)' },
  {
    name: 'writes 64 MiB to a file',
    run: '$dsh seq 8000000 >big; echo $?; sha256sum <big; rm big',
  },
  {
    name: 'writes 16 MiB to stderr',
    run: "exec $dsh sh -c 'seq 2000000 >&2' 2> >(sha256sum >&2)",
    expected: { stderr: /./ },
  },
  {
    name: 'preserves the order of single-byte writes',
    run: `exec $dsh perl -e '$| = 1; print chr(97 + $_ % 26) for 0..9999' > >(sha256sum)`,
  },
  {
    name: 'delivers all lines from concurrent writers',
    run: "exec $dsh sh -c 'for i in 1 2 3 4 5 6 7 8; do seq $i 8 4000 & done; wait' > >(sort -n | sha256sum)",
  },
  {
    name: 'keeps stdout and stderr separate',
    run: "exec $dsh sh -c 'echo out; echo err >&2; echo more'",
    expected: { stdout: 'out\nmore\n', stderr: 'err\n' },
  },
  {
    name: 'writes large outputs to stdout and stderr concurrently',
    run: "exec $dsh sh -c 'seq 300000 & seq 300000 600000 >&2; wait' > >(sha256sum) 2> >(sha256sum >&2)",
    expected: { stderr: /./ },
  },
  {
    name: 'writes stdout and stderr to one file concurrently',
    run: "$dsh sh -c 'seq 1000 & seq 1000 >&2; wait' >both 2>&1; echo $?; sort -n both >sorted; rm both",
  },
  {
    name: 'preserves the order of stdout and stderr in one file or pipe',
    run: `line='for i in 1 2 3; do echo out $i; echo err $i >&2; done'
      $dsh sh -c "$line" 2>&1 | cat; $dsh sh -c "$line" >both 2>&1; cat both; rm both`,
    expected: { stdout: 'out 1\nerr 1\nout 2\nerr 2\nout 3\nerr 3\n'.repeat(2) },
  },
  {
    name: 'writes to a file',
    run: '$dsh echo x >file; exec cat file',
    expected: { stdout: 'x\n' },
  },
  {
    name: 'appends to a file',
    run: 'echo a >file; $dsh echo b >>file; echo c >>file; cat file',
    expected: { stdout: 'a\nb\nc\n' },
  },
  {
    name: 'shares the file offset with other writers',
    run: '{ echo a; $dsh echo b; echo c; $dsh echo d; } >file; cat file',
    expected: { stdout: 'a\nb\nc\nd\n' },
  },
  { name: 'writes to /dev/null', run: 'exec $dsh seq 100000 >/dev/null 2>&1' },
  {
    name: 'fails on a full disk',
    run: 'exec $dsh echo x >/dev/full',
    expected: { exit: 1, stderr: /No space left on device/ },
    difference: {
      on: ['remote'],
      stderr: /^dsh: standard output: No space left on device\n$/i,
      reason: 'local write errors',
    },
  },
  {
    name: 'fails to write to a closed stdout',
    run: 'exec $dsh echo x >&-',
    expected: { exit: 1, stderr: /Bad file descriptor/ },
  },
  { name: 'succeeds with closed outputs that are never written', run: 'exec $dsh true >&- 2>&-' },
  {
    name: 'gets SIGPIPE if the reader exits early',
    run: '$dsh yes | head -1; echo $PIPESTATUS',
    expected: { stdout: 'y\n141\n' },
  },
  {
    name: 'gets SIGPIPE if the reader exits after 1 MiB',
    run: '$dsh seq 10000000 | head -c 1M | sha256sum; echo $PIPESTATUS',
    expected: { stdout: /\n141\n$/ },
  },
  {
    name: 'gets SIGPIPE if the reader has already exited',
    run: 'mkfifo pipe; exec 5<>pipe 6>pipe 5>&-; rm pipe; exec $dsh yes >&6',
    expected: { exit: 'SIGPIPE' },
  },
  {
    name: 'gets SIGPIPE if the reader of stderr exits early',
    run: "$dsh sh -c 'yes >&2' 2>&1 >/dev/null | head -1; echo $PIPESTATUS",
    expected: { stdout: 'y\n141\n' },
  },
  {
    name: 'gets a write error if the reader exits and SIGPIPE is ignored',
    run: `$dsh bash -c 'trap "" PIPE; while echo y; do :; done 2>/dev/null; exit 7' | head -1; echo $PIPESTATUS`,
    expected: { stdout: 'y\n7\n' },
  },
  {
    name: 'waits for a slow reader',
    run: '$dsh seq 1000000 | { read -r a; await [ -p /dev/stdin ]; sha256sum; }; echo $PIPESTATUS',
  },
  {
    name: 'works in the middle of a pipeline',
    run: 'seq 100000 | $dsh sort -rn | $dsh head -3',
    expected: { stdout: '100000\n99999\n99998\n' },
  },
  {
    name: 'reopens /dev/stdout',
    run: "exec $dsh sh -c 'echo a; echo b >/dev/stdout; echo c | tee /dev/stdout'",
    expected: { stdout: 'a\nb\nc\nc\n' },
  },
  {
    name: 'reopens /dev/stderr',
    run: "exec $dsh sh -c 'echo a >/dev/stderr; echo b | tee /dev/stderr'",
    expected: { stdout: 'b\n', stderr: 'a\nb\n' },
  },
  {
    name: 'writes through /dev/fd and /proc/self/fd',
    run: "exec $dsh sh -c 'echo a >/dev/fd/2; echo b >/proc/self/fd/1'",
    expected: { stdout: 'b\n', stderr: 'a\n' },
  },
  {
    name: 'can detect that the standard streams are pipes',
    run: "exec $dsh sh -c 'for fd in 0 1 2; do test -p /dev/fd/$fd && echo $fd; test -t $fd && echo terminal; done'",
    expected: { stdout: '0\n1\n2\n', exit: 1 },
  },
  {
    name: 'can detect that stdout is a file',
    run: "$dsh sh -c 'test -f /dev/stdout' >file; echo $?",
    expected: { stdout: '0\n' },
    difference: { on: ['remote'], stdout: '1\n', reason: 'pipes instead of files' },
  },
];
