/**
 * Tests `dshctl shims agents` on a node with two CPUs, invoking builds the way coding agents do.
 */
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { findAgents } from '../../../tools/bench/bench-lab.ts';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { startLoopbackLab } from '../../../tools/lab/loopback.ts';
import { writeProcfs } from '../../../tools/lab/procfs.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

const settings = {
  model: 'x',
  hooks: { SessionStart: [{ hooks: [{ type: 'command', command: ':' }] }] },
};

const makefile = `all: ; @echo "made $(X) in $(notdir $(CURDIR))"; echo warning >&2
fail: ; @exit 3
input: ; @cat
nested: ; @$(MAKE) -s all; bash -c 'make -s'
killed: ; @kill $$PPID; sleep 1
held: ; @echo "$\${DSH_HOLDS_CPUS:+1}"
alone: ; @mkdir ../lock; sleep 0.3; rmdir ../lock
long: ; @touch ../started; until [ -e ../stop ]; do sleep 0.1; done
server: ; @sleep 1000 >/dev/null 2>&1 &
`;

const commandLines = [
  'make 2>&1 | tail -n 1; make fail | cat; echo ${PIPESTATUS[*]}',
  `make X="it's  a" && make 'X=*' || echo failed`,
  'mkdir -p "a b" && cd "a b" && make -f ../Makefile; export Y=1',
  "make input <<'END'\n$HOME `x`\nEND",
  'make -f - <<END\nx: ; @echo $((6 * 7))\nEND',
  'make >one 2>&1 & make fail 2>two & wait $!; echo $?; wait; cat one two',
  'seq 3 | while read -r i; do X=$i make; done',
  'X=$(make 2>/dev/null) timeout 100 env make nested',
  'make -f <(echo "x: ; @echo 7 >&7") 7>&1',
  'make server; make',
  `make --eval='path: ; @echo $(PATH)' path`,
  'make killed 2>/dev/null | cat; echo ${PIPESTATUS[0]}',
  'make --version; make -q; command -v no-such-tool bazel',
];

