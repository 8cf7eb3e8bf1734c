/** Makes, for each way in which `dsh --sync` saves work, the change that it could miss. */
import * as fs from 'node:fs';
import * as fc from 'fast-check';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { baseFormat } from '../../../../src/sync/state/record-format.ts';
import { withShell } from '../../../../src/sync/node/shell-pool.ts';
import type { ShellSession } from '../../../../src/sync/node/shell-session.ts';
import { handleRequest } from '../../../../src/sync/handle-request.ts';
import { useLocalSync } from '../../../fixtures/local-sync.ts';
import { createProject, options, takeMessages } from '../../../fixtures/sync-scenarios.ts';

/** Creates enough files for a listing to be cached, and for a base to outgrow its record. */
const PAD = 'touch $(seq -f pad%g 400)';

useLocalSync();

describe('a small upload', options, () => {
  test('needs no rsync, and keeps any bytes, name and mode', async () => {
    const sync = createProject('mkdir d');
    await sync.run(':');
    sync.replaceProgram('rsync', 'case "$*" in *--version*) ;; *) exit 1 ;; esac');
    const pieces = fc.constantFrom('-', '%s', '\\', '\\c', "'", '\0', '1', '\n', '\xff', '$(a)');
    const file = fc.record({
      name: fc.constantFrom('-n', 'd/a b', "d/'", '%d\\n', 'é'),
      text: fc.oneof(fc.string({ unit: pieces }), fc.string({ unit: 'binary-ascii' })),
      mode: fc.constantFrom(0o644, 0o755, 0o400),
    });
    const property = fc.property(file, async ({ name, text, mode }) => {
      fs.rmSync(`${sync.project}/${name}`, { force: true });
      fs.writeFileSync(`${sync.project}/${name}`, text, { encoding: 'latin1', mode });
      const prepared = await sync.request();
      await sync.request({ prepared });
      const path = `${prepared.directory}/${name}`;
      expect([fs.readFileSync(path, 'latin1'), fs.statSync(path).mode & 0o777]).toEqual([
        text,
        mode,
      ]);
    });
    await fc.assert(property, { numRuns: 20 });
  });
});

describe('what is kept from the last command', options, () => {
  test('hides no edit that keeps the size and the time, on either side', async () => {
    const rewrite = (text: string) => `cp -p a ~/time; echo ${text} >a; touch -r ~/time a`;
    const sync = createProject(`${PAD}; echo 1 >a; git add .`);
    await sync.run(':');
    await sync.run(rewrite('2'));
    expect(sync.shell('cat a')).toBe('2');
    sync.shell(rewrite('3'));
    expect(await sync.run('cat a')).toBe('3');
  });

  test('hides no file that git has begun to track', async () => {
    const sync = createProject('git add .');
    sync.uninclude('--ignored');
    await sync.run(':');
    sync.shell('mkdir out; echo 1 >out/a; git add -f out/a');
    await sync.run('echo 2 >out/a');
    expect(sync.shell('cat out/a')).toBe('2');
  });
});

test('a base is written again only after many changes', options, async () => {
  const sync = createProject(PAD);
  const { recordDirectory } = await sync.request({ prepared: await sync.request() });
  const findBase = () => fs.readdirSync(recordDirectory).find((name) => name.startsWith('base.'));
  const first = findBase();
  sync.shell('echo 1 >new; rm pad1');
  await sync.run('echo 2 >pad2');
  expect(findBase()).toBe(first);

  // The records of other workspaces displace this one from memory.
  for (const node of ['a', 'b', 'c', 'd']) await sync.run(':', { node });
  takeMessages(sync);
  sync.shell('rm new; echo 3 >pad2');
  expect(await sync.run('cat pad2; ls | grep -x -e new -e pad1 || :')).toBe('3');
  expect(takeMessages(sync)).toBe('');

  sync.shell('rm pad[1-3]??');
  await sync.run(':');
  expect(baseFormat.readRequired(`${recordDirectory}/${findBase()}`).common).toHaveLength(100);
});

describe('a shell that is kept', options, () => {
  const readPid = async (shell: ShellSession) => (await shell.run(String.raw`printf '%s\0' $$`))[0];

  async function start() {
    const sync = createProject();
    const peer = sync.createPeer('one');
    // A shell must not expire, however slow the test is.
    vi.useFakeTimers({ toFake: ['performance', 'setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.runOnlyPendingTimers().useRealTimers());
    const prepare = () =>
      withShell(peer, 0o022, async (shell) => ({
        ...(await handleRequest(sync.buildRequest(), { peer, shell }, () => {})),
        pid: await readPid(shell),
      }));
    return { sync, prepare, first: await prepare() };
  }

  test('lets others use the workspace meanwhile', async () => {
    const { sync, prepare, first } = await start();
    expect(await sync.run('echo 1 | tee a')).toBe('1');
    expect((await prepare()).pid).toBe(first.pid);
  });

  test('creates no workspace, because the profile may have changed', async () => {
    const { sync, prepare, first } = await start();
    sync.shell('rm -r ~/nodes/one/.local');
    expect((await prepare()).pid).not.toBe(first.pid);
  });

  test('is replaced if it has been lost', async () => {
    const { prepare, first } = await start();
    process.kill(Number(first.pid), 'SIGKILL');
    expect((await prepare()).pid).not.toBe(first.pid);
  });
});
