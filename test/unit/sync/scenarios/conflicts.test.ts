/** Tests `dsh --sync` without a network: conflicts, and the changes that an upload must not overwrite. */
import { describe, expect, test } from 'vitest';
import { NodeError, type ShellSession } from '../../../../src/sync/node/shell-session.ts';
import { markUnfetched } from '../../../../src/project/copy/unfetched.ts';
import { type LocalSync, useLocalSync } from '../../../fixtures/local-sync.ts';
import {
  accept,
  createProject,
  options,
  readTrash,
  runDuring,
  takeMessages,
} from '../../../fixtures/sync-scenarios.ts';
import { parseLabels } from '../../../fixtures/labels.ts';

useLocalSync();

describe('after a conflict', options, () => {
  async function createConflict(): Promise<LocalSync> {
    const sync = createProject('echo old | tee both theirs gone edited >mine; mkdir d');
    const command = 'echo node | tee both theirs >new; rm -r gone edited d; echo node >d';
    await runDuring(sync, command, 'echo local | tee both edited d/x >mine');
    expect(takeMessages(sync)).toMatch(/\nFAILURE to continue .*, run: dshctl accept \/\S+$/);
    return sync;
  }
  const READ = 'grep -r . * | sort | xargs';

  test('the next command on any node uses the local files, and says so once', async () => {
    const sync = await createConflict();
    const local = 'both:local d/x:local edited:local gone:old mine:local theirs:old';
    expect(await sync.run(READ, { node: 'two' })).toBe(local);
    expect(takeMessages(sync)).toMatch(
      /using your local files.* results are in \/\S+\/conflicts\//,
    );
    expect(await sync.run(READ)).toBe(local);
    expect(takeMessages(sync)).toBe('');
  });

  test.for([0, 1])('the results can be accepted, after %i more commands', async (count) => {
    const sync = await createConflict();
    if (count > 0) await sync.run(':');
    expect(await accept(sync)).toEqual([
      expect.stringMatching(/^notice: moved your version of /),
      expect.stringMatching(/^warning: kept your changes to mine,/),
    ]);
    const merged = 'both:node d:node mine:local new:node theirs:node';
    expect(readTrash(sync)).toBe('both:local d/x:local edited:local gone:old theirs:old');
    takeMessages(sync);
    expect({
      local: sync.shell(READ),
      remote: await sync.run(READ),
      messages: takeMessages(sync),
    }).toEqual({ local: merged, remote: merged, messages: '' });
  });

  test('nothing is accepted from an incomplete directory', async () => {
    const sync = await createConflict();
    sync.shell(`rm ${sync.state}/conflicts/*/new`);
    await expect(accept(sync)).rejects.toThrow('no longer has new;');
    expect(sync.shell('cat both')).toBe('local');
  });

  test('accepting never widens the set or creates a repository', async () => {
    const sync = createProject();
    const command = ': >.gitignore; mkdir objects refs; echo node | tee HEAD >a';
    await runDuring(sync, command, 'echo local >a');
    expect(sync.shell(`cd ${sync.state}/conflicts; dirname */HEAD */refs | uniq | wc -l`)).toBe(
      '2',
    );
    sync.shell(`rm -r $(dirname ${sync.state}/conflicts/*/HEAD)`);
    expect(await accept(sync)).toContainEqual(
      expect.stringMatching(/^failure: refused to install \.gitignore:/),
    );
    const local = sync.shell('label rules cat .gitignore; label a cat a; label files; ls | xargs');
    expect(parseLabels(local)).toEqual({ rules: '/out/', a: 'node', files: 'a objects refs' });
  });
});

test('an upload replaces nothing that has changed since the listing', options, async () => {
  const sync = createProject('echo 1 >a');
  const { directory } = await sync.request();
  sync.shell('echo mine >a');
  const wrapShell = (shell: ShellSession): ShellSession => ({
    ...shell,
    run(script) {
      if (script.startsWith('trap remove_uploads')) sync.shell('echo theirs >a', directory);
      return shell.run(script);
    },
  });
  await expect(sync.request({ wrapShell })).rejects.toThrow('earlier results had a conflict');
  const output = sync.shell(`label local cat a; label conflict cat ${sync.state}/conflicts/*/a`);
  expect(parseLabels(output)).toEqual({ local: 'mine', conflict: 'theirs' });
});

test('a file never replaces a directory that has ignored files on the node', options, async () => {
  const sync = createProject("echo 'cache/' >>.gitignore; mkdir d");
  await sync.run('mkdir d/cache; touch d/cache/a');
  sync.shell('rmdir d; touch d');
  await expect(sync.request()).rejects.toThrow(
    /^cannot send d, because it would replace .*only the node has/,
  );
});

test('an edit is sent although it has the size and time of the remote file', options, async () => {
  const sync = createProject('echo 1 >a; touch -d @1000 a');
  await sync.run(':');
  sync.shell('echo 2 >a; touch -d @1000 a');
  expect(await sync.run('cat a')).toBe('2');
});

test(
  'a restored workspace brings back no old version, even if a command fails first',
  options,
  async () => {
    const sync = createProject('echo 1 >a');
    const { lockPath } = await sync.request({ prepared: await sync.request() });
    const storage = `$(dirname ${lockPath})`;
    sync.shell(`cp -a ${storage} ~/backup; echo 2 >a`);
    await sync.run(':');
    sync.shell(`cp -a ~/backup/* ${storage}`);
    const wrapShell = (shell: ShellSession): ShellSession => ({
      ...shell,
      run: (script) =>
        script.startsWith('ignore_missing sha256sum')
          ? Promise.reject(new NodeError('lost'))
          : shell.run(script),
    });
    await expect(sync.request({ wrapShell })).rejects.toThrow('lost');
    await expect(sync.request()).rejects.toThrow('earlier results had a conflict');
    expect(sync.shell('cat a')).toBe('2');
  },
);

test(
  'unfetched results are named only in their own project, and only on another node',
  options,
  async () => {
    const sync = createProject('git init -q ../other');
    const warnings = (): string[] =>
      takeMessages(sync).match(/may have left results on \w+/g) ?? [];
    const interrupt = async (): Promise<void> => {
      const { recordDirectory, project } = await sync.request();
      await markUnfetched(recordDirectory, project.id, 'one');
    };
    await interrupt();
    await sync.run(':', { node: 'two', directory: `${sync.home}/other` });
    expect(warnings()).toEqual([]);
    await sync.run(':', { node: 'two' });
    expect(warnings()).toEqual(['may have left results on one']);

    await interrupt();
    await sync.run(':');
    expect(warnings()).toEqual([]);
  },
);

test('the next command names the conflicts of all nodes', options, async () => {
  const sync = createProject();
  const commands = [];
  for (const node of ['one', 'two']) {
    commands.push({ node, prepared: await sync.request({ node }) });
  }
  sync.shell('echo mine >a');
  for (const command of commands) {
    sync.shell('echo theirs >a', command.prepared.directory);
    await sync.request(command);
  }
  await sync.run(':');
  expect(takeMessages(sync).match(/using your local files/g)).toHaveLength(2);
});
