/**
 * `/` is the caller's `/`: on a node that shares nothing and is another system, a command sees the machine
 * on which it was called, and what it writes is there.
 */
import { copyFileSync, readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { createRandom } from '../../../tools/sim/random.ts';
import { compareMachines, summarize } from '../../fixtures/compare-hosts.ts';
import type { FreshHosts } from '../../fixtures/fresh-hosts.ts';
import { testSeed } from '../../fixtures/seed.ts';
import { startUnlikeHosts, unlikeNeeds } from '../../fixtures/heterogeneous-hosts.ts';

type User = 'root' | 'anna';

interface Situation {
  readonly title: string;
  /** Bash on h1, in an empty directory of the user below /srv. `$on` is `dsh -H h2`. */
  readonly line: string;
  readonly prints: string;
  /** Default: both. */
  readonly by?: User;
  /** Default: h1. The other one is the node then. */
  readonly from?: 'h2';
}

/** Each has once printed something else, mostly with status 0. */
const situations: readonly Situation[] = [
  {
    title: 'what it writes at home, from elsewhere',
    line: `echo 'mkdir -p ~/runs; echo 42 >~/runs/1' >script; $on sh script; cat ~/runs/1`,
    prints: '42\n',
  },
  {
    title: 'what it writes elsewhere, from home',
    line: `cd; echo 'mkdir -p /data/$USER/runs; echo 42 >/data/$USER/runs/1' >script; $on sh script; cat /data/$USER/runs/1`,
    prints: '42\n',
  },
  {
    title: 'what make installs into an image',
    line: `printf 'install:\\n\\tinstall -D Makefile $(DESTDIR)/etc/x.mk\\n' >Makefile
      $on make -s install DESTDIR=/data/$USER/image; cmp Makefile /data/$USER/image/etc/x.mk && echo same`,
    prints: 'same\n',
  },
  {
    title: 'what it leaves in /tmp',
    line: `echo 'echo 42 >/tmp/$USER.txt' >script; $on sh script; cat /tmp/$USER.txt
      echo 'cat /tmp/$USER.txt; rm /tmp/$USER.txt' >script; $on sh script; ls /tmp | grep $USER.txt`,
    prints: '42\n42\n',
  },
  {
    title: 'what it goes on writing into a file that is made write-protected',
    line: `$on sh -c 'umask 222; exec 3>f; echo 4 >&3; echo 2 >&3'; cat f`,
    prints: '4\n2\n',
  },
  {
    title: 'its files, without checks of coherence too',
    line: `cd ../x; echo >f; $on --coherence=off sh -c 'cat who; ls'; $on --coherence=off rm f; ls`,
    prints: 'h1\nf\nwho\nwho\n',
  },
  {
    title: 'the program that PATH finds here first',
    line: `PATH=/opt/bin:$PATH; $on sort /dev/null; $on sh -c 'sort /dev/null'`,
    prints: 'sort of h1\nsort of h1\n',
  },
  {
    title: 'the home directory, from /',
    line: `cd /; $on sh -c 'cat ~/who; pwd'`,
    prints: 'h1\n/\n',
  },
  {
    title: 'the home directory, from a directory that both share',
    line: `cd $DSH_LAB/shared; $on sh -c 'cat ~/who'`,
    prints: 'h1\n',
  },
  {
    title: 'settings at home, from elsewhere',
    line: `git config --global user.name Ann; $on git config user.name`,
    prints: 'Ann\n',
  },
  {
    title: 'programs that only this machine has, however they are called',
    line: `echo 'int main(void) { return 0; }' >a.c; printf 'a: a.c\\n\\tcc -o a a.c\\n' >Makefile
      printf '#!/usr/bin/env python3\\nprint(42)\\n' >script; chmod +x script
      python3 -m venv --without-pip .venv
      for line in '/usr/bin/cc a.c' 'make -s' '.venv/bin/python script' ./script 'env ./script'; do
        $on $line; echo $?; done`,
    prints: '0\n0\n42\n0\n42\n0\n42\n0\n',
  },
  {
    title: 'a project behind a link',
    line: `mkdir -p /data/$USER/p; echo 42 >/data/$USER/p/f; ln -sfn /data/$USER/p ~/p; cd ~/p; $on sh -c 'pwd; cat f'`,
    prints: '/home/anna/p\n42\n',
    by: 'anna',
  },
  {
    title: 'a home directory behind a link',
    line: `HOME=/homes/$USER; cd; $on sh -c 'pwd; cat who ~/who; echo 42 >new'; cat new`,
    prints: '/homes/anna\nh1\nh1\n42\n',
    by: 'anna',
  },
  {
    title: 'the repository of a worktree, in another tree',
    line: `export GIT_AUTHOR_NAME=a GIT_AUTHOR_EMAIL=a GIT_COMMITTER_NAME=a GIT_COMMITTER_EMAIL=a
      git init -q -b main repository; cd repository; git commit -q --allow-empty -m one
      git worktree add -q -b topic /data/$USER.tree; cd /data/$USER.tree; echo new >f
      $on git status -sb; $on git add f; $on git commit -qm two; git log --format=%s`,
    prints: '## topic\n?? f\ntwo\none\n',
  },
  {
    // A node reads no private key, but asks the agent that ssh forwards.
    title: 'this machine still, if it calls dsh itself',
    line: `eval $(ssh-agent) >/dev/null; ssh-add -q; ssh-keygen -yf ~/.ssh/id_ed25519 >~/.ssh/id_ed25519.pub
      sed -i '1i ForwardAgent yes' ~/.ssh/config; pkill -u $USER -f agent[.]cjs
      echo 42 >f; $on dsh -H h1 sh -c 'uname -n; cat f; echo 43 >f'; cat f; ssh-agent -k >/dev/null; pkill -u $USER -f agent[.]cjs`,
    prints: 'h1\n42\n43\n',
    by: 'anna',
  },
  {
    title: 'its C library, newer than that of the node',
    line: `cp /usr/bin/sort own; $on ./own /dev/null`,
    prints: '',
    from: 'h2',
  },
  {
    title: 'the mounts of a sandbox, and only there',
    line: `pkill -u $USER -f agent[.]cjs
      unshare -m sh -c "mount -t tmpfs none .; cd $PWD; echo sandbox >who; $on sh -c 'cat who; echo 42 >new'; cat new"
      echo mine >who; $on sh -c 'cat who; ls'`,
    prints: 'sandbox\n42\nmine\nwho\n',
    by: 'root',
  },
  {
    title: 'the files of a chroot, and only there',
    line: `echo mine >who; $on cat who
      unshare -m sh -c "mkdir jail; mount --rbind / jail; mount -t tmpfs none jail$PWD; echo jail >jail$PWD/who
        chroot jail sh -c 'cd $PWD; $on cat who $PWD/who'"; $on cat who`,
    prints: 'mine\njail\njail\nmine\n',
    by: 'root',
  },
  {
    title: 'its users: files belong to whom the command has become',
    line: `chmod 777 .; $on runuser -u anna touch f; touch -d 2001-02-03 g; chown anna g; $on cp -p g h; stat -c '%n %U %Y' f h | sed 's/f anna .*/f anna/'`,
    prints: 'f anna\nh anna 981158400\n',
    by: 'root',
  },
];

/** All that may differ, and why. Whatever else `describe-host.py` finds fails the test. */
const differences: readonly (readonly [string, RegExp])[] = [
  ['the name and the network', /^(?:name|uname|address of|file \/etc\/(?:host|resolv))/],
  [
    'the directories of the kernel',
    /^(?:file \/(?:proc|sys|dev|run)[,/]|mounts|sysconf SC_AVPHYS)/,
  ],
  ['the connection', /^variable (?:SSH_CLIENT|SSH_CONNECTION|_):/],
  [
    'secrets',
    /^file .*(?:\/\.ssh\b|'\.ssh'|\/tmp.*dsh-|\/etc\/(?:g?shadow-?|ssl\/private), |\/partial, )/,
  ],
  [
    'system directories are read-only',
    /^file \/(?:boot|etc|opt|usr|var)\b.*, access: \[(True|False), True/,
  ],
  ['the file system is one by dsh', /^(?:space f_flag|file system|try device|left null) /],
  ['attributes and unnamed files', /^(?:try .*(?:unnamed file|attribute)|file .*, attributes:) /],
];

/** A new directory below /srv/USER. Dsh on h2 is not on the PATH of its users. */
const begin = (node: string): string =>
  `PATH=$PATH:/usr/local/bin; on='dsh -H ${node}'; cd $(mktemp -d /srv/$USER/XXXX); chmod 755 .`;

/** Where lines are run: at home, elsewhere, and through a link. */
const places = ['~', '/srv/$USER/x', '~/link'];

describe('on a node that is unlike its machine,', { tags: unlikeNeeds }, () => {
  let fresh: FreshHosts;
  beforeAll(async () => {
    fresh = await startUnlikeHosts();
    for (const name of ['describe-host.py', 'compare-commands.sh']) {
      copyFileSync(`test/fixtures/${name}`, `${fresh.shared}/${name}`);
    }
  });
  afterAll(async () => fresh.close());

  describe.each<User>(['anna', 'root'])('a command of %s sees', (user) => {
    const own = situations.filter(({ by = user }) => by === user);
    const named = own.map((each) => [each.title, each] as const);
    test.each(named)('%s', async (_, { line, prints, from = 'h1' }) => {
      const node = from === 'h1' ? 'h2' : 'h1';
      const result = await fresh.run(from, `${begin(node)}; ${line}`, { user });
      expect(result).toMatchObject({ stdout: prints, stderr: '' });
    });

    test('all that it can learn, but for what belongs to the node', async () => {
      const empty = '~/try /srv/$USER/try /tmp/try-$USER';
      const look = `python3 ${fresh.shared}/look-around.py ${fresh.lab.directory} ${empty}`;
      const lookFrom = async (on: string): Promise<string> => {
        const line = `mkdir -p ${empty}; cd /srv/$USER/x; ${on} ${look} </dev/null 2>&1 | cat; for i in ${empty}; do rm -rf $i/*; done`;
        const { stdout, stderr } = await fresh.run('h1', line, { user });
        expect(stderr).toBe('');
        return stdout;
      };
      // The first call of a user leaves a mark for a moment to see what is shared, so directories change.
      const there = await lookFrom('dsh -H h2');
      const found = compareMachines(await lookFrom(''), there);
      const isNamed = (text: string): boolean =>
        differences.some(([, pattern]) => pattern.test(text));
      expect(summarize(found.filter((text) => !isNamed(text)))).toEqual([]);
      // So that the list stays short.
      const idle = differences.filter(([, pattern]) => !found.some((text) => pattern.test(text)));
      expect(idle.map(([why]) => why)).toEqual(
        user === 'root' ? [] : ['system directories are read-only'],
      );
    });
  });

  test('ordinary command lines do what they do here', async () => {
    const random = createRandom(testSeed, 'lines');
    const pick = <T>(list: readonly T[]): T => list[Math.floor(random() * list.length)]!;
    const lines = readFileSync('test/fixtures/everyday-commands.txt', 'utf8').trimEnd().split('\n');
    const drawn = lines
      .map((line) => ({
        line,
        order: random(),
        user: pick<User>(['anna', 'root']),
        place: pick(places),
      }))
      .toSorted((a, b) => a.order - b.order);
    const compare = async (user: User): Promise<string> => {
      const own = drawn.filter((each) => each.user === user);
      const input = own.map(({ place, line }) => `${place}\t${line}\n`).join('');
      const { stdout, stderr } = await fresh.run(
        'h1',
        `bash ${fresh.shared}/compare-lines.sh h2 2`,
        { user, input },
      );
      return stdout + stderr;
    };
    const said = await Promise.all([compare('anna'), compare('root')]);
    expect(said).toEqual(['', '']);
  });

  test('and another kind of processor gets only commands that name it, with the system there', async () => {
    const shell = `printf '#!/bin/sh\nexec setarch i686 /bin/bash "$@"\n' >/bin/other; chmod +x /bin/other
      ln -s x86_64 /usr/local/lib/dsh/dist/i686; usermod -s /bin/other anna`;
    await fresh.run('h2', shell);
    const line = `pkill -u anna -f agent[.]cjs; dsh -x h1 true; echo $?; dsh -H h2 sh -c 'uname -m; ls /usr/bin/cc'`;
    const { stdout, stderr } = await fresh.run('h1', line, { user: 'anna' });
    expect(stdout).toBe('125\ni686\n');
    expect(stderr).toMatch(
      /^dsh: h2: its processor is of another kind, i686; use -H h2 .*\n.*cc.*\n$/,
    );
  });
});
