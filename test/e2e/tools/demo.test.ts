/**
 * Tests that `npm run demo` distributes a build with dsh-make, shows which node compiled each file,
 * and claims no speedup.
 */
import { cpSync, mkdirSync, readdirSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { runCommand } from '../../../tools/lab/run-command.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

describe('npm run demo', { tags: ['gcc', 'libc6-dev', 'make'] }, () => {
  test('shows which node compiled each file, from a path with a space and with umask 077', async () => {
    const root = createTemporaryDirectory();
    const [checkout, home, temporary] = [`${root}/my dsh`, `${root}/home`, `${root}/tmp`];
    for (const name of ['package.json', 'bin', 'dist', 'tools/lab', 'build/tools']) {
      cpSync(`${projectDirectory}/${name}`, `${checkout}/${name}`, { recursive: true });
    }
    for (const each of [home, temporary]) mkdirSync(each);

    const demo = [process.execPath, `${checkout}/build/tools/lab.js`, 'demo'];
    const { status, stdout, stderr } = await runCommand(
      ['sh', '-c', 'umask 077; exec "$@"', 'sh', ...demo],
      { environment: { ...process.env, HOME: home, TMPDIR: temporary }, timeoutMs: 200_000 },
    );

    expect(status, stdout + stderr).toBe(0);
    expect(stdout).toMatch(/^alpha\* +ok +4\.00 /m);
    expect(stdout).toMatch(/^\$ dsh-make /m);
    const nodes = [...stdout.matchAll(/^(alpha|beta|gamma) compiled \w+\.c$/gm)];
    expect(nodes).toHaveLength(9);
    expect(nodes.filter(([, node]) => node !== 'alpha')).not.toEqual([]);
    expect(stdout).toContain('not a speed-up');
    expect(stdout).not.toMatch(/as fast|faster|\d s\b/);
    expect([...readdirSync(home), ...readdirSync(temporary)]).toEqual([]);
  });
});
