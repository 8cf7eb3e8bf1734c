/**
 * Tests the lab's netns tier, in which each host has its own network, hostname, PID namespace and
 * CPU quota.
 */
import { spawn, spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { networkInterfaces, tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, test } from 'vitest';
import { type CommandResult, runCommand } from '../../../tools/lab/run-command.ts';
import { LAB_VARIABLE } from '../../../tools/lab/configuration.ts';
import { parseNodeNames } from '../../../tools/lab/dshd.ts';
import { destroyLab } from '../../../tools/lab/teardown.ts';
import { type NetnsLab, type NetnsOptions, startNetnsLab } from '../../../tools/lab/netns.ts';
import { ports } from '../../../tools/lab/network.ts';
import { findByEnvironment, listProcesses, namespaceOf } from '../../../tools/lab/process-table.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { readLabState } from '../../../tools/lab/state-file.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';

const labs: NetnsLab[] = [];

async function start(options: NetnsOptions): Promise<NetnsLab> {
  const lab = await startNetnsLab(options);
  labs.push(lab);
  return lab;
}

afterEach(async () => {
  await Promise.all(labs.splice(0).map((lab) => lab.close()));
});

const requirements = [
  'root',
  'namespaces',
  'cpu-quota',
  'openssh-server',
  'openssh-client',
  'iproute2',
];
const namespaces = ['net', 'pid', 'uts', 'mnt'] as const;

/** Returns the identifiers of the namespaces of a lab's hosts. */
function namespacesOf(directory: string): readonly string[] {
  const holders = readLabState(directory)!.processes.filter(({ role }) => role === 'host');
  return holders.flatMap(({ pid }) => namespaces.map((each) => namespaceOf(pid, each)!));
}

function namespacesInUse(): ReadonlySet<string | undefined> {
  return new Set(
    listProcesses()
      .filter(({ isZombie }) => !isZombie)
      .flatMap(({ pid }) => namespaces.map((each) => namespaceOf(pid, each))),
  );
}

/** Lists the cgroups, mounts, processes and files that still refer to a lab's directory. */
function tracesOf(directory: string): readonly string[] {
  const name = directory.replace(/^\//, '').replaceAll('/', '-');
  // Uses find, because a recursive readdir fails if another lab's cgroup disappears during the
  // scan.
  const groups = spawnSync('find', ['/sys/fs/cgroup', '-name', `*${name}*`], { encoding: 'utf8' });
  return [
    ...groups.stdout.split('\n').filter(Boolean),
    ...readFileSync('/proc/self/mountinfo', 'utf8')
      .split('\n')
      .filter((line) => line.includes(directory)),
    ...findByEnvironment(`${LAB_VARIABLE}=${directory}`).map(({ pid }) => `process ${pid}`),
    ...(existsSync(directory) ? [directory] : []),
  ];
}

describe('a netns lab', { tags: requirements }, () => {
  test('gives each host its own name, address and processes', async () => {
    const before = { links: networkInterfaces(), hosts: readFileSync('/etc/hosts', 'utf8') };
    const lab = await start({ hosts: 3 });
    for (const { name, address } of lab.hosts) {
      const ssh = ['ssh', '-F', `${lab.directory}/ssh_config`, name];
      const { stdout } = await lab.runFrom('h1', [...ssh, 'uname -n; echo $SSH_CONNECTION']);
      const [hostName, connection] = stdout.split('\n');
      expect(hostName).toBe(name);
      expect(connection!.split(' ')[2]).toBe(address);
      expect((await lab.runFrom('h2', ['getent', 'hosts', name])).stdout).toMatch(address);
    }
    // A host sees only its own processes, so exactly one sshd.
    const { stdout } = await lab.runFrom('h3', ['sh', '-c', 'cat /proc/[0-9]*/comm']);
    expect(stdout.split('\n').filter((name) => name === 'sshd')).toHaveLength(1);
    expect({ links: networkInterfaces(), hosts: readFileSync('/etc/hosts', 'utf8') }).toEqual(
      before,
    );
  });

  test('runs a command with the given directory and arguments, and propagates its termination', async () => {
    const lab = await start({ hosts: 1, daemons: false });
    const script = 'pwd; printf "%s." "$@"; kill -TERM $$';
    const result = await lab.runFrom('h1', ['sh', '-c', script, 'sh', "it's", '', 'a  b'], {
      directory: tmpdir(),
    });
    expect(result).toMatchObject({ signal: 'SIGTERM', stdout: `${tmpdir()}\nit's..a  b.` });
  });

  test('lets each dshd measure only the load of its own host', async () => {
    const lab = await start({ hosts: 2 });
    const busy = spawn('nice', lab.host('h2').wrapCommand(['sh', '-c', 'while :; do :; done']));
    const loadOf = async (host: string): Promise<number> => {
      const table = await lab.host('h1').statusTable();
      return Number(
        table
          .split('\n')
          .find((line) => line.startsWith(`${host} `))
          ?.split(' ')[2],
      );
    };
    await waitUntil('h2 to be busy', async () => (await loadOf('h2')) > 0.9);
    await waitUntil('h1 to be idle', async () => (await loadOf('h1')) < 0.5);
    expect(lab.host('h1').processes()).toEqual([]);
    const [loop] = lab.host('h2').processes();
    process.kill(loop!.pid, 'SIGKILL');
    await waitUntil('the busy process to exit', () => busy.signalCode === 'SIGKILL');
    expect(lab.host('h2').processes()).toEqual([]);
  });

  test('delays and limits a link, until its profile is none', {
    tags: ['tap-devices'],
  }, async () => {
    const lab = await start({ hosts: 2, daemons: false });
    const [h1, h2] = [lab.host('h1'), lab.host('h2')];
    // A busy system can only make these times longer, so the test asserts lower bounds.
    const timeMs = async (script: string): Promise<number> => {
      const startMs = performance.now();
      expect(await lab.runFrom('h1', ['bash', '-c', script])).toMatchObject({ status: 0 });
      return performance.now() - startMs;
    };
    const connect = `: <>/dev/tcp/h2/${ports.ssh}`;
    await h1.setLink({ rttMs: 500 });
    expect(await timeMs(connect)).toBeGreaterThan(500);

    await h1.setLink({ rttMs: 1, upMegabitsPerSecond: 8 });
    const before = h2.countLinkBytes();
    const upload = `head -c 2100000 /dev/zero | ${lab.remoteShell} h2 wc -c`;
    expect(await timeMs(upload)).toBeGreaterThan(2000);
    expect(h2.countLinkBytes().down - before.down).toBeGreaterThan(2_100_000);

    // The connection would time out if this delay remained.
    await h1.setLink({ rttMs: 600_000 });
    await h1.setLink('none');
    await timeMs(connect);
    await lab.close();
    expect(tracesOf(lab.directory)).toEqual([]);
  });

  test('enforces the CPU quota of a host', async () => {
    const lab = await start({ hosts: 1, quotaPercent: 20 });
    // Load reports encode CPUs in eighths, and a node reports the same rounded value about itself.
    expect((await lab.host('h1').statusTable()).split(' ')[3]).toBe('0.25');
    // Spins for up to two seconds and then prints its own CPU time, in hundredths of a second.
    const script = `read -r up _ </proc/uptime; end=$((\${up%.*} + 2))
      while read -r up _ </proc/uptime && [ \${up%.*} -lt $end ]; do :; done; cat /proc/$$/stat`;
    const startMs = performance.now();
    const { stdout } = await lab.runFrom('h1', ['sh', '-c', script]);
    const wallMs = performance.now() - startMs;
    const [user, system] = stdout
      .slice(stdout.lastIndexOf(')') + 2)
      .split(' ')
      .slice(11);
    const share = ((Number(user) + Number(system)) * 10) / wallMs;
    console.log(`share of a CPU under a quota of 20 %: ${(share * 100).toFixed(1)} %`);
    // Tick-based accounting may charge a tick to the wrong process. Without a quota, the share is
    // close to 1.
    expect(share).toBeLessThan(0.35);
  });

  test('can disconnect a host from the network and reconnect it', async () => {
    const lab = await start({ hosts: 3 });
    const known = async (host: string): Promise<string> =>
      parseNodeNames(await lab.host(host).statusTable())
        .toSorted()
        .join(' ');
    await lab.host('h3').disconnect();
    await waitUntil('h1 and h2 to lose h3', async () => {
      const tables = await Promise.all(['h1', 'h2', 'h3'].map(known));
      return tables.join() === 'h1 h2,h1 h2,h3';
    });
    expect(lab.host('h3').isRunning('dshd')).toBe(true);
    await lab.host('h3').reconnect();
    await waitUntil('all nodes to know each other', async () => {
      const tables = await Promise.all(['h1', 'h2', 'h3'].map(known));
      return tables.every((table) => table === 'h1 h2 h3');
    });
  });

  test('can crash a host and restart it', async () => {
    const lab = await start({ hosts: 2 });
    const escaped = ['sh', '-c', 'setsid sleep 1000 </dev/null >/dev/null 2>&1 & echo up'];
    expect((await lab.runFrom('h2', escaped)).stdout).toBe('up\n');
    expect(lab.host('h2').processes()).toHaveLength(1);
    await lab.host('h2').kill('all');
    expect(lab.host('h2').processes()).toEqual([]);
    expect(lab.host('h2').isRunning('sshd')).toBe(false);
    expect(lab.host('h1').isRunning('sshd')).toBe(true);
    await lab.host('h2').start();
    expect(parseNodeNames(await lab.host('h2').statusTable())).toContain('h2');
  });

  test('leaves nothing behind on close, even with processes that ignore signals', async () => {
    const [lab, other] = await Promise.all([
      start({ hosts: 2, quotaPercent: 50 }),
      start({ hosts: 1 }),
    ]);
    const inUse = namespacesOf(lab.directory);
    expect(inUse).toHaveLength(8);
    const busy = 'trap "" TERM HUP INT; setsid sleep 1000 & while :; do :; done';
    const child = spawn('nice', lab.host('h2').wrapCommand(['sh', '-c', busy]));
    await waitUntil('both processes to run', () => lab.host('h2').processes().length === 2);
    expect(tracesOf(lab.directory)).toContain(lab.directory);

    await lab.close();
    expect(tracesOf(lab.directory)).toEqual([]);
    expect([...namespacesInUse()].filter((each) => inUse.includes(each!))).toEqual([]);
    await waitUntil(
      'the process that entered the namespaces to exit',
      () => child.exitCode !== null || child.signalCode !== null,
    );
    expect((await other.runFrom('h1', ['uname', '-n'])).stdout).toBe('h1\n');
  });

  test('reports why it failed to start and leaves nothing behind', async () => {
    const directory = join(mkdtempSync(join(tmpdir(), 'dsh-failing-')), 'lab');
    const attempt = startNetnsLab({
      hosts: 2,
      directory,
      quotaPercent: 50,
      dshdOptions: () => ['--no'],
    });
    await expect(attempt).rejects.toThrow(/exited during startup; its log ends with:\n.*--no/);
    expect(tracesOf(directory)).toEqual([]);
    rmSync(join(directory, '..'), { recursive: true });
  });
});

describe('npm run lab -- up --netns', { tags: requirements }, () => {
  async function withRuntime(
    action: (
      lab: (...args: readonly string[]) => Promise<CommandResult>,
      directory: string,
    ) => Promise<void>,
  ): Promise<void> {
    const runtime = mkdtempSync(join(tmpdir(), 'dsh-run-'));
    const directory = `${runtime}/dsh-lab`;
    const environment = { ...process.env, XDG_RUNTIME_DIR: runtime };
    try {
      await action(
        (...args) =>
          runCommand(['node', `${projectDirectory}/build/tools/lab.js`, ...args], { environment }),
        directory,
      );
    } finally {
      await destroyLab(directory);
      rmSync(runtime, { recursive: true });
    }
  }

  test('supports the commands of the loopback tier, and can also disconnect and reconnect a host', async () => {
    await withRuntime(async (lab, directory) => {
      expect(await lab('up', '2', '--quota', '20')).toMatchObject({ status: 2 });
      expect(await lab('up', '2', '--netns', '--quota', '50')).toMatchObject({
        status: 0,
        stderr: '',
      });
      expect((await lab('status')).stdout).toMatch(/^h1 .*\nh2 .*\n\nnode .*\nh1/);
      const result = await lab('exec', 'h2', 'sh', '-c', 'uname -n; exit 7');
      expect(result).toMatchObject({ status: 7, stdout: 'h2\n' });
      const { stdout } = await lab('env', 'h2');
      const shell = await runCommand([
        'sh',
        '-c',
        `${stdout}\ncd / && dsh -H h2 sh -c 'uname -n; pwd'`,
      ]);
      expect(shell).toMatchObject({ status: 0, stdout: 'h2\n/\n', stderr: '' });

      const ssh = ['exec', 'h2', 'ssh', '-oConnectTimeout=1', '-F', `${directory}/ssh_config`];
      expect(await lab(...ssh, 'h1', 'uname -n')).toMatchObject({ status: 0, stdout: 'h1\n' });
      expect(await lab('cut', 'h2')).toMatchObject({ status: 0, stderr: '' });
      expect(await lab(...ssh, 'h1', 'uname -n')).toMatchObject({ status: 255 });
      expect(await lab('mend', 'h2')).toMatchObject({ status: 0, stderr: '' });
      expect(await lab('cut', 'h3')).toMatchObject({
        status: 1,
        stderr: 'lab: unknown host h3: the hosts are h1, h2\n',
      });
      expect(await lab('down')).toMatchObject({ status: 0, stdout: '', stderr: '' });
      expect(tracesOf(directory)).toEqual([]);
    });
  });

  test('can be shut down after the process that started it was killed midway', async () => {
    await withRuntime(async (lab, directory) => {
      const environment = { ...process.env, XDG_RUNTIME_DIR: join(directory, '..') };
      const starter = spawn(
        'node',
        [`${projectDirectory}/build/tools/lab.js`, 'up', '3', '--netns', '--quota', '50'],
        {
          env: environment,
          stdio: 'ignore',
        },
      );
      await waitUntil('the first host to start', () =>
        (readLabState(directory)?.processes ?? []).some(({ role }) => role === 'host'),
      );
      starter.kill('SIGKILL');
      await waitUntil('the starting process to exit', () => starter.signalCode !== null);
      expect(tracesOf(directory)).not.toEqual([]);
      expect(await lab('down')).toMatchObject({ status: 0, stderr: '' });
      expect(tracesOf(directory)).toEqual([]);
    });
  });
});
