/** Tests that a regular file on stdin behaves as it does locally, wherever that file is. */
import { describe } from 'vitest';
import type { Scenario, ScenarioLab } from '../../../fixtures/scenario-lab.ts';

/** Defines the tests. */
export default function testStdin(lab: ScenarioLab): void {
  describe('a file is seekable and keeps its offset', () => {
    lab.compare(
      Object.entries(inputs).map(([title, open]) => ({
        title,
        script: `${open}\n${exercise}`,
        expected: '1\n2\n3\nfile\n4\n5\n6\n7\n8\n9\n0\n1\n',
      })),
    );
  });
  lab.compare(scenarios);
}

/** Scripts that open a file that starts with the lines of `seq 9` as stdin. */
const inputs = {
  'in the working directory': 'seq 9 >f; exec <f',
  'with a name that is not UTF-8': String.raw`seq 9 >$'\377\n'; exec <$'\377\n'`,
  'if it is large': 'seq 1000000 >f; exec <f',
  'if it is deleted': 'seq 9 >f; exec <f; rm f',
  'if another file has taken its name': 'seq 9 >f; exec <f; seq 11 19 >g; mv g f',
  'if it is a here-document': 'exec <<END\n$(seq 30000)\nEND',
  'if it is a secret': 'seq 9 >~/.pgpass; exec <~/.pgpass; trap "rm ~/.pgpass" EXIT',
  'if it has become unreadable': 'seq 20000 >f; exec <f; chmod 0 f',
  'in /dev/shm': 'seq 9 >/dev/shm/stdin; exec </dev/shm/stdin',
  'in a node-local directory':
    'f=/var/tmp/${PWD##*/}; seq 20000 >$f; exec <$f; export DSH_NODE_DIRS=/var/tmp',
  'with --node-system': 'seq 1000000 >f; exec <f; export DSH_NODE_SYSTEM=1',
};

const exercise = `$on head -n1; $on bash -c 'read x; echo $x'; $on true; read x; echo $x
  $on sh -c 'test -f /dev/stdin && echo file'
  for i in 4 5 6; do $on sed 1q; done; head -n3
  $on python3 -c 'import mmap, os
print(os.fstat(0).st_size - len(mmap.mmap(0, 0, prot=mmap.PROT_READ))); os.lseek(0, 0, 0)'
  head -n1`;

const scenarios: readonly Scenario[] = [
  {
    title: 'a loop handles every line of its list',
    script: 'seq 4 >list; while read n; do $on echo $n; done <list',
    expected: '1\n2\n3\n4\n',
  },
  {
    title: 'a command that does not read leaves the offset to a concurrent reader',
    script: `seq 3 >f; exec <f; $on sh -c 'touch up; until [ -e down ]; do sleep 0.1; done' <&0 &
      wait_for test -e up; read x; touch down; wait; cat`,
    expected: '2\n3\n',
  },
  {
    title: 'a huge file is not transferred, with or without a name',
    script: `truncate -s 1T f; exec <f; $on wc -c; grep pos /proc/self/fdinfo/0
      exec <f; rm f; $on true; grep pos /proc/self/fdinfo/0`,
    expected: '1099511627776\npos:\t1099511627776\npos:\t0\n',
  },
  {
    title: 'a large deleted file arrives whole, from the current offset',
    script: 'seq 1000000 >f; exec <f; rm f; read x; $on wc -l; wc -l',
    expected: '999999\n0\n',
  },
  {
    title: 'the unread part of a large deleted file is given back, with a warning',
    script: "seq 1000000 >f; exec <f; rm f; read x; $on sh -c 'read x'; head -n1",
    expected: '3\n',
    expectedThroughDsh: /^3\ndsh: standard input: .* may have read ahead.*\n$/,
  },
  {
    title: 'a file in /proc is that of the caller',
    script: '{ $on true; $on head -n1; } </proc/$$/comm',
    expected: 'bash\n',
  },
  {
    title: 'a file that is opened for writing can be written',
    script:
      "seq 3 >f; { $on sh -c 'read x; echo X >&0'; cat; } <>f; $on sh -c 'echo Y >&0' 0>>f; cat f",
    expected: '3\n1\nX\n3\nY\n',
  },
  {
    title: 'a write to a full disk fails the command',
    hasBystander: true,
    script: `mount_tmpfs small 64k; : >small/f
      $on sh -c 'head -c 100000 /dev/zero >&0' <>small/f 2>/dev/null; echo $?`,
    expected: '1\n',
  },
  {
    title: 'a write to a deleted file fails instead of being lost',
    script: `seq 3 >f; exec <>f; rm f
      for target in '&0' /dev/stdin; do $on sh -c "echo X >$target || echo failed" 2>/dev/null; done`,
    expected: '',
    expectedThroughDsh: 'failed\nfailed\n',
  },
  {
    title: 'a running command sees the file grow, and keeps it after it is deleted',
    script: `echo 1 >f; $on sh -c 'cat; touch up; until [ -e down ]; do sleep 0.1; done; cat' <f &
      wait_for test -e up; echo 2 >>f; rm f; touch down; wait`,
    expected: '1\n2\n',
  },
  {
    title: 'dsh warns if a command misses the growth of a file that the node cannot open',
    script: `echo 1 >/dev/shm/log
      $on sh -c 'touch up; until [ -e down ]; do sleep 0.1; done; cat' </dev/shm/log &
      wait_for test -e up; echo 2 >>/dev/shm/log; touch down; wait`,
    expected: '1\n2\n',
    expectedThroughDsh: /^1\ndsh: standard input: .* missed what was appended.*\n$/,
  },
  {
    title: 'a command that is killed leaves the offset where it was',
    script: `seq 4 >f; exec <f; $on sh -c 'read x; touch up; exec sleep 600' <&0 &
      wait_for test -e up; kill $!; wait $! 2>/dev/null; echo $?; cat`,
    expected: '143\n2\n3\n4\n',
  },
  {
    title: 'so does a command that times out',
    script: `seq 3 >f; exec <f
      \${on:-timeout} \${on:+--timeout} 5 sh -c 'read x; exec sleep 600' 2>/dev/null; echo $?; cat`,
    expected: '124\n2\n3\n',
  },
  {
    title: 'a file in a system directory is that of the caller, even with --node-system',
    parent: '/opt',
    script: 'seq 20000 >f; exec <f; cd; DSH_NODE_SYSTEM=1 $on head -n1; head -n1',
    expected: '1\n2\n',
  },
];
