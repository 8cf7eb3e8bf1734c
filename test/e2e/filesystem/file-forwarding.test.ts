/** Commands on hosts that share nothing use the caller's files. */
import { writeFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { createRandom } from '../../../tools/sim/random.ts';
import { testSeed } from '../../fixtures/seed.ts';
import { prepareTravelling, travellingNeeds } from '../../fixtures/forwarding-lab.ts';

const LOCKS = Number(process.env['DSH_FILES_LOCKS'] ?? 100);
/** For what went wrong in one of a hundred. */
const ROUNDS = 300;
const STEPS = Number(process.env['DSH_FILES_STEPS'] ?? 25);
const AT_A_TIME = 8;
const SEEDS = Number(process.env['DSH_FILES_SEEDS'] ?? 1);
const deadlineMs = 300_000 + SEEDS * STEPS * 1000;

describe('files travel', { tags: travellingNeeds }, () => {
  const { lab, run, read } = prepareTravelling();

  test.each([
    [
      'what nobody may write',
      `dsh -H h2 bash -c 'umask 0222; echo new >a; exec 3>b; chmod 0 b; echo >&3'; cat a`,
    ],
    [
      'what is replaced here meanwhile',
      `echo new >a; (until [ -e opened ]; do sleep .01; done; echo later >b; mv b a; touch moved) &
       dsh -H h2 sh -c 'exec 3<a; touch opened; until [ -e moved ]; do sleep .01; done; cat <&3'; wait`,
    ],
    [
      'what their input says is new, however slow the network is',
      `echo old >a; mkdir b; mkfifo in; dsh -H h2 sh -c 'read x <a; echo >b/seen; read line; read x <a; echo $x' <in & exec 3>in
       until [ -s b/seen ]; do sleep .01; done; ssh=$(pgrep -P $(pgrep -f 'dsh-files serv[e].* h2 '))
       kill -STOP $ssh; echo new >a; echo >&3; sleep .3; kill -CONT $ssh; wait`,
    ],
  ])('and commands can use %s', async (title, line) => {
    const directory = `'${title}'`;
    const result = await run(`mkdir ${directory}; cd ${directory}; ${line}`);
    expect(result).toMatchObject({ status: 0, stdout: 'new\n', stderr: '' });
  });

  test.each(['a lock file', 'flock', 'lockf'])('and %s keeps commands apart', async (kind) => {
    writeFileSync(`${lab().directory}/count.c`, countUnderLock);
    const count = `./count '${kind}' ${LOCKS}`;
    const line = `gcc -o count ${lab().directory}/count.c; rm -f lock; echo 0 >counter
      ${count} & dsh -H h2 ${count} & dsh -H h3 ${count}; wait; cat counter`;
    expect(await run(line)).toMatchObject({ stderr: '', stdout: `${3 * LOCKS}` });
  });

  test('and a file is new there when another file says so', async () => {
    const there = `i=1; while [ $i -le ${ROUNDS} ]; do until [ -e sign$i ]; do :; done; read line <f
      [ "$line" = $i ] || echo "round $i: $line"; echo >seen$i; i=$((i+1)); done`;
    const line = `mkdir signs; cd signs; echo 0 >f
      dsh -H h2 sh -c 'until [ -e seen${ROUNDS} ]; do ls -l >/dev/null 2>&1; done' & dsh -H h2 sh -c '${there}' &
      for i in $(seq ${ROUNDS}); do [ $((i % 3)) = 0 ] && echo $i >f || { echo $i >new; mv new f; }
        echo >sign$i; until [ -e seen$i ]; do :; done; done; wait`;
    expect(await read(line)).toBe('');
  });

  test('and what is removed here while somebody lists it there is gone', async () => {
    const line = `mkdir gone; cd gone; touch $(seq 1000)
      dsh -H h2 sh -c 'until [ -e stop ]; do ls -l >/dev/null 2>&1; echo >begun; done' &
      until [ -e begun ]; do :; done; for i in $(seq 1000); do rm $i; done; touch stop; wait
      dsh -H h2 sh -c 'for i in $(seq 1000); do [ ! -e $i ] || echo $i; done'`;
    expect(await read(line)).toBe('');
  });

  test('and a program that only this machine has runs there, but changes nothing in /opt here', async () => {
    await run(`mount -t tmpfs none /opt; echo old >/opt/file; echo secret >/opt/key; chmod 640 /opt/key
      printf '#!/bin/sh\\ncat /opt/file /opt/key; echo new >/opt/file; echo new >own' >/opt/tool; chmod +x /opt/tool`);
    const { stdout, stderr } = await run('PATH=$PATH:/opt dsh -H h2 tool; cat /opt/file own');
    expect(stdout).toBe('old\nold\nnew\n');
    expect(stderr).toContain('/opt/key: Permission denied');
    expect(stderr).toContain('cannot create /opt/file: Read-only file system');
  });

  test('and a lock is free when its holder is killed, or nobody waits for it any more', async () => {
    const line = `touch l; (dsh -H h2 flock l sh -c 'touch locked; exec sleep 1000') & until [ -e locked ]; do sleep .01; done
      flock -n l true; echo $?; dsh -H h3 flock -n l true; echo $?
      dsh -H h3 --timeout 0.1 flock l true; echo $?; kill $(pgrep -x dsh); wait; dsh -H h3 flock l echo free`;
    expect(await run(line)).toMatchObject({ stdout: '1\n1\n124\nfree\n' });
  });

  const F_OFD_SETLKW = 38;
  test.each([
    ['reader', 'touch l', '<', 'F_RDLCK', 'F_SETLKW'],
    ['maker', 'rm l', '+>', 'F_WRLCK', F_OFD_SETLKW],
  ])('and a lock of a %s is free when the file is closed', async (_, prepare, how, type, call) => {
    const lock = (by: string, kind: string, wait: string | number): string =>
      `open F, "${by}l"; $l = pack "s s l! l! i", ${kind}; fcntl F, ${wait}, $l or die $!`;
    const wait = 'close F; open G, ">closed"; close G; sleep 1 until -e "done"';
    const line = `${prepare}; rm -f closed done; dsh -H h2 perl -MFcntl -e '${lock(how, type, call)}; ${wait}' &
      until [ -e closed ]; do sleep .01; done; timeout 10 perl -MFcntl -e '${lock('+<', 'F_WRLCK', 'F_SETLKW')}'; echo $?; touch done; wait`;
    expect(await run(line)).toMatchObject({ stdout: '0\n', stderr: '' });
  });

  test('so that any steps, here and there, do what they do in one place', {
    timeout: deadlineMs,
  }, async () => {
    const step = `set -f
      step() { (cd model && sh -c "$2") >said.model 2>&1; (cd real && $1 sh -c "$2") >said.real 2>&1
        look="find . -printf '%P %y %m %s %n %l\\n' | sort; find . -type f | sort | xargs -r md5sum"
        (cd model && sh -c "$look") >>said.model; (cd real && $3 sh -c "$look") >>said.real
        cmp -s said.model said.real || { echo "$1: $2; seen by $3"; diff said.model said.real; exit 1; }; }`;
    const check = async (seed: number): Promise<void> => {
      const begin = `mkdir -p ${seed}/real ${seed}/model; cd ${seed}; ln -s . real/self; ln -s . model/self`;
      const script = [step, begin, ...drawSteps(seed)].join('\n');
      expect(await read(script), `seed ${seed}`).toBe('');
    };
    for (let seed = testSeed; seed < testSeed + SEEDS; seed += AT_A_TIME) {
      const count = Math.min(AT_A_TIME, testSeed + SEEDS - seed);
      await Promise.all(Array.from({ length: count }, (_, index) => check(seed + index)));
    }
  });

  describe('to programs that', () => {
    test.each([
      [
        'append from two nodes',
        'for i in $(seq 20); do dsh -H h2 sh -c "echo x >>log" & dsh -H h3 sh -c "echo y >>log" & done; wait; wc -l <log',
        '40\n',
      ],
      [
        'map a file',
        `dsh -H h2 python3 -c 'import mmap; f=open("m","wb+"); f.truncate(9000); m=mmap.mmap(f.fileno(),9000); m[4090:4100]=b"0123456789"; f.close(); m.close()'; tail -c +4091 m | head -c 10`,
        '0123456789',
      ],
      [
        'ask for the size and time of what they write, while others write it',
        `dsh -H h2 python3 -c 'import os,subprocess; f=open("s","wb+",0); f.write(b"abc"); f.read(9); now=os.fstat(f.fileno())
print(now.st_mtime_ns==os.stat("s").st_mtime_ns, now.st_size); subprocess.run(["sh","-c","until [ -s more ]; do sleep .01; done"]); print(f.read(9))' &
         until [ -s s ]; do sleep .01; done; printf def >>s; echo >more; wait`,
        "True 3\nb'def'\n",
      ],
      [
        'know a file that is written under another name, or in a directory that was replaced',
        `mkdir -p l1 l2; echo 1 >l1/a; touch l2/x; dsh -H h2 sh -c 'ls -l l1 l2 >/dev/null; cat l1/a'; ln l1/a l2/b; dsh -H h2 cat l1/a
         echo 2 >>l2/b; dsh -H h2 sh -c 'stat -c %s l1/a'; mkdir l3; echo 3 >l3/a; mv l1 l4; mv l3 l1; dsh -H h2 cat l1/a`,
        '1\n1\n4\n3\n',
      ],
      [
        'keep a database',
        `dsh -H h2 python3 -c 'import sqlite3; c=sqlite3.connect("d.db"); c.execute("create table t(a)"); c.executemany("insert into t values(?)",[(i,) for i in range(1000)]); c.commit()'; python3 -c 'import sqlite3; print(sqlite3.connect("d.db").execute("select sum(a) from t").fetchone()[0])'`,
        '499500\n',
      ],
      [
        'keep a repository',
        'export GIT_AUTHOR_NAME=a GIT_AUTHOR_EMAIL=a GIT_COMMITTER_NAME=a GIT_COMMITTER_EMAIL=a; mkdir repo; cd repo; seq 100 | split -l 1; dsh -H h2 sh -c "git init -q; git add -A; git commit -qm one; git gc -q"; git fsck --no-progress; echo new >xaa; dsh -H h3 git status --short',
        ' M xaa\n',
      ],
      [
        'set modes and times',
        'dsh -H h2 sh -c "umask 027; echo >t; chmod 4711 t; touch -d 2001-02-03T04:05:06.789 t"; TZ= stat -c "%a %y" t',
        '4711 2001-02-03 04:05:06.789000000 +0000\n',
      ],
      [
        'write what nobody may write later',
        'dsh -H h2 install -m 444 /etc/passwd ro; cmp /etc/passwd ro; stat -c %a ro',
        '444\n',
      ],
      [
        // Their content comes with the answer that they are there.
        'look at files long before they read them',
        `mkdir d2; for i in a b c e f; do echo old >d2/$i; done
         (until [ -e looked ]; do sleep .01; done; echo new >d2/b; echo newer >d2/c; touch changed) &
         dsh -H h2 sh -c 'cat d2/a; stat d2/b d2/c d2/e d2/f >stat; truncate -s 2 d2/e; echo more >>d2/f; touch looked
           until [ -e changed ]; do sleep .01; done; cat d2/*'; wait; cat d2/*`,
        `old\n${'old\nnew\nnewer\nolold\nmore\n'.repeat(2)}`,
      ],
      [
        'make programs that run here at once',
        'echo "int main(void){return 7;}" >p.c; dsh -H h2 gcc -o p p.c; ./p; echo $?',
        '7\n',
      ],
      [
        'read what is large',
        'head -c 40000000 /dev/urandom >big; [ "$(sha1sum <big)" = "$(dsh -H h2 sha1sum <big)" ]; [ "$(md5sum big)" = "$(dsh -H h2 md5sum big)" ] && echo same; rm big',
        'same\n',
      ],
      [
        // While the server of files stands still, Linux drops notices beyond 16,384.
        'miss notices, since too many names change at once',
        'dsh -H h2 sh -c "mkdir many; cd many; seq 2000 | xargs touch; ls | wc -l; stat 1 >stat"; pkill -STOP dsh-files; seq 2001 20000 | (cd many; xargs touch); rm many/1; pkill -CONT dsh-files; dsh -H h2 sh -c "ls many | wc -l; [ -e many/1 ] || echo gone"; rm -r many; dsh -H h2 ls -d many 2>&1 | wc -l',
        '2000\n20000\ngone\n1\n',
      ],
    ])('%s', async (_, line, expected) => {
      expect(await read(line)).toBe(expected);
    });
  });
});

/** Adds 1 to a number in a file, as often as the last argument says. */
const countUnderLock = `#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

static int take(const char *kind) {
  int flags = O_CREAT | O_RDWR, lock;
  if (strcmp(kind, "a lock file") == 0)
    while ((lock = open("lock", flags | O_EXCL, 0600)) < 0) continue;
  else if ((lock = open("lock", flags, 0600)) < 0 ||
           (strcmp(kind, "flock") == 0 ? flock(lock, LOCK_EX) : lockf(lock, F_LOCK, 0)) < 0)
    exit(1);
  return lock;
}

int main(int count, char **words) {
  for (int rounds = atoi(words[2]); rounds > 0; rounds -= 1) {
    char text[16] = "";
    int lock = take(words[1]), file = open("counter", O_RDWR);
    if (pread(file, text, sizeof text - 1, 0) < 0) return 1;
    int length = snprintf(text, sizeof text, "%d", atoi(text) + 1);
    if (pwrite(file, text, length, 0) != length || close(file) < 0) return 1;
    if (strcmp(words[1], "a lock file") == 0 && unlink("lock") < 0) return 1;
    close(lock);
  }
}
`;

/** Changes on any of three hosts, each seen by any of them. */
function drawSteps(seed: number): readonly string[] {
  const random = createRandom(seed, 'steps');
  const below = (most: number): number => Math.floor(random() * most);
  const pick = (list: readonly string[]): string => list[below(list.length)]!;
  const names = ['a', 'b', 'c', 'd/a', 'd/b', 'd/e/a', 'f/a'];
  const hosts = ['', 'dsh -H h2', 'dsh -H h3'];
  return Array.from({ length: STEPS }, () => {
    const [one, other] = [pick(names), pick(names)];
    const text = String(below(10)).repeat(1 + below(3));
    const action = pick([
      `echo ${text} >${one}`,
      `echo ${text} >>${one}`,
      `mkdir -p $(dirname ${one}); echo ${text} >${one}`,
      `mv -T ${one} ${other}`,
      `ln -f ${one} ${other}`,
      `ln -sfn ${one} ${other}`,
      `rm -rf ${one}`,
      `rm -rf $(dirname ${one}/x)`,
      `truncate -s ${below(9000)} ${one}`,
      `chmod ${pick(['600', '644', '755'])} ${one}`,
      `cp -r ${one} ${other}`,
      `mkdir ${one}`,
    ]);
    return `step "${pick(hosts)}" '${action}' "${pick(hosts)}"`;
  });
}
