/** Tests `dsh --detach=NODE` on hosts that share nothing. The tutorial's test covers conda. */
import { describe, expect, test } from 'vitest';
import { readDocSection } from '../../fixtures/doc-section.ts';
import { useLaptop } from '../../fixtures/laptop.ts';
import { parseLabels } from '../../fixtures/labels.ts';

const STORE = '/home/anna/.local/share/dsh-snapshots';
const PROJECT = `cd "$(mktemp -d ~/'my [project].XXXX')"; git init -q 2>/dev/null || mkdir .git
  follow() { job=$(dsh --detach=h2 "$@"); dshctl logs -f $job; }\n`;
const VENV = `python3 -m venv --without-pip .venv; . .venv/bin/activate
  site=$(echo .venv/lib/*/site-packages)\n`;

describe('dsh --detach=NODE', {
  tags: ['namespaces', 'iproute2', 'openssh-server', 'debian-root'],
}, () => {
  const { run, check, getHosts } = useLaptop(['h1', 'h2', 'h3']);
  const sudo = (host: string, script: string) => getHosts().run(host, script);
  const readNodeState = async () =>
    (await run(`ls -d ${STORE}/*/*; /var/tmp/dsh-$UID/bin/dshctl jobs`, 'h2')).stdout;

  async function expectRefusal(script: string, message: RegExp): Promise<void> {
    const before = await readNodeState();
    const { status, stdout, stderr } = await run(PROJECT + script);
    expect({ status, stdout, lines: stderr.split('\n') }).toEqual({
      status: 125,
      stdout: '',
      lines: [expect.stringMatching(message), ''],
    });
    expect(await readNodeState()).toBe(before);
  }

  test('copies what git does not ignore, with submodules and --include', async () => {
    const script = `mkdir lib data cache empty; printf 'data\\ncache\\n' >.gitignore
      touch gone ' a' '#b' data/c cache/d lib/e lib/f; ln -s "$PWD/lib/e" absolute; ln -s ~/.profile outside
      (cd lib; git init -q; git add e; git -c user.name=a -c user.email=a@b commit -qm a; echo f >.gitignore)
      git submodule -q add ./lib >&2; git add gone; rm gone; echo edited >lib/e; cd empty
      dshctl uninclude --ignored >&2; follow -H h3 --include ../data --sh 'cd ..; cat absolute; find * | sort'`;
    const { stdout, stderr } = await run(PROJECT + script);
    expect(stdout.trim().split('\n'), stderr).toEqual([
      'edited',
      ' a',
      '#b',
      'absolute',
      'cache',
      'data',
      'data/c',
      'empty',
      'lib',
      'lib/.gitignore',
      'lib/e',
    ]);
  });

  test("runs the user's own Node.js with the guide's recipe", async () => {
    const [, recipe] = readDocSection('docs/nodejs.md', 'Hand a job over').blocks;
    const script = `mkdir -p node_modules/.bin; echo node_modules >.gitignore
      echo 'console.log(process.execPath)' >train.js; PATH=$PATH:~/.local/lib/dsh/dist/$(uname -m)
      job=$(${recipe!.replace('kepler', 'h2')}); dshctl logs -f $job`;
    const { stdout, stderr } = await run(PROJECT + script);
    expect(stdout, stderr).toMatch(/dsh-snapshots\/.*\/node_modules\/\.bin\/node\n$/);
  });

  test('the API reports what the snapshot lacks as a process warning', async () => {
    const script = `touch krb5cc_1
      ~/.local/lib/dsh/dist/*/node -e "const { submit, wait } = require('$HOME/.local/lib/dsh/dist/index.cjs');
        submit('echo', ['data'], { detach: 'h2' }).then(wait).then(([task]) => console.log(task.kind))"`;
    const { stdout, stderr } = await run(PROJECT + script);
    expect(stderr).toMatch(/DshWarning: [^]*krb5cc_1, which is protected/);
    expect(stdout).toBe('exited\n');
  });

  test('leaves secrets at home, under any name', async () => {
    const script = `echo a >~/.netrc; ln ~/.netrc hard; touch aws; ln -s "$PWD/aws" ~/.aws
      touch krb5cc_1 plain; follow find -name .git -prune -o -type f -print; rm ~/.aws`;
    const { stdout, stderr } = await run(PROJECT + script);
    expect(stdout.trim().split('\n').sort()).toEqual(['./plain']);
    expect(stderr.match(/\w+(?=, which is protected)/g)).toEqual(['aws', 'hard', 'krb5cc_1']);
  });

  test('sends an edit that keeps the size and the time, and leaves the earlier job alone', async () => {
    const script = `for text in a b; do echo $text >file; touch -d 2020-01-01 file; first=$job
      label "job $text" follow cat "$PWD/file"; done; label rerun dshctl logs -f $(dshctl rerun --frozen $first)`;
    expect(parseLabels(await check(PROJECT + script))).toEqual({
      'job a': 'a',
      'job b': 'b',
      rerun: 'a\na',
    });
  });

  test('passes arguments and variables unchanged, although the login prints text', async () => {
    await check(`sed -i '1i printf welcome' .bashrc`, 'h2');
    const script = String.raw`touch file; job=$(env a.b=1 NODE_ENV=2 $'A\377=3' dsh --detach=h2 -H h3 printenv a.b NODE_ENV $'A\377')
      ssh h2 sed -i 1d .bashrc >&2; dshctl logs -f $job`;
    expect(await check(PROJECT + script)).toBe('1\n2\n3');
  });

  test('keeps one read-only copy of each version of a virtualenv', async () => {
    const script = `mkdir src; echo "import sys; sys.path.append('$PWD/src')" >$site/editable.pth
      echo 'print(1)' | tee src/own.py >$site/dependency.py
      submit() { follow .venv/bin/python -c 'import own, dependency'; }
      label first submit; first=$job; python -c 'import dependency' >&2
      echo 'print(2)' >src/own.py; label editedProject submit; echo 'print(30)' >$site/dependency.py; label editedDependency submit
      follow touch $site/new >&2 || follow touch .venv/new >&2 || label rerun dshctl logs -f $(dshctl rerun --frozen $first)`;
    expect(parseLabels((await check(PROJECT + VENV + script)).replaceAll('\n', ' '))).toEqual({
      first: '1 1',
      editedProject: '2 1',
      editedDependency: '2 30',
      rerun: '1 1 1 1',
    });
    expect(await check(`ls ${STORE}/environments | wc -l`, 'h2')).toBe('2');
  });

  const OTHER_PERL = 'mkdir -p ~/other; cp /bin/true ~/other/perl; PATH=~/other:$PATH';
  test.for([
    [
      'an editable package elsewhere',
      `${VENV} mkdir ~/lib; echo ~/lib >$site/a.pth`,
      'true',
      /anna\/lib, .*editable/,
    ],
    ['a program elsewhere', OTHER_PERL, 'perl', /other\/perl is outside/],
    [
      'an interpreter elsewhere',
      `${OTHER_PERL}; echo "#!$HOME/other/perl" >a; chmod +x a`,
      './a',
      /other\/perl is outside/,
    ],
    ['a library elsewhere', 'touch ~/a.jar; export CLASSPATH=~/a.jar', 'true', /a.jar is outside/],
    [
      'an edit during the transfer',
      `touch a; echo 'echo >>a; exec /usr/bin/rsync "$@"' >rsync; chmod +x rsync; PATH=$PWD:$PATH`,
      'true',
      /a has changed/,
    ],
    ['an undecided file', 'touch a; echo a >.gitignore', 'true', /what git ignores: a /],
    ['an included link', 'ln -s ~/.ssh keys', '--include keys true', /symbolic link/],
    [
      'an ignored program',
      'cp /bin/true a; echo a >.gitignore; dshctl uninclude a >/dev/null',
      './a',
      /--include/,
    ],
    [
      'a program in an ignored directory',
      'mkdir -p modules/bin; cp /bin/true modules/bin/a; echo modules >.gitignore; dshctl uninclude modules >/dev/null',
      'modules/bin/a',
      /add --include .*\/modules$/,
    ],
    ['a relative path that leaves the project', 'touch ~/data', 'cat ../data', /absolute path$/],
    ['data on the laptop', 'touch ~/data', 'cat ~/data', /h2 does not share/],
    // Both hosts have this from one image, with the same inode number and times.
    ['data that both hosts were cloned with', '', 'wc /var/lib/dpkg/status', /h2 does not share/],
    ['the laptop as a node', '', '-H h1 true', /no node may run/],
    ['an impossible request', VENV, '--cpus 999 true', /CPUs/],
    [
      'a large project',
      'mkdir big; truncate -s 17G big/a',
      'true',
      /big\/ \(17GiB\).*DSH_SNAPSHOT_LIMIT/,
    ],
  ] as const)('refuses %s', ([, setup, args, message]) =>
    expectRefusal(`${setup}\ndsh -q --detach=h2 ${args}`, message),
  );

  test('suggests a node for a host that it cannot reach', () =>
    expectRefusal('dsh --detach=h22 true', /^dsh: h22: .* \(did you mean h2\?\)$/));

  test('says that --localhost does not reach the laptop', async () => {
    const { status, stderr } = await run(`${PROJECT} follow --localhost=5432 true`);
    expect(status).toBe(0);
    expect(stderr).toMatch(/--localhost does not reach this machine.*ssh -L/);
  });

  test("does not take a URL's host for the project", async () => {
    await sudo('h1', 'install -d -o anna /data');
    const script = 'cd /data; follow echo s3://data/x file:///data/x sqlite:////data/x';
    expect(await check(PROJECT + script)).toMatch(
      new RegExp(`^s3://data/x file://(${STORE}/\\S+/data/x) sqlite:///\\1$`),
    );
  });

  test('replaces a fetched file that a task on another node has rewritten, but only once it is closed', async () => {
    const script = `step() { ssh h2 "touch ~/step$1"; until dshctl logs $job | grep -q ^$1; do sleep 0.1; done; dshctl fetch $job >&2; cat dsh-results/*/a; }
      job=$(dsh --detach=h2 -H h3 --sh 'await() { until [ -e ~/step$1 ]; do sleep 0.1; done; }
        echo old >a; echo 1; await 2; exec 3>a; echo part >&3; sync a; echo 2; await 3; echo rest >&3; exec 3>&-; echo 3')
      label before step 1; label whileOpen step 2; ssh h2 touch step3; dshctl wait $job; label closed step 3`;
    expect(parseLabels(await check(PROJECT + script))).toEqual({
      before: 'old',
      whileOpen: 'old',
      closed: 'part\nrest',
    });
  });

  test("does not replace a script's program with the node's", async () => {
    const { status, stdout } = await run(`${PROJECT + OTHER_PERL}; follow --sh 'perl -v'`);
    expect({ status, stdout }).toEqual({
      status: 127,
      stdout: expect.stringContaining('perl was not handed over'),
    });
  });

  test('lets a task run dsh, but not on the laptop', async () => {
    expect(
      await check(`${PROJECT} follow -x h3 --sh 'dsh -q -x h2 --fallback=local hostname'`),
    ).toBe('h2');
  });

  test('uses shared data in place', async () => {
    const data = `${getHosts().shared}/data`;
    expect(
      await check(`${PROJECT} echo a >${data}; ln -s ${data} link; follow cat link ${data}`),
    ).toBe('a\na');
  });

  test("uses the node's own copy of data on every node, as the refusal says", async () => {
    for (const host of ['h1', 'h2', 'h3']) await check(`echo ${host} >~/copy`, host);
    await expectRefusal('dsh -q --detach=h2 cat ~/copy', /name it inside a --sh script$/);
    expect(await check(`${PROJECT} follow -H h3 --sh 'cat ~/copy'`)).toBe('h2');
  });

  test.for([
    ['git', 'h1'],
    ['rsync', 'h1'],
    ['rsync', 'h2'],
  ] as const)('says to install %s on %s', async ([program, host], { onTestFinished }) => {
    await sudo(host, `mv /usr/bin/${program} /root`);
    onTestFinished(async () => void (await sudo(host, `mv /root/${program} /usr/bin`)));
    await expectRefusal(
      'touch a; dsh -q --detach=h2 true',
      new RegExp(`${program} is missing; install it on ${host}`),
    );
  });

  test('uses only the nodes that NODE reaches without the forwarded agent', async () => {
    await check('mv .ssh/id_ed25519 key', 'h2');
    const { stdout, stderr } = await run(`${PROJECT} eval $(ssh-agent) >&2; ssh-add -q
      ssh -A h2 'sed -i /Identit[iy][eA]/d .ssh/config'; sed -i /IdentityAgent/d ~/.ssh/config; label withAgent ssh -A h2 ssh h3 hostname
      label excluded follow -e 'ssh -A' printenv DSH_EXCLUDE SSH_AUTH_SOCK; ssh-agent -k >&2`);
    await check('mv key .ssh/id_ed25519', 'h2');
    expect(parseLabels(stdout)).toEqual({
      withAgent: 'h3',
      excluded: expect.stringMatching(/^(?:h1,h3|h3,h1)$/),
    });
    expect(stderr).toMatch(/cannot reach h3 .*Permission denied/);
  });

  test.for(['TERM', 'KILL'])('leaves nothing after SIG%s during the transfer', async (signal) => {
    const before = await readNodeState();
    const { stdout } =
      await run(`${PROJECT} head -c 9M /dev/urandom >large; mkdir bin; PATH=$PWD/bin:$PATH
      printf '#!/bin/sh\\necho $$ >pid; exec /usr/bin/rsync --bwlimit=100 "$@"' >bin/rsync; chmod +x bin/rsync
      dsh --detach=h2 sleep 100 2>/dev/null &
      ssh h2 'until ls ${STORE}/jobs/*/project/*/.large.*; do sleep 0.1; done' >&2; kill -${signal} $!; wait; kill $(cat pid)`);
    expect(stdout).toBe('');
    await expect.poll(readNodeState, { timeout: 30_000 }).toBe(before);
  });

  test.for([
    ['h2', STORE],
    ['h1', '/home/anna/.local/state/dsh/handovers'],
  ] as const)(
    'leaves nothing if the disk of %s is full',
    async ([host, path], { onTestFinished }) => {
      await check(`mkdir -p ${path}`, host);
      await sudo(host, `mount -t tmpfs -o size=1m none ${path}; cat /dev/zero >${path}/filler`);
      onTestFinished(async () => void (await sudo(host, `umount -l ${path}`)));
      await expectRefusal(
        'head -c 9M /dev/urandom >a; dsh -q --detach=h2 sleep 100',
        /no space left/i,
      );
    },
  );

  test('takes a local snapshot if NODE is the local node', async () => {
    const script =
      'echo a >in; job=$(dsh --detach=h1 cp in out); echo b >in; dshctl wait $job; dshctl fetch $job >&2; cat dsh-results/*/out';
    expect(await check(PROJECT + script)).toBe('a');
  });
});
