/** Uses the package from another project. `slurm/allocation.test.ts` runs the Slurm example. */
import { cpSync, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { startLoopbackLab } from '../../../tools/lab/loopback.ts';
import { writeProcfs } from '../../../tools/lab/procfs.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

describe('a project that depends on dsh-cluster', {
  tags: ['openssh-server', 'openssh-client'],
}, () => {
  const directory = createTemporaryDirectory();
  let lab: Lab;

  beforeAll(async () => {
    cpSync(`${projectDirectory}/examples`, directory, { recursive: true });
    write('package.json', '{ "type": "module" }');
    mkdirSync(`${directory}/node_modules`);
    symlinkSync(projectDirectory, `${directory}/node_modules/dsh-cluster`);
    for (const name of ['.bin', '@types', 'vitest']) {
      symlinkSync(`${projectDirectory}/node_modules/${name}`, `${directory}/node_modules/${name}`);
    }
    // The default policy would prefer h1, which is idle.
    writeProcfs(`${directory}/h1`, { cpus: 16 });
    writeProcfs(`${directory}/h2`, { cpus: 16, runnable: 5 });
    lab = await startLoopbackLab({
      hosts: 2,
      procfs: (host) => `${directory}/${host}`,
      attributes: (host) => (host === 'h1' ? 'tags=desktop' : ''),
      dshdOptions: () => ['--policy', `${directory}/policy.mjs`],
    });
  });
  afterAll(() => lab.close());

  const write = (name: string, text: string) => writeFileSync(`${directory}/${name}`, text);
  const environment = { NO_COLOR: '1', DSH_EXCLUDE: 'h1' };
  const sh = (line: string) =>
    lab.runFrom('h1', ['sh', '-c', line], { directory, environment, timeoutMs: 240_000 });

  test('compiles strictly, against declarations that need only those of Node.js', async () => {
    const usage = readFileSync(`${import.meta.dirname}/usage.ts`, 'utf8');
    write('usage.ts', usage.replace('../../../src/api/index.ts', 'dsh-cluster'));
    const tsc = 'npx tsc --noEmit --strict --checkJs --module nodenext --lib es2023 *.ts *.mjs';
    expect(await sh(tsc)).toMatchObject({ status: 0, stdout: '' });
    const declarations = readFileSync(`${projectDirectory}/dist/index.d.ts`, 'utf8');
    expect(declarations.match(/(?<=from "|import\(")[^"]+/g)).toEqual(['node:stream']);
  });

  test('imports only the public functions, without side effects', async () => {
    write(
      'import.js',
      `import { readFileSync } from 'node:fs';
      const inspect = () => process.eventNames() + readFileSync('/proc/self/fdinfo/0');
      const before = inspect();
      const api = await import('dsh-cluster');
      console.log(...Object.keys(api), inspect() === before);`,
    );
    const stdout = 'DshError clean fetchResults listNodes run submit wait true\n';
    expect(await sh(': | node import.js')).toMatchObject({ status: 0, stdout, stderr: '' });
  });

  test('leaves no command running when it exits', async () => {
    write(
      'exit.js',
      `import { PassThrough } from 'node:stream';
      import { run } from 'dsh-cluster';
      const stdout = new PassThrough().on('data', (pid) => process.stdout.write(pid, process.exit));
      await run('sh', ['-c', 'echo $$; exec sleep 1000'], { stdout });`,
    );
    const { stdout } = await sh('node exit.js');
    await waitUntil('the command to exit', () => !existsSync(`/proc/${stdout.trim()}`));
  });

  test('can fork a module on another node', async () => {
    write('child.js', 'process.send(process.env.SSH_CONNECTION)');
    const fork = `fork('child.js', { execPath: 'dsh', execArgv: ['node'] })`;
    const { stdout } = await sh(`node -e "child_process.${fork}.on('message', console.log)"`);
    expect(stdout).toContain(` ${lab.host('h2').address} `);
  });

  test('policy.mjs prefers a busy server to an idle desktop', async () => {
    // Submit from h2, because on a busy host a peer may respond too late to be chosen.
    const { stderr } = await lab.runFrom('h2', ['dsh', '-vv', 'true']);
    expect(stderr).toContain('spare-desktops');
    expect(stderr).toMatch(/^dsh: h2\b/m);
  });

  test('sweep.ts finds the best rate', async () => {
    const { status, stdout, stderr } = await sh('node sweep.ts');
    expect(status, stderr).toBe(0);
    // Each of the three steps halves x.
    expect(stdout).toContain('rate 0.25: loss 0.015625 on h2\n');
    expect(stdout).toMatch(/^(rate .*\n){4}best rate: 0.4\n$/);
  });

  test.each([
    [3, 1, '1 failed | 1 passed (2)'],
    [2, 0, '2 passed (2)'],
  ])('vitest-shards.mjs merges the reports if 1 + 1 must be %i', async (sum, status, summary) => {
    const imports = "import { expect, test } from 'vitest';";
    write('a.test.js', `${imports} test('a', () => {});`);
    write('b.test.js', `${imports} test('b', () => expect(1 + 1).toBe(${sum}));`);
    const result = await sh('node vitest-shards.mjs 2');
    expect(result.stdout, result.stderr).toContain(`Tests  ${summary}`);
    expect(result.stdout).toContain('shard 2/2 ran on h2');
    expect(result.status).toBe(status);
  });
});
