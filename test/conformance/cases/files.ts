/** Conformance cases for file operations. */
import type { Case } from '../case.ts';

/**
 * Cases in which the command's effects on files must be the same, and visible as soon as dsh exits.
 */
export const fileCases: readonly Case[] = [
  {
    name: 'creates files',
    run: 'exec $dsh touch a b',
    expected: { files: { a: '0644 1 ', b: '0644 1 ' } },
  },
  {
    name: 'makes a new file visible to the caller immediately',
    run: '$dsh sh -c "echo x >a"; exec cat a',
    expected: { stdout: 'x\n' },
  },
  {
    name: 'sees a file that the caller just created',
    run: 'for i in 1 2 3; do echo $i >f$i; $dsh cat f$i; done',
    expected: { stdout: '1\n2\n3\n' },
  },
  {
    name: 'removes a file',
    run: 'touch a b; exec $dsh rm a',
    expected: { files: { b: '0644 1 ' } },
  },
  {
    name: 'renames a file',
    run: 'echo a >a; exec $dsh mv a b',
    expected: { files: { b: '0644 1 a\n' } },
  },
  { name: 'appends to a file', run: 'echo a >f; $dsh sh -c "echo b >>f"; echo c >>f' },
  { name: 'truncates a file', run: 'seq 100 >f; exec $dsh truncate -s 10 f' },
  {
    name: 'sets permission bits',
    run: "exec $dsh sh -c 'touch a b c; chmod 600 a; chmod 751 b; chmod 1777 c'",
  },
  {
    name: 'creates hard links and symlinks',
    run: "echo x >a; exec $dsh sh -c 'ln a b; ln -s a c; ln -s nowhere d'",
  },
  {
    name: 'creates and removes directories',
    run: "exec $dsh sh -c 'mkdir -p a/b/c; rmdir a/b/c; mkdir -m 700 d'",
  },
  { name: 'creates a named pipe', run: 'exec $dsh mkfifo pipe' },
  { name: 'writes a large file', run: 'exec $dsh sh -c "seq 1000000 >large"' },
  {
    name: 'creates files with unusual names',
    run: `exec $dsh touch 'a b' $'c\\nd' $'\\xff' ./-e '*'`,
  },
  {
    name: 'sets modification times',
    run: '$dsh touch -d @1000000000 f; exec stat -c %Y f',
    expected: { stdout: '1000000000\n' },
  },
  {
    name: 'lists a directory',
    run: 'touch a b .c; exec $dsh ls -A',
    expected: { stdout: '.c\na\nb\n' },
  },
  { name: 'sorts a file in place', run: 'seq 9 -1 1 >a; $dsh sort -o a a; exec cat a' },
  {
    name: 'creates and removes a temporary file',
    run: "exec $dsh sh -c 'f=$(mktemp ./XXXXXX); stat -c %a $f; rm $f'",
    expected: { stdout: '600\n', files: {} },
  },
  {
    name: 'respects a flock held by the caller',
    run: 'exec 5>lock; flock 5; $dsh flock -n lock true; echo $?; exec 5>&-; exec $dsh flock -n lock echo free',
    expected: { stdout: '1\nfree\n' },
  },
];
