/**
 * Tests that SIGUSR1 neither opens the inspector of a dsh Node.js process nor terminates it, even
 * during startup.
 */
import { readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { machine } from 'node:os';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { condaPrefix } from '../../../tools/provision/conda-environments.mjs';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { daemonArguments } from '../../../tools/lab/configuration.ts';
import { startLabWithoutSsh } from '../../../tools/lab/loopback.ts';
import { nativeProgramDirectory } from '../../../tools/lab/project-paths.ts';
import { prepareInstallation } from '../../fixtures/installation.ts';

const installation = prepareInstallation();
const { directory, prefix } = installation;
const report = `${directory}/report`;

/**
 * Runs before any dsh code. An inspector that stays closed produces no event, so the wait has a
 * time limit.
 */
const preload = `
  const { url } = require('node:inspector');
  process.kill(process.pid, 'SIGUSR1');
  for (const end = Date.now() + 200; !url() && Date.now() < end; );
  const script = require('node:path').basename(process.argv[1]);
  require('node:fs').appendFileSync(${JSON.stringify(report)}, script + ' ' + (url() ?? 'closed') + '\\n');`;

beforeAll(async () => {
  await installation.install();
  writeFileSync(`${directory}/preload.cjs`, preload);
});

const condaNode = `${condaPrefix('nodejs')}/bin/node`;

describe('on the Node.js of the build', () =>
  testOn(realpathSync(`${nativeProgramDirectory}/node`)));
describe("on conda's Node.js", { tags: ['conda:nodejs'] }, () => testOn(condaNode));

function testOn(node: string): void {
  let lab: Lab;
  beforeAll(async () => {
    const runtime = `${prefix}/lib/dsh/dist/${machine()}/node`;
    rmSync(runtime);
    // Use a random port, because with the default one, a single open inspector would mask all
    // others.
    const wrapper = `#!/bin/sh\nexec '${node}' --inspect-port=0 --require '${directory}/preload.cjs' "$@"\n`;
    writeFileSync(runtime, wrapper, { mode: 0o755 });
    lab = await startLabWithoutSsh({ hosts: 1, daemons: false });
  });
  afterAll(() => lab.close());

  async function run([program, ...args]: readonly string[]): Promise<[string, string]> {
    writeFileSync(report, '');
    const result = await lab.runFrom('h1', [`${prefix}/bin/${program}`, ...args]);
    expect(result, result.stderr).toMatchObject({ status: 0 });
    return [readFileSync(report, 'utf8'), result.stdout];
  }

  test.each([
    ['dsh --fallback=local true', 'agent.cjs'],
    ['dshctl --version', 'dshctl.cjs'],
    ['dsh-classic --help', 'dsh-classic.js'],
    ['../lib/dsh/bin/slurm/squeue', 'slurm.cjs'],
    ['dshexec --probe', '-'],
  ])('%s keeps its inspector closed', async (line, script) => {
    expect((await run(line.split(' ')))[0]).toBe(`${script} closed\n`);
  });

  test('the job service keeps its inspector closed', async () => {
    expect((await run(['dsh', '--detach', 'true']))[0]).toContain('job-service.cjs closed\n');
  });

  test('NODE_OPTIONS cannot open the inspector', async () => {
    const environment = { NODE_OPTIONS: '--inspect=127.0.0.1:0' };
    const { stderr } = await lab.runFrom('h1', [`${prefix}/bin/dshctl`, '--version'], {
      environment,
    });
    expect(stderr).toMatch(/^Starting inspector on ff02::1:0 failed/);
  });

  test('dshd and its background child keep the inspector closed, and the daemon survives the signal', async () => {
    const [seen, pid] = await run([
      'dshd',
      '-b',
      '-p',
      ...daemonArguments(lab.directory, lab.host('h1')),
    ]);
    try {
      process.kill(Number(pid), 'SIGUSR1');
      expect((await run(['dshctl', 'status']))[1]).toContain('h1');
      expect(seen).toBe('dshd.js closed\ndshd.js closed\n');
    } finally {
      process.kill(Number(pid));
    }
  });
}
