/** What an agent inherits from the caller who started it, and what later callers get. */
import { chmodSync, readFileSync, readdirSync, rmSync } from 'node:fs';
import { getPriority } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, test } from 'vitest';
import { ending, prepareClient, priorityMark } from '../client.ts';
import { startControlDaemon } from '../fake-daemon.ts';
import { unprivileged } from '../../../fixtures/temporary-directory.ts';
import { makeNative } from '../../program.ts';

const isRoot = process.getuid!() === 0;

describe('an agent', async () => {
  // Sanitizers need more memory than some tests allow.
  const scene = await prepareClient(makeNative('all', 'dsh'));
  // Also a user without rights is to use it.
  chmodSync(scene.directory, 0o777);
  afterEach(() => {
    for (const { pid, path } of findAgents(scene.agentPath)) {
      process.kill(pid, 'SIGKILL');
      rmSync(path, { force: true });
      rmSync(`${path}.log`, { force: true });
    }
  });

  /** The sockets of the agents, less what they have in common. */
  function marks(): readonly string[] {
    return findAgents(scene.agentPath)
      .map(({ path }) => path.slice(scene.agentPath.length))
      .toSorted();
  }

  test('has limits, priority and CPUs of its own', async () => {
    const script =
      'ulimit -St 100; ulimit -Sn 30; ulimit -Sv 5000000; umask 0; exec chrt -b 0 taskset 1 $DSH -q true';
    const { status } = await ending(scene.shell(isRoot ? `renice 5 $$; ${script}` : script));
    expect(status).toBe(0);
    const [agent] = findAgents(scene.agentPath);
    const limits = readFileSync(`/proc/${agent!.pid}/limits`, 'utf8');
    expect(limits).toMatch(/^Max cpu time +unlimited +unlimited/m);
    expect(limits).toMatch(/^Max address space +unlimited +unlimited/m);
    expect(limits).toMatch(/^Max open files +(\d+) +\1 /m);
    const state = readFileSync(`/proc/${agent!.pid}/status`, 'utf8');
    expect(state).toMatch(/^Umask:\s+0077$/m);
    const cpusOf = (text: string): string => /^Cpus_allowed:.*/m.exec(text)![0];
    expect(cpusOf(state)).toBe(cpusOf(readFileSync('/proc/self/status', 'utf8')));
    const fields = readFileSync(`/proc/${agent!.pid}/stat`, 'latin1').split(') ')[1]!.split(' ');
    expect(fields[19 - 3]).toBe(isRoot ? '0' : `${getPriority()}`);
    expect(fields[41 - 3], 'the scheduling policy').toBe('0');
  });

  test('that keeps limits serves those who have the same', async () => {
    const limit = 'ulimit -t 60; ulimit -n 100; renice 19 $BASHPID >&2';
    const look = `$DSH -q sh -c 'echo $(ulimit -Ht; ulimit -Hn; nice)'`;
    const { status, stdout } = await ending(
      scene.shell(`(${limit}; ${look}; ${look}); $DSH -q true`, unprivileged),
    );
    expect([status, stdout]).toEqual([0, '60 100 19\n'.repeat(2)]);
    expect(marks()).toEqual([priorityMark, '-t60n100e19']);
  });

  test('that cannot start under them says why', async () => {
    const script = 'ulimit -v 500000; exec $DSH true';
    const { status, stderr } = await ending(scene.shell(script, unprivileged));
    expect(status).toBe(125);
    expect(stderr).toMatch(/^dsh: the agent did not start: Fatal .*memory.*\n$/);
  });

  test('starts whatever Node.js and the loader are told to load before', async () => {
    const env = { NODE_OPTIONS: '--require /no/such/file', LD_PRELOAD: '/no/such/library' };
    expect(await ending(scene.shell('exec $DSH -q true 2>/dev/null', { env }))).toMatchObject({
      status: 0,
    });
  });

  test('in another network is left alone', { tags: ['privileged-namespaces'] }, async () => {
    const script = 'unshare --net $DSH -q true; $DSH -q true; $DSH -q true';
    expect(await ending(scene.shell(script))).toMatchObject({ status: 0, stderr: '' });
    expect(marks()).toEqual(['', expect.stringMatching(/^-net\d+-\d+-\d+$/)]);
  });

  test('asks the daemon that each call names', async () => {
    const names = ['a', 'b'];
    const daemons = await Promise.all(
      names.map((node) =>
        startControlDaemon(join(scene.directory, node), (request) => {
          if (request.op !== 'place') return undefined;
          const { id } = request;
          return { op: 'placed', id, job: 1, node, destination: node, here: true };
        }),
      ),
    );
    const script = 'for name in a b; do DSH_SOCKET=$PWD/$name $DSH -v true; done';
    const { stderr } = await ending(scene.shell(script));
    expect(stderr).toBe('dsh: a\ndsh: b\n');
    await Promise.all(daemons.map((daemon) => daemon.close()));
  });
});

/** The agents whose sockets' paths begin with `path`. */
function findAgents(path: string): readonly { readonly pid: number; readonly path: string }[] {
  return readdirSync('/proc').flatMap((entry) => {
    try {
      const words = readFileSync(`/proc/${entry}/cmdline`, 'utf8').split('\0');
      const socket = words[words.indexOf('--agent') + 1] ?? '';
      return words.includes('--agent') && socket.startsWith(path)
        ? [{ pid: Number(entry), path: socket }]
        : [];
    } catch {
      // No process, or one that has ended since it was listed.
      return [];
    }
  });
}
