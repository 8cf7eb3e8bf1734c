/**
 * Tests what an agent inherits from the client that starts it, and which agent later clients get.
 */
import { chmodSync, readFileSync, rmSync } from 'node:fs';
import { getPriority } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, test } from 'vitest';
import { waitForExit, prepareClient, niceSuffix } from '../client.ts';
import { startFakeDaemon } from '../fake-daemon.ts';
import { unprivileged } from '../../../fixtures/temporary-directory.ts';
import { findNativeProgram } from '../../program.ts';
import { listAgents } from '../running-agents.ts';

describe('an agent', async () => {
  // Use the unsanitized build, because sanitizers need more memory than some tests allow.
  const dsh = await prepareClient(findNativeProgram('dsh', false));
  // An unprivileged user must be able to use the directory too.
  chmodSync(dsh.directory, 0o777);
  const listOwnAgents = () => listAgents().filter(({ path }) => path.startsWith(dsh.agentPath));
  afterEach(() => {
    for (const { pid, path } of listOwnAgents()) {
      process.kill(pid, 'SIGKILL');
      rmSync(path, { force: true });
      for (const suffix of ['log', 'stderr']) rmSync(`${path}.${suffix}`, { force: true });
    }
  });

  /** Returns the socket suffixes of the running agents. */
  function socketSuffixes(): readonly string[] {
    return listOwnAgents()
      .map(({ path }) => path.slice(dsh.agentPath.length))
      .toSorted();
  }

  test('resets the limits, priority and CPU affinity that it inherits', async () => {
    // In a container, not even root may.
    const canRaisePriority = (await waitForExit(dsh.shell('nice -n -1 true'))).stderr === '';
    const script =
      'ulimit -St 100; ulimit -Sn 30; ulimit -Sv 5000000; umask 0; exec chrt -b 0 taskset 1 $DSH -q true';
    const { status } = await waitForExit(
      dsh.shell(canRaisePriority ? `renice 5 $$; ${script}` : script),
    );
    expect(status).toBe(0);
    const [agent] = listOwnAgents();
    const limits = readFileSync(`/proc/${agent!.pid}/limits`, 'utf8');
    expect(limits).toMatch(/^Max cpu time +unlimited +unlimited/m);
    expect(limits).toMatch(/^Max address space +unlimited +unlimited/m);
    expect(limits).toMatch(/^Max open files +(\d+) +\1 /m);
    const state = readFileSync(`/proc/${agent!.pid}/status`, 'utf8');
    expect(state).toMatch(/^Umask:\s+0077$/m);
    const cpusOf = (text: string): string => /^Cpus_allowed:.*/m.exec(text)![0];
    expect(cpusOf(state)).toBe(cpusOf(readFileSync('/proc/self/status', 'utf8')));
    const fields = readFileSync(`/proc/${agent!.pid}/stat`, 'latin1').split(') ')[1]!.split(' ');
    expect(fields[19 - 3]).toBe(canRaisePriority ? '0' : `${getPriority()}`);
    expect(fields[41 - 3], 'the scheduling policy').toBe('0');
  });

  test('with limits that it cannot raise serves only clients with the same limits', async () => {
    const limit = 'ulimit -t 60; ulimit -n 100; renice 19 $BASHPID >&2';
    const printLimits = `$DSH -q sh -c 'echo $(ulimit -Ht; ulimit -Hn; nice)'`;
    const { status, stdout } = await waitForExit(
      dsh.shell(`(${limit}; ${printLimits}; ${printLimits}); $DSH -q true`, unprivileged),
    );
    expect([status, stdout]).toEqual([0, '60 100 19\n'.repeat(2)]);
    expect(socketSuffixes()).toEqual([niceSuffix, '-t60n100e19']);
  });

  test('that cannot start under its inherited limits reports the reason', async () => {
    const script = 'ulimit -v 500000; exec $DSH true';
    const { status, stderr } = await waitForExit(dsh.shell(script, unprivileged));
    expect(status).toBe(125);
    expect(stderr).toMatch(/^dsh: the agent did not start: Fatal .*memory.*\n$/);
  });

  test('starts regardless of NODE_OPTIONS and LD_PRELOAD', async () => {
    const env = { NODE_OPTIONS: '--require /no/such/file', LD_PRELOAD: '/no/such/library' };
    expect(await waitForExit(dsh.shell('exec $DSH -q true 2>/dev/null', { env }))).toMatchObject({
      status: 0,
    });
  });

  test('in another network namespace is not used', {
    tags: ['privileged-namespaces'],
  }, async () => {
    const script = 'unshare --net $DSH -q true; $DSH -q true; $DSH -q true';
    expect(await waitForExit(dsh.shell(script))).toMatchObject({ status: 0, stderr: '' });
    expect(socketSuffixes()).toEqual(['', expect.stringMatching(/^-net(?:[\da-f]+-){3}[\da-f]+$/)]);
  });

  test('queries the daemon that each client names in DSH_SOCKET', async () => {
    const names = ['a', 'b'];
    const daemons = await Promise.all(
      names.map((node) =>
        startFakeDaemon(join(dsh.directory, node), (request) => {
          if (request.op !== 'place') return undefined;
          const { id } = request;
          return { op: 'placed', id, job: 1, node, destination: node, isLocal: true };
        }),
      ),
    );
    const script = 'for name in a b; do DSH_SOCKET=$PWD/$name $DSH -v true; done';
    const { stderr } = await waitForExit(dsh.shell(script));
    expect(stderr).toBe('dsh: a\ndsh: b\n');
    await Promise.all(daemons.map((daemon) => daemon.close()));
  });
});
