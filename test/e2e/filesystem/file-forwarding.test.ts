/**
 * Tests the POSIX semantics of the remote filesystem: coherence, locks, and random operations
 * compared with a local model.
 */
import { writeFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { createRandom } from '../../../tools/sim/random.ts';
import { testSeed } from '../../fixtures/seed.ts';
import { useForwardingLab, forwardingTags } from '../../fixtures/forwarding-lab.ts';

const LOCKS = Number(process.env['DSH_FILES_LOCKS'] ?? 100);
/** Enough rounds to catch races that used to occur once in a hundred. */
const ROUNDS = 300;
const STEPS = Number(process.env['DSH_FILES_STEPS'] ?? 25);
const PARALLEL_SEEDS = 8;
const SEEDS = Number(process.env['DSH_FILES_SEEDS'] ?? 1);
const timeoutMs = 300_000 + SEEDS * STEPS * 1000;

describe('the remote filesystem', { tags: forwardingTags }, () => {
  const { lab, run, read } = useForwardingLab();

  test.each([
    [
      'write to files that have no write permission',
      `dsh -H h2 bash -c 'umask 0222; echo new >a; exec 3>b; chmod 0 b; echo >&3'; cat a`,
    ],
    [
      'keep reading an open file that is replaced locally',
      `echo new >a; (until [ -e opened ]; do sleep .01; done; echo later >b; mv b a; touch moved) &
       dsh -H h2 sh -c 'exec 3<a; touch opened; until [ -e moved ]; do sleep .01; done; cat <&3'; wait`,
    ],
    [
      'see a change that stdin announces, however late its invalidation is',
      `echo old >a; mkdir b; mkfifo in; dsh -H h2 sh -c 'read x <a; echo >b/seen; read line; read x <a; echo $x' <in & exec 3>in
       until [ -s b/seen ]; do sleep .01; done
       pkill -STOP dsh-files; echo new >a; echo >&3; sleep .3; pkill -CONT dsh-files; wait`,
    ],
    [
      'see a change that a signal announces, however late its invalidation is',
      `echo old >a; mkdir b
       dsh -H h2 sh -c 'show() { read x <a; echo $x; exit; }; trap show USR1; read x <a; echo >b/seen; while :; do :; done' &
       until [ -s b/seen ]; do sleep .01; done
       pkill -STOP dsh-files; echo new >a; kill -USR1 $!; sleep .3; pkill -CONT dsh-files; wait`,
    ],
  ])('lets a command %s', async (title, line) => {
    const directory = `'${title}'`;
    const result = await run(`mkdir ${directory}; cd ${directory}; ${line}`);
    expect(result).toMatchObject({ status: 0, stdout: 'new\n', stderr: '' });
  });

  test.each(['a lock file', 'flock', 'lockf'])(
    'provides mutual exclusion across nodes with %s',
    async (kind) => {
      writeFileSync(`${lab().directory}/count.c`, countUnderLock);
      const count = `./count '${kind}' ${LOCKS}`;
      const line = `gcc -o count ${lab().directory}/count.c; rm -f lock; echo 0 >counter
      ${count} & dsh -H h2 ${count} & dsh -H h3 ${count}; wait; cat counter`;
      expect(await run(line)).toMatchObject({ stderr: '', stdout: `${3 * LOCKS}` });
    },
  );

  test.each([
    ['mkdir', 'mkdir $i.claimed'],
    ['rename', 'mv $i $i.$1'],
  ])('grants each name to one of three nodes with %s', async (call, claim) => {
    const script = `ls >/dev/null; touch ready.$1; until cat ready.a ready.b ready.c; do sleep .01; done
      for i in $(seq 50); do ! ${claim} || echo $i; done`;
    const line = `mkdir ${call}; cd ${call}; touch $(seq 50); echo 'exec 2>/dev/null; ${script}' >claim
      { sh claim a & dsh -H h2 sh claim b & dsh -H h3 sh claim c; wait; } | sort -n`;
    expect(await read(line)).toBe(await read('seq 50'));
  });

  test('makes a change visible no later than a sentinel file that is written after it', async () => {
    const remoteScript = `i=1; while [ $i -le ${ROUNDS} ]; do until [ -e ready$i ]; do :; done; read line <f
      [ "$line" = $i ] || echo "round $i: $line"; echo >seen$i; i=$((i+1)); done`;
    const line = `mkdir ordering; cd ordering; echo 0 >f
      dsh -H h2 sh -c 'until [ -e seen${ROUNDS} ]; do ls -l >/dev/null 2>&1; done' & dsh -H h2 sh -c '${remoteScript}' &
      for i in $(seq ${ROUNDS}); do [ $((i % 3)) = 0 ] && echo $i >f || { echo $i >new; mv new f; }
        echo >ready$i; until [ -e seen$i ]; do :; done; done; wait`;
    expect(await read(line)).toBe('');
  });

  test('drops entries that are removed locally during a remote listing', async () => {
    const line = `mkdir gone; cd gone; touch $(seq 1000)
      dsh -H h2 sh -c 'until [ -e stop ]; do ls -l >/dev/null 2>&1; echo >begun; done' &
      until [ -e begun ]; do :; done; for i in $(seq 1000); do rm $i; done; touch stop; wait
      dsh -H h2 sh -c 'for i in $(seq 1000); do [ ! -e $i ] || echo $i; done'`;
    expect(await read(line)).toBe('');
  });

  test('runs a program that exists only on the local node, and exports /opt read-only', async () => {
    await run(`mount -t tmpfs none /opt; echo old >/opt/file; echo secret >/opt/key; chmod 640 /opt/key
      printf '#!/bin/sh\\ncat /opt/file /opt/key; echo new >/opt/file; echo new >own' >/opt/tool; chmod +x /opt/tool`);
    const { stdout, stderr } = await run('PATH=$PATH:/opt dsh -H h2 tool; cat /opt/file own');
    expect(stdout).toBe('old\nold\nnew\n');
    expect(stderr).toContain('/opt/key: Permission denied');
    expect(stderr).toContain('cannot create /opt/file: Read-only file system');
  });

  test('releases a lock when its holder is killed, and cancels an abandoned wait for it', async () => {
    const line = `touch l; (dsh -H h2 flock l sh -c 'touch locked; exec sleep 1000') & until [ -e locked ]; do sleep .01; done
      flock -n l true; echo $?; dsh -H h3 flock -n l true; echo $?
      dsh -H h3 --timeout 0.1 flock l true; echo $?; kill $(pgrep -x dsh); wait; dsh -H h3 flock l echo free`;
    expect(await run(line)).toMatchObject({ stdout: '1\n1\n124\nfree\n' });
  });

  const F_OFD_SETLKW = 38;
  test.each([
    ['reader', 'touch l', '<', 'F_RDLCK', 'F_SETLKW'],
    ['creator', 'rm l', '+>', 'F_WRLCK', F_OFD_SETLKW],
  ])(
    "releases the fcntl lock of a file's %s on close",
    async (_, prepare, openMode, type, lockCommand) => {
      const lock = (mode: string, kind: string, wait: string | number): string =>
        `open F, "${mode}l"; $l = pack "s s l! l! i", ${kind}; fcntl F, ${wait}, $l or die $!`;
      const wait = 'close F; open G, ">closed"; close G; sleep 1 until -e "done"';
      const line = `${prepare}; rm -f closed done; dsh -H h2 perl -MFcntl -e '${lock(openMode, type, lockCommand)}; ${wait}' &
      until [ -e closed ]; do sleep .01; done; timeout 10 perl -MFcntl -e '${lock('+<', 'F_WRLCK', 'F_SETLKW')}'; echo $?; touch done; wait`;
      expect(await run(line)).toMatchObject({ stdout: '0\n', stderr: '' });
    },
  );

  test('gives the same results as a local directory for random operations on three nodes', {
    timeout: timeoutMs,
  }, async () => {
    const step = `set -f
      step() { (cd model && sh -c "$2") >out.model 2>&1; (cd real && $1 sh -c "$2") >out.real 2>&1
        snapshot="find . -printf '%P %y %m %s %n %l\\n' | sort; find . -type f | sort | xargs -r md5sum"
        (cd model && sh -c "$snapshot") >>out.model; (cd real && $3 sh -c "$snapshot") >>out.real
        cmp -s out.model out.real || { echo "$1: $2; seen by $3"; diff out.model out.real; exit 1; }; }`;
    const check = async (seed: number): Promise<void> => {
      const begin = `mkdir -p ${seed}/real ${seed}/model; cd ${seed}; ln -s . real/self; ln -s . model/self`;
      const script = [step, begin, ...generateSteps(seed)].join('\n');
      expect(await read(script), `seed ${seed}`).toBe('');
    };
    for (let seed = testSeed; seed < testSeed + SEEDS; seed += PARALLEL_SEEDS) {
      const count = Math.min(PARALLEL_SEEDS, testSeed + SEEDS - seed);
      await Promise.all(Array.from({ length: count }, (_, index) => check(seed + index)));
    }
  });

  describe('supports programs that', () => {
    test.each([
      [
        'append from two nodes',
        'for i in $(seq 20); do dsh -H h2 sh -c "echo x >>log" & dsh -H h3 sh -c "echo y >>log" & done; wait; wc -l <log',
        '40\n',
      ],
      [
        'map a file into memory',
        `dsh -H h2 python3 -c 'import mmap; f=open("m","wb+"); f.truncate(9000); m=mmap.mmap(f.fileno(),9000); m[4090:4100]=b"0123456789"; f.close(); m.close()'; tail -c +4091 m | head -c 10`,
        '0123456789',
      ],
      [
        'stat a file that they and another process are writing',
        `dsh -H h2 python3 -c 'import os,subprocess; f=open("s","wb+",0); f.write(b"abc"); f.read(9); now=os.fstat(f.fileno())
print(now.st_mtime_ns==os.stat("s").st_mtime_ns, now.st_size); subprocess.run(["sh","-c",": >has-read; until [ -s more ]; do sleep .01; done"]); print(f.read(9))' &
         until [ -e has-read ]; do sleep .01; done; printf def >>s; echo >more; wait`,
        "True 3\nb'def'\n",
      ],
      [
        'read a cached file that is changed through a hard link or by replacing its directory',
        `mkdir -p l1 l2; echo 1 >l1/a; touch l2/x; dsh -H h2 sh -c 'ls -l l1 l2 >/dev/null; cat l1/a'; ln l1/a l2/b; dsh -H h2 cat l1/a
         echo 2 >>l2/b; dsh -H h2 sh -c 'stat -c %s l1/a'; mkdir l3; echo 3 >l3/a; mv l1 l4; mv l3 l1; dsh -H h2 cat l1/a`,
        '1\n1\n4\n3\n',
      ],
      [
        'use an SQLite database',
        `dsh -H h2 python3 -c 'import sqlite3; c=sqlite3.connect("d.db"); c.execute("create table t(a)"); c.executemany("insert into t values(?)",[(i,) for i in range(1000)]); c.commit()'; python3 -c 'import sqlite3; print(sqlite3.connect("d.db").execute("select sum(a) from t").fetchone()[0])'`,
        '499500\n',
      ],
      [
        'use a git repository',
        'export GIT_AUTHOR_NAME=a GIT_AUTHOR_EMAIL=a GIT_COMMITTER_NAME=a GIT_COMMITTER_EMAIL=a; mkdir repo; cd repo; seq 100 | split -l 1; dsh -H h2 sh -c "git init -q; git add -A; git commit -qm one; git gc -q"; git fsck --no-progress; echo new >xaa; dsh -H h3 git status --short',
        ' M xaa\n',
      ],
      [
        'set modes and times',
        'dsh -H h2 sh -c "umask 027; echo >t; chmod 1711 t; touch -d 2001-02-03T04:05:06.789 t"; TZ= stat -c "%a %y" t',
        '1711 2001-02-03 04:05:06.789000000 +0000\n',
      ],
      [
        'create read-only files',
        'dsh -H h2 install -m 444 /etc/passwd ro; cmp /etc/passwd ro; stat -c %a ro',
        '444\n',
      ],
      [
        // The content of these files is pushed before they are read.
        'stat files long before they read them',
        `mkdir d2; for i in a b c e f; do echo old >d2/$i; done
         (until [ -e statted ]; do sleep .01; done; echo new >d2/b; echo newer >d2/c; touch changed) &
         dsh -H h2 sh -c 'cat d2/a; stat d2/b d2/c d2/e d2/f >stat; truncate -s 2 d2/e; echo more >>d2/f; touch statted
           until [ -e changed ]; do sleep .01; done; cat d2/*'; wait; cat d2/*`,
        `old\n${'old\nnew\nnewer\nolold\nmore\n'.repeat(2)}`,
      ],
      [
        'build executables that the caller runs immediately',
        'echo "int main(void){return 7;}" >p.c; dsh -H h2 gcc -o p p.c; ./p; echo $?',
        '7\n',
      ],
      [
        'read large files',
        'head -c 40000000 /dev/urandom >big; [ "$(sha1sum <big)" = "$(dsh -H h2 sha1sum <big)" ]; [ "$(md5sum big)" = "$(dsh -H h2 md5sum big)" ] && echo same; rm big',
        'same\n',
      ],
      [
        // While the file server is stopped, inotify drops all events beyond the first 16,384.
        'change enough names at once to overflow the inotify queue',
        'dsh -H h2 sh -c "mkdir many; cd many; seq 2000 | xargs touch; ls | wc -l; stat 1 >stat"; pkill -STOP dsh-files; seq 2001 20000 | (cd many; xargs touch); rm many/1; pkill -CONT dsh-files; dsh -H h2 sh -c "ls many | wc -l; [ -e many/1 ] || echo gone"; rm -r many; dsh -H h2 ls -d many 2>&1 | wc -l',
        '2000\n20000\ngone\n1\n',
      ],
    ])('%s', async (_, line, expected) => {
      expect(await read(line)).toBe(expected);
    });
  });
});

/**
 * A C program that increments the number in a file under a lock. Its arguments are the kind of lock
 * and the number of increments.
 */
const countUnderLock = `#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

static int acquire(const char *kind) {
  int flags = O_CREAT | O_RDWR, lock;
  if (strcmp(kind, "a lock file") == 0)
    while ((lock = open("lock", flags | O_EXCL, 0600)) < 0) continue;
  else if ((lock = open("lock", flags, 0600)) < 0 ||
           (strcmp(kind, "flock") == 0 ? flock(lock, LOCK_EX) : lockf(lock, F_LOCK, 0)) < 0)
    exit(1);
  return lock;
}

int main(int argc, char **argv) {
  for (int rounds = atoi(argv[2]); rounds > 0; rounds -= 1) {
    char text[16] = "";
    int lock = acquire(argv[1]), file = open("counter", O_RDWR);
    if (pread(file, text, sizeof text - 1, 0) < 0) return 1;
    int length = snprintf(text, sizeof text, "%d", atoi(text) + 1);
    if (pwrite(file, text, length, 0) != length || close(file) < 0) return 1;
    if (strcmp(argv[1], "a lock file") == 0 && unlink("lock") < 0) return 1;
    close(lock);
  }
}
`;

/**
 * Generates random file operations. Each runs on one of the three nodes, and is then checked from
 * one of them.
 */
function generateSteps(seed: number): readonly string[] {
  const random = createRandom(seed, 'steps');
  const randomBelow = (limit: number): number => Math.floor(random() * limit);
  const pick = (list: readonly string[]): string => list[randomBelow(list.length)]!;
  const names = ['a', 'b', 'c', 'd/a', 'd/b', 'd/e/a', 'f/a'];
  const hosts = ['', 'dsh -H h2', 'dsh -H h3'];
  return Array.from({ length: STEPS }, () => {
    const [one, other] = [pick(names), pick(names)];
    const text = String(randomBelow(10)).repeat(1 + randomBelow(3));
    const action = pick([
      `echo ${text} >${one}`,
      `echo ${text} >>${one}`,
      `mkdir -p $(dirname ${one}); echo ${text} >${one}`,
      `mv -T ${one} ${other}`,
      `ln -f ${one} ${other}`,
      `ln -sfn ${one} ${other}`,
      `rm -rf ${one}`,
      `rm -rf $(dirname ${one}/x)`,
      `truncate -s ${randomBelow(9000)} ${one}`,
      `chmod ${pick(['600', '644', '755'])} ${one}`,
      `cp -r ${one} ${other}`,
      `mkdir ${one}`,
    ]);
    return `step "${pick(hosts)}" '${action}' "${pick(hosts)}"`;
  });
}
