/** `dshctl shims agents` on a machine with two CPUs, used as coding agents use it. */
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
import { createTemporaryFolder } from '../../fixtures/temporary-directory.ts';

const settings = {
  model: 'x',
  hooks: { SessionStart: [{ hooks: [{ type: 'command', command: ':' }] }] },
};

const makefile = `all: ; @echo "made $(X) in $(notdir $(CURDIR))"; echo warning >&2
fail: ; @exit 3
input: ; @cat
nested: ; @$(MAKE) -s all; bash -c 'make -s'
killed: ; @kill $$PPID; sleep 1
held: ; @echo "$$DSH_HOLDS_CPUS"
alone: ; @mkdir ../lock; sleep 0.3; rmdir ../lock
long: ; @touch ../started; until [ -e ../stop ]; do sleep 0.1; done
server: ; @sleep 1000 >/dev/null 2>&1 &
`;

const lines = [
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
  const folder = createTemporaryFolder();
  const home = `${folder}/it's home`;
  const file = `${home}/.claude/settings.json`;
  let lab: Lab;

  async function run(line: string) {
    const environment = {
      HOME: home,
      XDG_DATA_HOME: '',
      CLAUDE_CONFIG_DIR: '',
      CODEX_HOME: '',
      CLAUDE_ENV_FILE: `${folder}/env`,
    };
    const { status, stdout, stderr } = await lab.runFrom('h1', ['bash', '-c', line], {
      directory: `${home}/work`,
      environment,
    });
    return { status, stdout, stderr: stderr.replaceAll('dsh: waiting for 2 CPUs\n', '') };
  }
  const withShims = (line: string) => run(`. "$CLAUDE_ENV_FILE"; ${line}`);

  beforeAll(async () => {
    writeProcfs(`${folder}/proc`, { cpus: 2 });
    lab = await startLoopbackLab({ hosts: 1, procfs: () => `${folder}/proc` });
    for (const name of ['.claude', '.codex', 'work'])
      mkdirSync(`${home}/${name}`, { recursive: true });
    writeFileSync(`${home}/work/Makefile`, makefile);
    writeFileSync(`${home}/.codex/.env`, 'KEY=1\n');
  });
  afterAll(() => lab.close());

  test('changes nothing if settings cannot be read', async () => {
    writeFileSync(file, '{ "model": ');
    expect(await run('dshctl shims agents')).toMatchObject({
      status: 1,
      stderr: expect.stringContaining(file),
    });
    expect(readFileSync(file, 'utf8')).toBe('{ "model": ');
    expect(existsSync(`${home}/.local`)).toBe(false);
  });

  test.each([
    ['--cpus 3', '--cpus 3: this machine has only 2'],
    ['--mem 9T', '--mem 9TiB: this machine has only 8GiB'],
  ])('refuses %s, which no build could get', async (option, message) => {
    writeFileSync(file, '{}');
    expect(await run(`dshctl shims agents ${option}`)).toMatchObject({
      status: 2,
      stderr: `dshctl: ${message}\n`,
    });
    expect(existsSync(`${home}/.local`)).toBe(false);
  });

  test('is installed once, beside other hooks', async () => {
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

  test.each(lines)('gives the same result: %s', async (line) => {
    const whole = `${line}\necho $? $PWD $Y`;
    expect(await withShims(whole)).toEqual(await run(whole));
  });

  test('lets one of eight builds run at a time, although they use no CPU', async () => {
    expect(await withShims('seq 8 | xargs -P8 -I{} make alone')).toMatchObject({
      status: 0,
      stderr: '',
    });
  });

  test('lets quick commands pass, and tells a build that waits, also after a restart of dshd', async () => {
    const first = withShims('make long');
    await waitUntil('the build', () => existsSync(`${home}/started`));
    expect(await withShims('make -n && make --version')).toMatchObject({ status: 0 });
    await lab.host('h1').kill('dshd');
    await lab.host('h1').startDaemon();
    const late = await run('dsh --wait=8 --cpus 2 true 2>&1');
    expect(late.stdout).toMatch(/^dsh: waiting for 2 CPUs\ndsh: gave up after 8s/);
    writeFileSync(`${home}/stop`, '');
    expect(await first).toMatchObject({ status: 0 });
  });

  test('queues behind the CPUs of a command that did not queue itself', async () => {
    const { stdout } = await run(
      `dsh --cpus 2 sh -c 'env -u DSH_HOLDS_CPUS dsh --wait=8 --cpus 2 true 2>&1'`,
    );
    expect(stdout).toMatch(/gave up after 8s/);
  });

  test.each(['SIGKILL', 'SIGTERM'])(
    'holds nothing for an agent that gets %s, and what waited runs',
    async (signal) => {
      await run('rm -f ../started ../stop');
      const first = withShims('make long');
      await waitUntil('the build', () => existsSync(`${home}/started`));
      const second = withShims('make held 2>said');
      await waitUntil(
        'the notice',
        async () => (await run('grep waiting said && rm said')).status === 0,
      );
      for (const { pid } of findAgents(lab.host('h1'))) process.kill(pid, signal);
      expect(await second).toMatchObject({ status: 0, stdout: '1\n' });
      writeFileSync(`${home}/stop`, '');
      await first;
      expect(await run('dsh --wait=50 --cpus 2 true')).toMatchObject({ status: 0 });
    },
  );

  test('does not wait for its own CPUs', async () => {
    const dsh = 'dsh --wait --cpus 2';
    expect((await withShims(`${dsh} ${dsh} make held`)).stdout).toBe('1\n');
  });

  test.each(['DSH_SOCKET', 'DSH_AGENT'])(
    'runs a build with one notice if %s cannot be used',
    async (name) => {
      const end = await withShims(`${name}=/proc/none make held`);
      expect(end).toEqual({
        status: 0,
        stdout: '1\n',
        stderr: expect.stringMatching(/^dsh: .*; running here\n$/),
      });
    },
  );

  test('is removed without a trace, and running agents go on', async () => {
    expect(await run('dshctl shims remove agents')).toMatchObject({ status: 0, stderr: '' });
    expect(readFileSync(file, 'utf8')).toBe(JSON.stringify(settings));
    expect([readlinkSync(file), statSync(file).mode & 0o777]).toEqual(['../dotfile', 0o664]);
    expect((await withShims('ls -A ~/.local/share; cat ~/.codex/.env; make held')).stdout).toBe(
      'KEY=1\n\n',
    );
  });
});