describe('the shims for coding agents', { tags: ['openssh-server', 'make'] }, () => {
  const directory = createTemporaryDirectory();
  const home = `${directory}/it's home`;
  const file = `${home}/.claude/settings.json`;
  let lab: Lab;

  async function run(line: string) {
    const environment = {
      HOME: home,
      XDG_DATA_HOME: '',
      CLAUDE_CONFIG_DIR: '',
      CODEX_HOME: '',
      CLAUDE_ENV_FILE: `${directory}/env`,
    };
    const { status, stdout, stderr } = await lab.runFrom('h1', ['bash', '-c', line], {
      directory: `${home}/work`,
      environment,
    });
    return { status, stdout, stderr: stderr.replaceAll('dsh: waiting for 2 CPUs\n', '') };
  }
  const withShims = (line: string) => run(`. "$CLAUDE_ENV_FILE"; ${line}`);

  beforeAll(async () => {
    writeProcfs(`${directory}/proc`, { cpus: 2 });
    lab = await startLoopbackLab({ hosts: 1, procfs: () => `${directory}/proc` });
    for (const name of ['.claude', '.codex', 'work'])
      mkdirSync(`${home}/${name}`, { recursive: true });
    writeFileSync(`${home}/work/Makefile`, makefile);
    writeFileSync(`${home}/.codex/.env`, 'KEY=1\n');
  });
  afterAll(() => lab.close());

  test('change nothing if the settings file cannot be parsed', async () => {
    writeFileSync(file, '{ "model": ');
    expect(await run('dshctl shims agents')).toMatchObject({
      status: 1,
      stderr: expect.stringContaining(file),
    });
    expect(readFileSync(file, 'utf8')).toBe('{ "model": ');
    expect(existsSync(`${home}/.local`)).toBe(false);
  });

  test.each([
    ['--cpus 3', '--cpus 3: the local node has only 2'],
    ['--mem 9T', '--mem 9TiB: the local node has only 8GiB'],
  ])('reject %s, which exceeds the capacity of the node', async (option, message) => {
    writeFileSync(file, '{}');
    expect(await run(`dshctl shims agents ${option}`)).toMatchObject({
      status: 2,
      stderr: `dshctl: ${message}\n`,
    });
    expect(existsSync(`${home}/.local`)).toBe(false);
  });

  test('are installed idempotently and preserve other hooks', async () => {
    renameSync(file, `${home}/dotfile`);
    symlinkSync('../dotfile', file);
    writeFileSync(file, JSON.stringify(settings));
    chmodSync(file, 0o664);
    expect(await run('dshctl shims agents && dshctl shims agents')).toMatchObject({
      status: 0,
      stderr: '',
    });
    const groups = (JSON.parse(readFileSync(file, 'utf8')) as typeof settings).hooks.SessionStart;
    expect(groups).toHaveLength(2);
    await run(groups[1]!.hooks[0]!.command);
    expect((await withShims('make held')).stdout).toBe('1\n');
    expect((await run('set -a; . ~/.codex/.env; bash -lc "make held"')).stdout).toBe('1\n');
  });

  test.each(commandLines)('do not change the result of: %s', async (line) => {
    const script = `${line}\necho $? $PWD $Y`;
    expect(await withShims(script)).toEqual(await run(script));
  });

  test('run only one of eight builds at a time, even if the builds use no CPU', async () => {
    expect(await withShims('seq 8 | xargs -P8 -I{} make alone')).toMatchObject({
      status: 0,
      stderr: '',
    });
  });

  test('let quick commands bypass the queue, and keep later builds pending across a restart of dshd', async () => {
    const first = withShims('make long');
    await waitUntil('the build', () => existsSync(`${home}/started`));
    expect(await withShims('make -n && make --version')).toMatchObject({ status: 0 });
    await lab.host('h1').kill('dshd');
    await lab.host('h1').startDaemon();
    const late = await run('dsh --wait=8 --cpus 2 true 2>&1');
    expect(late.stdout).toMatch(/^dsh: waiting for 2 CPUs\ndsh: timed out after 8s/);
    writeFileSync(`${home}/stop`, '');
    expect(await first).toMatchObject({ status: 0 });
  });

  test('share the queue with commands that reserve CPUs without --wait', async () => {
    const { stdout } = await run(
      `dsh --cpus 2 sh -c 'env -u DSH_HOLDS_CPUS dsh --wait=8 --cpus 2 true 2>&1'`,
    );
    expect(stdout).toMatch(/timed out after 8s/);
  });

  test.each(['SIGKILL', 'SIGTERM'])(
    'release the reservation and run the pending build if the dsh agent receives %s',
    async (signal) => {
      await run('rm -f ../started ../stop');
      const first = withShims('make long');
      await waitUntil('the build', () => existsSync(`${home}/started`));
      const second = withShims('make held 2>notices');
      await waitUntil(
        'the notice',
        async () => (await run('grep waiting notices && rm notices')).status === 0,
      );
      for (const { pid } of findAgents(lab.host('h1'))) process.kill(pid, signal);
      expect(await second).toMatchObject({ status: 0, stdout: '1\n' });
      writeFileSync(`${home}/stop`, '');
      await first;
      expect(await run('dsh --wait=50 --cpus 2 true')).toMatchObject({ status: 0 });
    },
  );

  test('do not wait for CPUs that an enclosing job has reserved', async () => {
    const dsh = 'dsh --wait --cpus 2';
    expect((await withShims(`${dsh} ${dsh} make held`)).stdout).toBe('1\n');
  });

  test.each(['DSH_SOCKET', 'DSH_AGENT'])(
    'run the build with a single notice if %s is unusable',
    async (name) => {
      const result = await withShims(`${name}=/proc/none make held`);
      expect(result).toEqual({
        status: 0,
        stdout: '1\n',
        stderr: expect.stringMatching(/^dsh: .*; running locally\n$/),
      });
    },
  );

  test('are removed completely, without breaking coding agents that are still running', async () => {
    expect(await run('dshctl shims remove agents')).toMatchObject({ status: 0, stderr: '' });
    expect(readFileSync(file, 'utf8')).toBe(JSON.stringify(settings));
    expect([readlinkSync(file), statSync(file).mode & 0o777]).toEqual(['../dotfile', 0o664]);
    expect((await withShims('ls -A ~/.local/share; cat ~/.codex/.env; make held')).stdout).toBe(
      'KEY=1\n\n',
    );
  });
});
