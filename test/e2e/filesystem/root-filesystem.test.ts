/**
 * Tests that a remote command sees the caller's root filesystem. On a node with a different OS
 * release and no shared filesystem, the command must read the local node's files, and its writes
 * must reach them.
 */
import { copyFileSync, readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { createRandom } from '../../../tools/sim/random.ts';
import { compareHosts, summarize } from '../../fixtures/compare-hosts.ts';
import type { FreshHosts } from '../../fixtures/fresh-hosts.ts';
import { testSeed } from '../../fixtures/seed.ts';
import { startHeterogeneousHosts, heterogeneousTags } from '../../fixtures/heterogeneous-hosts.ts';

type User = 'root' | 'anna';

interface Scenario {
  readonly title: string;
  /** A bash script for h1, run in an empty directory below /srv. `$on` is `dsh -H h2`. */
  readonly line: string;
  readonly expected: string;
  /** Restricts the scenario to one user. Default: both users. */
  readonly onlyAs?: User;
  /** The local node. Default: h1. The command runs on the other node. */
  readonly from?: 'h2';
}

/** Regression scenarios. Each once printed a wrong result, usually with status 0. */
const scenarios: readonly Scenario[] = [
  {
    title: 'writes to the home directory from another directory',
    line: `echo 'mkdir -p ~/runs; echo 42 >~/runs/1' >script; $on sh script; cat ~/runs/1`,
    expected: '42\n',
  },
  {
    title: 'writes to another directory from the home directory',
    line: `cd; echo 'mkdir -p /data/$USER/runs; echo 42 >/data/$USER/runs/1' >script; $on sh script; cat /data/$USER/runs/1`,
    expected: '42\n',
  },
  {
    title: 'installs into a DESTDIR image with make',
    line: `printf 'install:\\n\\tinstall -D Makefile $(DESTDIR)/etc/x.mk\\n' >Makefile
      $on make -s install DESTDIR=/data/$USER/image; cmp Makefile /data/$USER/image/etc/x.mk && echo same`,
    expected: 'same\n',
  },
  {
    title: 'shares /tmp with the caller',
    line: `echo 'echo 42 >/tmp/$USER.txt' >script; $on sh script; cat /tmp/$USER.txt
      echo 'cat /tmp/$USER.txt; rm /tmp/$USER.txt' >script; $on sh script; ls /tmp | grep $USER.txt`,
    expected: '42\n42\n',
  },
  {
    title: 'keeps writing to a file that was created read-only',
    line: `$on sh -c 'umask 222; exec 3>f; echo 4 >&3; echo 2 >&3'; cat f`,
    expected: '4\n2\n',
  },
  {
    title: "sees the caller's files with --coherence=off",
    line: `cd ../x; echo >f; $on --coherence=off sh -c 'cat who; ls'; $on --coherence=off rm f; ls`,
    expected: 'h1\nf\nwho\nwho\n',
  },
  {
    title: "runs the first match in the caller's PATH",
    line: `PATH=/opt/bin:$PATH; $on sort /dev/null; $on sh -c 'sort /dev/null'`,
    expected: 'sort of h1\nsort of h1\n',
  },
  {
    title: 'sees the home directory from /',
    line: `cd /; $on sh -c 'cat ~/who; pwd'`,
    expected: 'h1\n/\n',
  },
  {
    title: 'sees the home directory from a shared directory',
    line: `cd $DSH_LAB/shared; $on sh -c 'cat ~/who'`,
    expected: 'h1\n',
  },
  {
    title: 'reads configuration files in the home directory from another directory',
    line: `git config --global user.name Ann; $on git config user.name`,
    expected: 'Ann\n',
  },
  {
    title: 'runs programs that only the local node has, however they are invoked',
    line: `echo 'int main(void) { return 0; }' >a.c; printf 'a: a.c\\n\\tcc -o a a.c\\n' >Makefile
      printf '#!/usr/bin/env python3\\nprint(42)\\n' >script; chmod +x script
      python3 -m venv --without-pip .venv
      for line in '/usr/bin/cc a.c' 'make -s' '.venv/bin/python script' ./script 'env ./script'; do
        $on $line; echo $?; done`,
    expected: '0\n0\n42\n0\n42\n0\n42\n0\n',
  },
  {
    title: 'works in a project directory behind a symlink',
    line: `mkdir -p /data/$USER/p; echo 42 >/data/$USER/p/f; ln -sfn /data/$USER/p ~/p; cd ~/p; $on sh -c 'pwd; cat f'`,
    expected: '/home/anna/p\n42\n',
    onlyAs: 'anna',
  },
  {
    title: 'works in a home directory behind a symlink',
    line: `HOME=/homes/$USER; cd; $on sh -c 'pwd; cat who ~/who; echo 42 >new'; cat new`,
    expected: '/homes/anna\nh1\nh1\n42\n',
    onlyAs: 'anna',
  },
  {
    title: 'uses a git worktree whose repository is in another tree',
    line: `export GIT_AUTHOR_NAME=a GIT_AUTHOR_EMAIL=a GIT_COMMITTER_NAME=a GIT_COMMITTER_EMAIL=a
      git init -q -b main repository; cd repository; git commit -q --allow-empty -m one
      git worktree add -q -b topic /data/$USER.tree; cd /data/$USER.tree; echo new >f
      $on git status -sb; $on git add f; $on git commit -qm two; git log --format=%s`,
    expected: '## topic\n?? f\ntwo\none\n',
  },
  {
    // Private keys are not exported, so the nested dsh authenticates through the forwarded
    // ssh-agent. It must not cause notices by using the caller's /var/tmp/dsh-UID.
    title: 'can invoke dsh to run a command on the original node',
    line: `eval $(ssh-agent) >/dev/null; ssh-add -q; ssh-keygen -yf ~/.ssh/id_ed25519 >~/.ssh/id_ed25519.pub
      sed -i '1i ForwardAgent yes' ~/.ssh/config; pkill -u $USER -f agent[.]cjs
      echo 42 >f; $on dsh -H h1 sh -c 'uname -n; cat f; echo 43 >f' 2>errors; cat f; grep -e /var/tmp errors
      ssh-agent -k >/dev/null; pkill -u $USER -f agent[.]cjs`,
    expected: 'h1\n42\n43\n',
    onlyAs: 'anna',
  },
  {
    title: "uses the caller's C library, which is newer than the node's",
    line: `cp /usr/bin/sort own; $on ./own /dev/null`,
    expected: '',
    from: 'h2',
  },
  {
    title: "sees the mounts of the caller's sandbox, which other commands do not",
    line: `pkill -u $USER -f agent[.]cjs
      unshare -m sh -c "mount -t tmpfs none .; cd $PWD; echo sandbox >who; $on sh -c 'cat who; echo 42 >new'; cat new"
      echo mine >who; $on sh -c 'cat who; ls'`,
    expected: 'sandbox\n42\nmine\nwho\n',
    onlyAs: 'root',
  },
  {
    title: "sees the files of the caller's chroot, which other commands do not",
    line: `echo mine >who; $on cat who
      unshare -m sh -c "mkdir jail; mount --rbind / jail; mount -t tmpfs none jail$PWD; echo jail >jail$PWD/who
        chroot jail sh -c 'cd $PWD; $on cat who $PWD/who'"; $on cat who`,
    expected: 'mine\njail\njail\nmine\n',
    onlyAs: 'root',
  },
  {
    title: 'creates files as the user that it has switched to',
    line: `chmod 777 .; $on runuser -u anna touch f; touch -d 2001-02-03 g; chown anna g; $on cp -p g h; stat -c '%n %U %Y' f h | sed 's/f anna .*/f anna/'`,
    expected: 'f anna\nh anna 981158400\n',
    onlyAs: 'root',
  },
];

/**
 * The allowed differences between the local and the remote environment, with their reasons. Any
 * other difference fails the test.
 */
const allowedDifferences: readonly (readonly [string, RegExp])[] = [
  ['hostname and network', /^(?:name|uname|address of|file \/etc\/(?:host|resolv))/],
  ['kernel filesystems', /^(?:file \/(?:proc|sys|dev|run)[,/]|mounts|sysconf SC_AVPHYS)/],
  ['ssh connection', /^variable (?:SSH_CLIENT|SSH_CONNECTION|_):/],
  [
    'secrets',
    /^file .*(?:\/\.ssh\b|'\.ssh'|\/tmp.*dsh-|\/etc\/(?:g?shadow-?|\.pwd\.lock|ssl\/private), |\/partial, )/,
  ],
  [
    'system directories are read-only',
    /^file \/(?:boot|etc|opt|usr|var)\b.*, access: \[(True|False), True/,
  ],
  ['the private list of used hosts', /^file \S+\/\.local(?:, names|\/state:|\/state\/dsh\b)/],
  ['setuid bits', /^(?:try set-user-id |left program )/],
  ['notices about refusals', /^dsh: (?:remote commands may not|more protected files) /],
  ['a seccomp filter intercepts flock', /^status Seccomp:/],
  ['the filesystem type is FUSE', /^(?:space f_flag|filesystem|try device|left null) /],
];

/**
 * Returns a script preamble that enters a new directory below /srv/USER. It also extends PATH,
 * which lacks dsh on h2.
 */
const preamble = (node: string): string =>
  `PATH=$PATH:/usr/local/bin; on='dsh -H ${node}'; cd $(mktemp -d /srv/$USER/XXXX); chmod 755 .`;

/**
 * The working directories for the command lines: the home directory, another directory, and a
 * symlink.
 */
const workingDirectories = ['~', '/srv/$USER/x', '~/link'];

describe('on a node with a different operating system', { tags: heterogeneousTags }, () => {
  let fresh: FreshHosts;
  beforeAll(async () => {
    fresh = await startHeterogeneousHosts();
    for (const name of ['describe-host.py', 'compare-commands.sh']) {
      copyFileSync(`test/fixtures/${name}`, `${fresh.shared}/${name}`);
    }
  });
  afterAll(async () => fresh.close());

  describe.each<User>(['anna', 'root'])('a command run by %s', (user) => {
    const selected = scenarios.filter(({ onlyAs = user }) => onlyAs === user);
    const named = selected.map((each) => [each.title, each] as const);
    test.each(named)('%s', async (_, { line, expected, from = 'h1' }) => {
      const node = from === 'h1' ? 'h2' : 'h1';
      const result = await fresh.run(from, `${preamble(node)}; ${line}`, { user });
      expect(result).toMatchObject({ stdout: expected, stderr: '' });
    });

    test('observes the same system as on the local node, except for node-local state', async () => {
      const empty = '~/try /srv/$USER/try /tmp/try-$USER';
      const inspect = `python3 ${fresh.shared}/describe-host.py ${fresh.lab.directory} ${empty}`;
      const inspectWith = async (on: string): Promise<string> => {
        const line = `mkdir -p ${empty}; cd /srv/$USER/x; ${on} ${inspect} </dev/null 2>&1 | cat; for i in ${empty}; do rm -rf $i/*; done`;
        const { stdout, stderr } = await fresh.run('h1', line, { user });
        expect(stderr).toBe('');
        return stdout;
      };
      // Run remotely first: a user's first command briefly creates a sentinel file, which modifies
      // its directory.
      const remote = await inspectWith('dsh -H h2');
      const found = compareHosts(await inspectWith(''), remote);
      const isAllowed = (text: string): boolean =>
        allowedDifferences.some(([, pattern]) => pattern.test(text));
      expect(summarize(found.filter((text) => !isAllowed(text)))).toEqual([]);
      // Every allowed difference must occur, so that the list stays minimal.
      const unused = allowedDifferences.filter(
        ([, pattern]) => !found.some((text) => pattern.test(text)),
      );
      expect(unused.map(([reason]) => reason)).toEqual(
        user === 'root' ? [] : ['system directories are read-only'],
      );
    });
  });

  test('ordinary command lines behave as they do locally', async () => {
    const random = createRandom(testSeed, 'lines');
    const pick = <T>(list: readonly T[]): T => list[Math.floor(random() * list.length)]!;
    const lines = readFileSync('test/fixtures/everyday-commands.txt', 'utf8').trimEnd().split('\n');
    const shuffled = lines
      .map((line) => ({
        line,
        order: random(),
        user: pick<User>(['anna', 'root']),
        directory: pick(workingDirectories),
      }))
      .toSorted((a, b) => a.order - b.order);
    const compare = async (user: User): Promise<string> => {
      const selected = shuffled.filter((each) => each.user === user);
      const input = selected.map(({ directory, line }) => `${directory}\t${line}\n`).join('');
      const { stdout, stderr } = await fresh.run(
        'h1',
        `bash ${fresh.shared}/compare-commands.sh h2 2`,
        { user, input },
      );
      return stdout + stderr;
    };
    const outputs = await Promise.all([compare('anna'), compare('root')]);
    expect(outputs).toEqual(['', '']);
  });

  test('a node of another architecture runs only commands that name it, and uses its own system files', async () => {
    const shell = `printf '#!/bin/sh\nexec setarch i686 /bin/bash "$@"\n' >/bin/other; chmod +x /bin/other
      ln -s x86_64 /usr/local/lib/dsh/dist/i686; usermod -s /bin/other anna`;
    await fresh.run('h2', shell);
    // An agent accepts commands until it has handled the signal, and knows h2's old architecture.
    const line = `while pkill -INT -u anna -f agent[.]cjs; do sleep 0.1; done
      dsh -x h1 true; echo $?; dsh -H h2 sh -c 'uname -m; ls /usr/bin/cc'`;
    const { stdout, stderr } = await fresh.run('h1', line, { user: 'anna' });
    expect(stdout).toBe('125\ni686\n');
    expect(stderr).toMatch(
      /^dsh: h2: the node has a different architecture, i686; use -H h2 .*\n.*cc.*\n$/,
    );
  });
});
