/** Tests builds that queue for the CPUs of a single-node cluster. */
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { findAgents } from '../../../tools/bench/bench-lab.ts';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { startLoopbackLab } from '../../../tools/lab/loopback.ts';
import { writeProcfs } from '../../../tools/lab/procfs.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

const makefile = `held: ; @echo "$\${DSH_HOLDS_CPUS:+1}"
alone: ; @mkdir ../lock; sleep 0.3; rmdir ../lock
long: ; @touch ../started; until [ -e ../stop ]; do sleep 0.1; done
`;

describe('queued builds on a node with two CPUs', { tags: ['openssh-server', 'make'] }, () => {
  const directory = createTemporaryDirectory();
  let lab: Lab;

  async function run(line: string) {
    const { status, stdout, stderr } = await lab.runFrom('h1', ['bash', '-c', line], {
      directory: `${directory}/work`,
    });
    return { status, stdout, stderr: stderr.replaceAll('dsh: waiting for 2 CPUs\n', '') };
  }
  const queue = 'dsh --fallback=local --wait=10m --cpus 2';

  beforeAll(async () => {
    writeProcfs(`${directory}/proc`, { cpus: 2 });
    lab = await startLoopbackLab({ hosts: 1, procfs: () => `${directory}/proc` });
    mkdirSync(`${directory}/work`);
    writeFileSync(`${directory}/work/Makefile`, makefile);
  });
  afterAll(() => lab.close());

  test('run only one of eight builds at a time, even if the builds use no CPU', async () => {
    expect(await run(`seq 8 | xargs -P8 -I{} ${queue} make alone`)).toMatchObject({
      status: 0,
      stderr: '',
    });
  });

  test('keep later builds pending across a restart of dshd', async () => {
    const first = run(`${queue} make long`);
    await waitUntil('the build', () => existsSync(`${directory}/started`));
    await lab.host('h1').kill('dshd');
    await lab.host('h1').startDaemon();
    const late = await run('dsh --wait=8 --cpus 2 true 2>&1');
    expect(late.stdout).toMatch(/^dsh: waiting for 2 CPUs\ndsh: timed out after 8s/);
    writeFileSync(`${directory}/stop`, '');
    expect(await first).toMatchObject({ status: 0 });
  });

  test('share the queue with commands that reserve CPUs without --wait', async () => {
    const { stdout } = await run(
      `dsh --cpus 2 sh -c 'env -u DSH_HOLDS_CPUS dsh --wait=8 --cpus 2 true 2>&1'`,
    );
    expect(stdout).toMatch(/timed out after 8s/);
  });

  test.each(['SIGKILL', 'SIGINT'])(
    'release the reservation and run the pending build if the dsh agent receives %s',
    async (signal) => {
      await run('rm -f ../started ../stop');
      const first = run(`${queue} make long`);
      await waitUntil('the build', () => existsSync(`${directory}/started`));
      const second = run(`${queue} make held 2>notices`);
      await waitUntil(
        'the notice',
        async () => (await run('grep waiting notices && rm notices')).status === 0,
      );
      for (const { pid } of findAgents(lab.host('h1'))) process.kill(pid, signal);
      expect(await second).toMatchObject({ status: 0, stdout: '1\n' });
      writeFileSync(`${directory}/stop`, '');
      await first;
      expect(await run('dsh --wait=50 --cpus 2 true')).toMatchObject({ status: 0 });
    },
  );

  test('do not wait for CPUs that an enclosing job has reserved', async () => {
    const dsh = 'dsh --wait --cpus 2';
    expect((await run(`${dsh} ${dsh} make held`)).stdout).toBe('1\n');
  });

  test.each(['DSH_SOCKET', 'DSH_AGENT'])(
    'run the build with a single notice if %s is unusable',
    async (name) => {
      const result = await run(`${name}=/proc/none ${queue} make held`);
      expect(result).toEqual({
        status: 0,
        stdout: '1\n',
        stderr: expect.stringMatching(/^dsh: .*; running locally\n$/),
      });
    },
  );
});
