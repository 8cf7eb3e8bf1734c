/** Tests the status line and the summary of dsh-make in a real terminal. */
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { openScreen, type Screen } from '../../../tools/lab/tmux.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { startBusyCallerLab, withoutCaller } from '../../fixtures/busy-caller-lab.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

/** Each step computes, creates its target, and waits for the test to write a script for it. */
const step = `#!/bin/sh
i=0; while [ $i -lt 100000 ]; do i=$((i+1)); done
: >$1
[ $1 != first ] || exit 0
until [ -s $1.sh ]; do sleep .05; done
. ./$1.sh
`;
const rules = 'all: a b\na b: first\nfirst a b: ; @./step $@\n';
const bothRunning = /s, 1 done, 0 pending \| running\/done: local 0\/1, h2 2\/0\n$/;

describe('dsh-make on a terminal', {
  tags: ['tmux', 'make', 'openssh-server', 'openssh-client'],
}, () => {
  const root = createTemporaryDirectory();
  let lab: Lab;
  let screen: Screen;
  let directory: string;

  beforeAll(async () => {
    lab = await startBusyCallerLab(root);
  });
  afterAll(() => lab.close());
  beforeEach(async () => {
    directory = mkdtempSync(`${root}/project-`);
    writeFileSync(`${directory}/step`, step, { mode: 0o755 });
    writeFileSync(`${directory}/Makefile`, rules);
    screen = await openScreen(directory, { ...lab.environment('h1'), ...withoutCaller });
  });
  afterEach(() => screen.close());

  const resume = (name: string, script = ':'): void =>
    writeFileSync(`${directory}/${name}.sh`, script);
  const hasFile = (name: string): boolean => existsSync(`${directory}/${name}`);

  async function startBuild(command = 'dsh-make -j9', status = bothRunning): Promise<void> {
    await screen.enter(command);
    await screen.waitFor(status);
    await waitUntil('the targets', () => hasFile('a') && hasFile('b'));
  }

  /** Checks the exit status, that no status line remains, and that the whole screen scrolls again. */
  async function expectRestoredTerminal(status: number): Promise<void> {
    await screen.waitFor(/local>\n$/);
    await screen.enter('s=$?; seq 50; echo status $s');
    await screen.waitFor(new RegExp(`status ${status}\\nlocal>`));
    expect((await screen.capture()).at(-1)).toMatch(/^local>/);
    expect(await screen.readScrollback()).not.toContain('pending');
  }

  test('keeps long output and unfinished lines intact, and ends with a summary', async () => {
    await startBuild();
    resume('a', 'for i in 1 2 3 4 5; do seq -f %0100g 100; sleep .1; done; printf half');
    await screen.waitFor(/\nhalf\n.* h2 1\/1\n$/);
    resume('b', 'echo way');
    await screen.waitFor(/\ndsh-make: 3 recipes in \S+ \(\S+ CPU\): h2 2, local 1\n/);
    const lines = Array.from({ length: 500 }, (_, index) =>
      `${(index % 100) + 1}\n`.padStart(101, '0'),
    );
    expect((await screen.readScrollback()).replaceAll(/ +$/gm, '')).toContain(
      `-j9\n${lines.join('')}halfway\ndsh-make`,
    );
    await expectRestoredTerminal(0);
  });

  test('follows the size of the window', async () => {
    await startBuild('seq 40; dsh-make -j9');
    for (const [columns, rows, pattern] of [
      [40, 12, /\n40\n\S+ 1 done, 0 pending, 2 running\n$/],
      [120, 60, bothRunning],
      [30, 60, /\n40\n\S+ 1 done, 0 pending\n$/],
    ] as const) {
      await screen.resize(columns, rows);
      await screen.waitFor(pattern);
      expect((await screen.capture())[rows - 1]).toContain('pending');
    }
    resume('a');
    resume('b');
    await expectRestoredTerminal(0);
  });

  test('names the node of a failed recipe', async () => {
    await startBuild();
    resume('a', 'echo oops >&2; exit 3');
    await screen.waitFor(/oops\ndsh: recipe failed on h2 with status 3\nmake: .* a\] Error 3/);
    resume('b');
    await expectRestoredTerminal(2);
  });

  test('lets make delete its targets after Ctrl-C', async () => {
    await startBuild();
    await screen.press('C-c');
    await expectRestoredTerminal(130);
    expect(['first', 'a', 'b'].filter(hasFile)).toEqual(['first']);
  });

  test.each([
    ['its process', 1],
    ['its process group', -1],
  ])('lets make finish cleaning up after SIGTERM to %s', async (_, sign) => {
    await startBuild(`sh -c 'echo $$ >pid; exec dsh-make -j9'`);
    resume('a', 'trap "sleep .5; exit 1" TERM; echo trapped; while sleep .05; do :; done');
    await screen.waitFor(/trapped/);
    process.kill(sign * Number(readFileSync(`${directory}/pid`, 'utf8')), 'SIGTERM');
    await screen.waitFor(/make: .* a\] Error 1/);
    await expectRestoredTerminal(143);
    expect(['a', 'b'].filter(hasFile)).toEqual([]);
  });

  test('gives the terminal back after SIGKILL', async () => {
    await startBuild(`sh -c 'echo $$ >pid; exec dsh-make -j9'`);
    process.kill(Number(readFileSync(`${directory}/pid`, 'utf8')), 'SIGKILL');
    resume('a');
    resume('b');
    await expectRestoredTerminal(137);
  });

  test('leaves the screen to a pager', { tags: ['less'] }, async () => {
    await screen.enter('dsh-make -j9 -o first a');
    await screen.waitFor(/pending/);
    resume('a', 'seq 100 | less');
    await screen.waitFor(/^1\n.*\n23\n:\n$/s);
    await screen.press('q');
    await expectRestoredTerminal(0);
  });

  test('gives the terminal back after Ctrl-Z, and takes it again after fg', async () => {
    await startBuild();
    await screen.press('C-z');
    await expectRestoredTerminal(148);
    await startBuild('fg');
    resume('a');
    resume('b');
    await expectRestoredTerminal(0);
  });

  test.each([
    ['DSH_LOCAL=1 dsh-make -j9', 'DSH_LOCAL is set'],
    ['dsh-make -j9 CFLAGS=-march=native', 'options such as -march=native'],
    [
      'DSH_EXCLUDE= dsh-make -j9 --dsh-exclude=h2',
      'the cluster has no other node, or all are excluded',
    ],
    ['DSH_SOCKET=/missing dsh-make -j9', 'dshd is not running'],
  ])('says why %s distributes nothing', async (command, reason) => {
    await startBuild(command, /local 2\/1\n$/);
    resume('a');
    resume('b');
    await screen.waitFor(new RegExp(`: local 3\\ndsh-make: nothing was distributed: ${reason}`));
  });

  test("says that sccache's server does the work", { tags: ['sccache'] }, async () => {
    const server = `SCCACHE_DIR=$PWD/cache SCCACHE_SERVER_PORT=${await findFreePort()} SCCACHE_IDLE_TIMEOUT=60`;
    writeFileSync(`${directory}/x.c`, 'int x;');
    writeFileSync(`${directory}/Makefile`, 'x.o: ; @sccache gcc -c x.c; sleep 1');
    await screen.enter(`export ${server}; dsh-make -j9; sccache --stop-server >/dev/null`);
    await screen.waitFor(/nothing was distributed: sccache compiles in its local server.*\nlocal>/);
  });

  test('hints at -j once', async () => {
    await screen.enter('dsh-make -sj2 first; echo next; dsh-make first; dsh-make first');
    const text = await screen.waitFor(/next\ndsh-make: hint: add -j.*\nmake: .*\nmake: /);
    expect(text.match(/hint/g)).toHaveLength(1);
  });
});

async function findFreePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await once(server.close(), 'close');
  return port;
}
