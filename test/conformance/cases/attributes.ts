/** Conformance cases for inherited process attributes. */
import type { Case } from '../case.ts';

const umaskCases: readonly Case[] = ['000', '022', '027', '077'].map((mask) => ({
  name: `inherits umask ${mask}`,
  run: `umask ${mask}; exec $dsh sh -c 'umask; >file; mkdir dir; ln -s file link'`,
  expected: { stdout: `0${mask}\n` },
}));

const limitCases: readonly Case[] = (
  [
    ['open files', '-S -n 77'],
    ['open files (soft and hard)', '-n 4444'],
    ['file size', '-S -f 12345'],
    ['CPU time', '-S -t 3600'],
    ['CPU time (soft and hard)', '-t 7200'],
    ['core file size', '-S -c 100'],
    ['stack size', '-S -s 4096'],
    ['data segment size', '-S -d 40000000'],
    ['address space', '-S -v 400000000'],
    ['locked memory', '-S -l 4'],
    ['processes', '-S -u 5000'],
    ['pending signals', '-S -i 500'],
    ['file locks', '-S -x 50'],
    ['message queues', '-S -q 4096'],
  ] as const
).map(([name, limit]) => ({
  name: `inherits the limit on ${name}`,
  run: `ulimit ${limit}; $dsh bash -c 'ulimit -S ${option(limit)}; ulimit -H ${option(limit)}'`,
  expected: { stdout: new RegExp(`^${limit.replace(/.* /, '')}\n`) },
}));

/** Extracts the resource option from ulimit arguments, such as `-n` from `-S -n 77`. */
function option(limit: string): string {
  return limit.split(' ').at(-2)!;
}

/**
 * Cases for the umask, nice value, resource limits, session, file descriptors and ignored signals.
 */
export const attributeCases: readonly Case[] = [
  ...umaskCases,
  {
    name: 'inherits umask 777',
    run: `umask 777; exec $dsh sh -c 'umask; >file; mkdir dir'`,
  },
  { name: 'inherits the nice value', run: 'exec nice -n 7 $dsh nice', expected: { stdout: '7\n' } },
  {
    name: 'inherits the maximum nice value',
    run: 'exec nice -n 19 $dsh nice',
    expected: { stdout: '19\n' },
  },
  ...limitCases,
  {
    name: 'inherits all limits at once',
    run: `ulimit -n 900; ulimit -S -f 100000; $dsh bash -c 'ulimit -S -a; ulimit -H -a'`,
  },
  {
    name: 'enforces the open-file limit',
    run: `ulimit -n 64; $dsh perl -e '
      while (open(my $next, "<", "/dev/null")) { push @all, $next }
      print "$!\n"'`,
    expected: { stdout: 'Too many open files\n' },
  },
  {
    name: 'enforces the CPU time limit',
    run: `ulimit -S -t 1; exec $dsh sh -c 'while :; do :; done'`,
    expected: { exit: 'SIGXCPU' },
  },
  {
    name: 'enforces the file size limit',
    run: `ulimit -f 8; exec $dsh sh -c 'exec head -c 100000 /dev/zero >file'`,
    expected: { exit: 'SIGXFSZ' },
  },
  {
    name: 'enforces the stack limit',
    run: `ulimit -S -s 2048; exec $dsh bash -c 'deep() { deep; }; deep'`,
    expected: { exit: 'SIGSEGV' },
  },
  {
    name: 'has no controlling terminal if the caller has none',
    run: `exec $dsh sh -c 'ps -o tty= -p $$; : </dev/tty' 2>/dev/null`,
    expected: { exit: 2, stdout: '?\n' },
  },
  {
    name: 'has only descriptors 0, 1 and 2 open',
    run: `exec $dsh sh -c 'exec ls /proc/self/fd'`,
    expected: { stdout: '0\n1\n2\n3\n' },
    difference: { on: ['local'], stdout: '0\n1\n100\n2\n3\n', reason: 'agent connection' },
  },
  {
    name: 'reads an inherited descriptor above 2',
    run: `echo five | $dsh cat /dev/fd/5 5<&0 </dev/null`,
    expected: { stdout: 'five\n' },
  },
  {
    name: 'reads and writes process substitutions',
    run: `bash -c "$dsh sort -o >(cat) <(echo b) <(echo a)" | cat`,
    expected: { stdout: 'a\nb\n' },
  },
  {
    name: 'inherits an ignored signal',
    run: `trap '' USR1; exec $dsh perl -e 'kill USR1 => $$; print "alive\\n"'`,
    expected: { stdout: 'alive\n' },
  },
];
