/** Tests the built API on a real cluster, from h1. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createReadStream, createWriteStream, existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { hostname } from 'node:os';
import { PassThrough, Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type * as api from '../../../src/api/index.ts';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { startLoopbackLab } from '../../../tools/lab/loopback.ts';
import { writeProcfs } from '../../../tools/lab/procfs.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

const { run, submit, wait, listNodes, DshError }: typeof api = createRequire(import.meta.url)(
  `${projectDirectory}/dist/index.cjs`,
);

describe('the API', { tags: ['openssh-server', 'openssh-client'] }, () => {
  const cwd = createTemporaryDirectory();
  const noCluster = { DSH_SOCKET: `${cwd}/missing.sock` };
  let lab: Lab;
  let env: NodeJS.ProcessEnv;

  beforeAll(async () => {
    writeProcfs(`${cwd}/proc`, { cpus: 4 });
    lab = await startLoopbackLab({ hosts: 3, procfs: () => `${cwd}/proc` });
    env = lab.environment('h1');
  });
  afterAll(() => lab.close());

  const extend = (options: api.RunOptions) => ({
    cwd,
    ...options,
    env: { ...env, ...options.env },
  });
  const sh = (script: string, options: api.RunOptions) =>
    run('sh', ['-c', script], extend(options));
  const submitScript = (script: string, options: api.SubmitOptions = {}) =>
    submit('sh', ['-c', script], { cwd, env, host: 'h2', ...options });
  const listJobs = async () => (await lab.runFrom('h1', ['dshctl', 'jobs'])).stdout;

  /** Starts a command that never exits, and resolves once it runs. */
  async function startSleeper(options: api.RunOptions) {
    const controller = new AbortController();
    const stdout = new PassThrough();
    const script = 'sleep 1000 & echo $!; wait';
    const error = sh(script, { ...options, stdout, signal: controller.signal }).catch(
      (reason: unknown) => reason,
    );
    return { controller, error, pid: Number(String(await once(stdout, 'data'))) };
  }

  describe.each([
    ['remotely', { host: 'h2' }, 'h2'],
    ['locally', { host: 'h1' }, 'h1'],
    ['locally from the queue', { host: 'h1', cpus: 1 }, 'h1'],
    ['without a cluster', { env: noCluster, quiet: true }, hostname()],
  ])('run, %s,', (_, place: api.RunOptions, node) => {
    test('passes input, cwd and env, and returns the output', async () => {
      const options = { ...place, input: 'ä\n', env: { ...place.env, WORD: 'a b' } };
      expect(await sh('cat; pwd; echo "$WORD" >&2', options)).toEqual({
        kind: 'exited',
        exitCode: 0,
        node,
        stdout: `ä\n${cwd}`,
        stderr: 'a b',
      });
    });

    test.each([122, 123, 124, 125, 127, 143])('reports exit %i as an exit', async (exitCode) => {
      const result = sh(`echo out; echo 'dsh: connection lost' >&2; exit ${exitCode}`, place);
      await expect(result).rejects.toBeInstanceOf(DshError);
      await expect(result).rejects.toMatchObject({ kind: 'exited', exitCode, stdout: 'out' });
    });

    test.each([
      ['kill -TERM $$', {}, 'killed', 143],
      ['kill -40 $$', {}, 'killed', 168],
      ['sleep 1000', { timeout: 200 }, 'timed-out', 124],
      ['true', { mem: '--help' }, 'not-started', 125],
      ['dsh --timeout=0.1 sleep 1000', {}, 'exited', 124],
    ])('reports %s with %j as %s', async (script, options, kind, exitCode) => {
      const result = await sh(script, { ...place, ...options, reject: false });
      expect(result).toMatchObject({ kind, exitCode });
    });

    test('does not take a command for an option', async () => {
      const result = run('--version', [], extend(place));
      await expect(result).rejects.toMatchObject({ kind: 'not-started', exitCode: 127 });
    });

    test('hides the outcome channel from the command', async () => {
      const script = 'printenv DSH_OUTCOME_FD; ls /proc/$$/fd; :';
      const direct = await lab.runFrom('h1', ['sh', '-c', script]);
      expect((await sh(script, place)).stdout).toBe(direct.stdout.trim());
    });

    test('streams binary data, and bounds only buffered output', async () => {
      const bytes = randomBytes(3_000_000);
      const stdout = new PassThrough();
      const received = buffer(stdout);
      const result = await sh('cat', {
        ...place,
        input: Readable.from(bytes),
        stdout,
        maxBuffer: 1,
      });
      expect(result.stdout).toBe('');
      expect((await received).equals(bytes)).toBe(true);
      await expect(sh('yes', { ...place, maxBuffer: 1000 })).rejects.toThrow(RangeError);
      await expect(sh('echo 123 >&2; sleep 1000', { ...place, maxBuffer: 2 })).rejects.toThrow(
        RangeError,
      );
    });

    test('an abort kills a command that ignores SIGTERM, and whose output is not read', async () => {
      const [controller, stdout] = [new AbortController(), new PassThrough()];
      const options = {
        stdout,
        signal: controller.signal,
        env: { ...place.env, DSH_GRACE: '0.1' },
      };
      const result = sh('trap "" TERM PIPE; yes; sleep 1000', { ...place, ...options });
      await waitUntil('back pressure', () => stdout.writableLength > 0);
      controller.abort('stop');
      await expect(result).rejects.toBe('stop');
    });

    test.each([new Error('broken'), undefined])(
      'never ends input that closes with %s',
      async (error) => {
        const [input, stdout] = [new PassThrough(), new PassThrough()];
        const options = { ...place, input, stdout, env: { ...place.env, DSH_GRACE: '0.3' } };
        const result = sh('trap "" TERM; cat && touch complete', options);
        input.write('half');
        await once(stdout, 'data');
        input.destroy(error);
        await expect(result).rejects.toThrow(error?.message ?? 'Premature close');
        expect(existsSync(`${cwd}/complete`)).toBe(false);
      },
    );

    test('stops the command when the calling process is killed', async () => {
      const program = `const stdout = new stream.PassThrough().on('data', (pid) => {
          fs.writeSync(1, pid);
          process.kill(process.pid, 9);
        });
        require(process.argv[1]).run('sh', ['-c', 'echo $$; sleep 1000'], { stdout, ...${JSON.stringify(place)} })`;
      const { stdout } = await lab.runFrom('h1', [
        'node',
        '-e',
        program,
        `${projectDirectory}/dist/index.cjs`,
      ]);
      expect(stdout).toMatch(/^\d+\n$/);
      await waitUntil('the command to exit', () => !existsSync(`/proc/${Number(stdout)}`));
    });

    test('rejects after an abort only once the processes are gone', async () => {
      const { controller, error, pid } = await startSleeper(place);
      expect(existsSync(`/proc/${pid}`)).toBe(true);
      controller.abort();
      expect(await error).toBe(controller.signal.reason);
      expect(existsSync(`/proc/${pid}`)).toBe(false);
    });
  });

  test('a failed stream or a missing directory rejects', async () => {
    await expect(sh('cat', { input: createReadStream(cwd) })).rejects.toThrow('EISDIR');
    await expect(sh('echo', { stdout: createWriteStream('/dev/full') })).rejects.toThrow('ENOSPC');
    await expect(sh('true', { cwd: '/missing' })).rejects.toThrow('/missing');
  });

  test('one stream takes both outputs of a call, but not those of a second call', async () => {
    const log = new PassThrough();
    await sh('echo a; exec >&-; sleep 0.1; echo a >&2', { stdout: log, stderr: log });
    await expect(sh('echo b', { stdout: new PassThrough().end() })).rejects.toThrow('after end');
    expect(String(await buffer(log))).toBe('a\na\n');
    await expect(sh('echo b', { stdout: log })).rejects.toThrow('after end');
  });

  test('arguments are optional, but must be strings', async () => {
    expect((await run('pwd', { cwd, env })).stdout).toBe(cwd);
    for (const argument of [undefined, {}, ['a']]) {
      await expect(run('echo', [argument as string], { env })).rejects.toThrow(TypeError);
    }
  });

  test('unknown options reject', async () => {
    await expect(sh('true', { detach: true } as object)).rejects.toThrow('unknown option detach');
    await expect(submitScript('true', { input: '' } as object)).rejects.toThrow('option input');
    await expect(wait('1', { timeout: 1 } as object)).rejects.toThrow('unknown option timeout');
  });

  test('a command that is aborted before it starts never runs', async () => {
    const wholeNode = { host: 'h2', cpus: 4 };
    await expect(sh('touch ran', { signal: AbortSignal.abort('early') })).rejects.toBe('early');
    const holder = await startSleeper(wholeNode);
    const controller = new AbortController();
    const queued = sh('touch ran', { ...wholeNode, signal: controller.signal });
    await waitUntil('the pending command', async () => (await listJobs()).includes('touch ran'));
    controller.abort('queued');
    await expect(queued).rejects.toBe('queued');
    holder.controller.abort();
    expect((await sh('ls', wholeNode)).stdout).not.toContain('ran');
  });

  test('wait returns each task of an array, or throws for the first that failed', async () => {
    const id = await submitScript('exit $DSH_ARRAY_INDEX', { array: '0,123-125', name: '-n' });
    expect(await wait(id, { env, reject: false })).toEqual(
      [0, 123, 124, 125].map((exitCode) => ({ id: `${id}_${exitCode}`, kind: 'exited', exitCode })),
    );
    await expect(wait(id, { env })).rejects.toThrow(`job ${id}_123: exited (status 123)`);
    expect(await wait(`${id}_0`, { env })).toHaveLength(1);
  });

  test('wait tells why a job has no status of its own', async () => {
    const slow = await submitScript('sleep 1000', { timeout: 200 });
    const dependent = await submitScript('true', { after: [slow] });
    expect(await wait([slow, dependent], { env, reject: false })).toMatchObject([
      { kind: 'timed-out', exitCode: 124 },
      { kind: 'not-started', exitCode: 125 },
    ]);
  });

  test('an aborted wait leaves the job running', async () => {
    const id = await submitScript('until test -e go; do sleep 0.1; done');
    await expect(wait(id, { env, signal: AbortSignal.timeout(500) })).rejects.toThrow('timeout');
    await sh('touch go', {});
    expect(await wait(id, { env })).toEqual([{ id, kind: 'exited', exitCode: 0 }]);
  });

  test('a failed request is not mistaken for a failed job', async () => {
    const kind = 'request-failed';
    await expect(submitScript('true', { array: 'x' })).rejects.toMatchObject({ kind });
    await expect(wait('9999', { env, reject: false })).rejects.toMatchObject({ kind });
    await expect(wait('--all', { env })).rejects.toMatchObject({ kind, exitCode: 2 });
    await expect(listNodes({ env: noCluster })).rejects.toMatchObject({ kind, exitCode: 3 });
  });

  test('listNodes needs no PATH, and ignores warnings', async () => {
    // The dynamic linker warns about the missing library on stderr.
    const nodes = await listNodes({ env: { ...env, PATH: '/missing', LD_PRELOAD: '/missing.so' } });
    expect(nodes.map(({ name, cpus }) => `${name} ${cpus}`).sort()).toEqual([
      'h1 4',
      'h2 4',
      'h3 4',
    ]);
  });

  test('a command and a job are lost when their node fails', async () => {
    const place = { host: 'h3', lease: '3s' };
    const { error } = await startSleeper(place);
    const id = await submitScript('touch started; sleep 1000', place);
    await waitUntil('the job to start', () => existsSync(`${cwd}/started`));
    await lab.host('h3').kill('all');
    expect(await error).toMatchObject({ kind: 'lost', exitCode: 123 });
    await expect(wait(id, { env })).rejects.toMatchObject({ kind: 'lost', exitCode: 123 });
  });
});
