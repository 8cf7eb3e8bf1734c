/** Conformance cases for standard input. */
import type { Case } from '../case.ts';

const bytes64M = 'head -c 64M /dev/zero';

/** Cases in which stdin is a pipe, a file or a device, or is closed. */
export const inputCases: readonly Case[] = [
  { name: 'reads an empty pipe', run: 'exec $dsh cat', expected: { stdout: '' } },
  {
    name: 'reads a line',
    run: 'exec $dsh cat',
    input: 'a line\n',
    expected: { stdout: 'a line\n' },
  },
  {
    name: 'reads input without a final newline',
    run: 'exec $dsh cat',
    input: 'a',
    expected: { stdout: 'a' },
  },
  {
    name: 'reads every byte value',
    run: 'exec $dsh od -An -v -tx1',
    input: Array.from({ length: 256 }, (_, index) => String.fromCharCode(index)).join(''),
  },
  {
    name: 'reads 64 MiB',
    run: `${bytes64M} | $dsh sha256sum; echo $PIPESTATUS`,
  },
  {
    name: 'copies 64 MiB from stdin to stdout',
    run: `seq 8000000 | $dsh cat | sha256sum; echo $PIPESTATUS`,
  },
  {
    name: 'lets the writer of a small unread input succeed',
    run: "{ echo x; >written; } | $dsh sh -c 'until [ -e written ]; do sleep 0.01; done'; echo $PIPESTATUS",
    expected: { stdout: '0\n' },
  },
  {
    name: 'sends SIGPIPE to the writer of an endless unread input',
    run: 'yes | $dsh true; echo $PIPESTATUS',
    expected: { stdout: '141\n' },
  },
  {
    name: 'sends SIGPIPE to the writer of a partly read input',
    run: 'yes | $dsh head -3; echo $PIPESTATUS',
    expected: { stdout: 'y\ny\ny\n141\n' },
  },
  {
    name: 'keeps running after closing stdin',
    run: `yes | $dsh sh -c 'exec <&-; until [ -e go ]; do sleep 0.01; done; echo on' & await [ -p /dev/stdin ]
      >go; wait $!; echo $?`,
    expected: { stdout: 'on\n0\n' },
  },
  {
    name: 'streams input and sees EOF when the writer closes',
    run: `mkfifo in; $dsh cat <in >out & exec 5>in; echo a >&5; await grep -qs a out; echo b >&5
      await grep -qs b out; exec 5>&-; wait $!; echo $?; rm in`,
    expected: { stdout: '0\n' },
  },
  {
    name: 'supports an interactive dialog',
    run: "exec $dsh sh -c 'echo name?; read name; echo hello $name; read more || echo bye'",
    steps: [{ after: 'name?\n', input: 'dsh\n' }],
    expected: { stdout: 'name?\nhello dsh\nbye\n' },
  },
  {
    name: 'works as a coprocess',
    run: `coproc { exec $dsh sed -u s/a/b/; }; echo a >&\${COPROC[1]}; read -r line <&\${COPROC[0]}; echo $line
      pid=$COPROC_PID; eval "exec \${COPROC[1]}>&-"; wait $pid; echo $?`,
    expected: { stdout: 'b\n0\n' },
  },
  {
    name: 'reads a file',
    run: 'seq 5 >file; exec $dsh cat <file',
    expected: { stdout: '1\n2\n3\n4\n5\n' },
  },
  { name: 'reads an empty file', run: '>file; exec $dsh wc -c <file', expected: { stdout: '0\n' } },
  {
    name: 'starts at the current file offset',
    run: 'printf "one\\ntwo\\n" >file; { read -r line; exec $dsh cat; } <file',
    expected: { stdout: 'two\n' },
  },
  {
    name: 'leaves the unread part of a file to the next command',
    run: 'seq 5 >file; { $dsh head -1; cat; } <file',
    expected: { stdout: '1\n2\n3\n4\n5\n' },
  },
  {
    name: 'leaves the unread part of a pipe to the next command',
    run: "seq 2 | { $dsh sh -c 'read x; echo $x'; cat; }",
    expected: { stdout: '1\n2\n' },
  },
  {
    name: 'leaves a loop its input',
    run: 'seq 3 | while read -r n; do $dsh echo $n; done',
    expected: { stdout: '1\n2\n3\n' },
  },
  {
    name: 'leaves the rest of a long pipe to the next command',
    run: 'head -c 1M /dev/zero | { $dsh head -c 200000 >/dev/null; wc -c; }',
    expected: { stdout: '848576\n' },
    difference: { on: ['remote'], stdout: /^\d+\n$/, reason: 'stdin read-ahead' },
  },
  { name: 'reads a file opened for reading and writing', run: 'seq 3 >file; exec $dsh cat <>file' },
  {
    name: 'reads a here-document',
    run: 'a=1\nexec $dsh cat <<END\n$a\n  two\nEND',
    expected: { stdout: '1\n  two\n' },
  },
  { name: 'reads a here-string', run: 'exec $dsh cat <<<word', expected: { stdout: 'word\n' } },
  { name: 'reads /dev/null', run: 'exec $dsh cat </dev/null' },
  {
    name: 'can detect that stdin is /dev/null',
    run: 'exec $dsh readlink /proc/self/fd/0 </dev/null',
    expected: { stdout: '/dev/null\n' },
  },
  { name: 'reads /dev/zero', run: 'exec $dsh head -c 100000 </dev/zero > >(sha256sum)' },
  {
    name: 'fails to read a closed stdin',
    run: 'exec $dsh cat <&-',
    expected: { exit: 1, stderr: /Bad file descriptor/ },
  },
  {
    name: 'succeeds with a closed stdin that is never read',
    run: 'exec $dsh echo x <&-',
    expected: { stdout: 'x\n' },
  },
  {
    name: 'reopens a pipe as /dev/stdin',
    run: 'exec $dsh cat /dev/stdin',
    input: 'again\n',
    expected: { stdout: 'again\n' },
  },
  {
    name: 'reopens a file as /dev/stdin',
    run: 'echo again >file; exec $dsh cat /dev/stdin <file',
    expected: { stdout: 'again\n' },
  },
  {
    name: 'fails to read a directory',
    run: 'exec $dsh cat <.',
    expected: { exit: 1, stderr: /Is a directory/ },
    difference: {
      on: ['remote'],
      exit: 0,
      stderr: '',
      reason: 'local read errors',
    },
  },
  {
    name: 'shares stdin between two consecutive commands',
    run: '$dsh sh -c "read a; echo $a"; exec $dsh cat',
    input: '',
  },
  {
    name: 'shares stdin between readers inside the command',
    run: "exec $dsh sh -c 'read a; read b; echo $b-$a; cat'",
    input: '1\n2\n3\n',
    expected: { stdout: '2-1\n3\n' },
  },
  {
    name: 'does not consume stdin with -n',
    run: '$on -n -- cat; cat',
    directRun: 'cat </dev/null; cat',
    input: 'left\n',
    expected: { stdout: 'left\n' },
  },
];
