/** Tests that the agent's operations on a dead mount leave threads for other commands. */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { build } from 'rolldown';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';

const fixtures = fileURLToPath(new URL('../../../fixtures', import.meta.url));

/** Runs its arguments with a FUSE filesystem whose server never responds. */
const withDeadMount = `mkdir -p hung; exec 3<>/dev/fuse
  mount -ci -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0 hung "$PWD/hung"
  exec "$@" "$PWD/hung"`;

describe('on a dead mount', { tags: ['root', 'fuse', 'privileged-namespaces'] }, () => {
  let cwd: string;
  beforeAll(async () => {
    cwd = mkdtempSync(join(tmpdir(), 'dsh-dead-mount-'));
    for (const name of ['use-dead-mount', 'scan-with-dead-mount']) {
      const output = { file: join(cwd, `${name}.mjs`) };
      await build({ input: `${fixtures}/${name}.ts`, platform: 'node', output });
    }
  });
  afterAll(() => rmSync(cwd, { recursive: true }));

  async function run(...argv: string[]): Promise<string> {
    const args = ['--mount', 'sh', '-ec', withDeadMount, 'sh', process.execPath, ...argv];
    return (await promisify(execFile)('unshare', args, { cwd })).stdout;
  }

  /** The link to the dead mount comes first, and another one follows it. */
  function scanWithLink(name: string): Promise<string> {
    rmSync(`${cwd}/home`, { recursive: true, force: true });
    mkdirSync(`${cwd}/home`);
    symlinkSync('../hung/linked', `${cwd}/home/${name}`);
    symlinkSync('dotfiles/netrc', `${cwd}/home/.netrc`);
    return run('scan-with-dead-mount.mjs', '3000');
  }

  test('a link to it leaves its own target and all others protected', async () => {
    const rules = (await scanWithLink('.data')).split('\n');
    expect(rules).toEqual(
      expect.arrayContaining(['private /hung/linked', 'secret /home/dotfiles/netrc']),
    );
  });

  test('a link that may hide secrets refuses the command', async () => {
    const refusal =
      'cannot check /home/.config for links to protected files: the filesystem of /hung.* does not respond; .*\n';
    expect(await scanWithLink('.config')).toMatch(new RegExp(`^(?:${refusal}){2}$`));
  });

  test('a home directory that is only slow is waited for', {
    tags: ['bindfs', 'slow'],
  }, async () => {
    const script = `mkdir -p slow home; ln -s dotfiles/aws slow/.aws
      bindfs -f slow home & server=$!; until mountpoint -q home; do sleep 0.05; done
      kill -STOP $server; (sleep 4; kill -CONT $server) &
      "$0" scan-with-dead-mount.mjs 60000 3</dev/null; umount home`;
    const args = ['--mount', 'sh', '-ec', script, process.execPath];
    rmSync(`${cwd}/home`, { recursive: true, force: true });
    const { stdout } = await promisify(execFile)('unshare', args, { cwd });
    expect(stdout.match(/^secret \/home\/dotfiles\/aws$/gm)).toHaveLength(2);
  });

  test.for(['connect', 'listen', 'rollback', 'headers'])(
    'a %s does not block other file operations',
    async (operation) => {
      expect(await run('use-dead-mount.mjs', operation)).toBe('responsive\n');
    },
  );
});
