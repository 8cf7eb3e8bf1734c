/**
 * NFS tests for failing filesystems and servers. dsh must report an error or a notice, never a
 * false success.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { afterEach, describe, expect, test } from 'vitest';
import type { Hosts } from './fixtures/hosts.ts';

interface Invocation {
  /** Resolves once stderr contains `what`. */
  waitForStderr(what: string): Promise<void>;
  readonly result: Promise<{ status: number; stdout: string; stderr: string }>;
}

/** Starts a shell command on h1, in the shared directory. */
function start({ lab }: Hosts, line: string): Invocation {
  const [file, ...args] = lab().host('h1').wrapCommand(['sh', '-c', line]);
  const child = spawn(file!, args, { env: { ...lab().environment('h1'), LC_ALL: 'C' } });
  let errorOutput = '';
  child.stderr.on('data', (chunk: Buffer) => {
    errorOutput += chunk.toString();
    child.emit('stderr');
  });
  return {
    async waitForStderr(what) {
      while (!errorOutput.includes(what)) {
        if (child.exitCode !== null) {
          throw new Error(`exited without printing '${what}': ${errorOutput}`);
        }
        await Promise.race([once(child, 'stderr'), once(child, 'exit')]);
      }
    },
    result: Promise.all([text(child.stdout), once(child, 'close')]).then(([stdout, [status]]) => ({
      status: status as number,
      stdout,
      stderr: errorOutput,
    })),
  };
}

/** Registers the failure tests. */
export function testFailures(hosts: Hosts): void {
  const { lab, run, read } = hosts;

  describe('if the NFS server stalls, dsh', () => {
    /** The notice names the local or the remote node, whichever blocks first. */
    const waitingNotice = /^dsh: waiting for (the current directory|\/mnt\/work on h2)$/m;

    afterEach(() => lab().pauseNfsServer(false));

    /**
     * Starts dsh on h1 just after the server has been paused. The shell is already in the directory
     * and h1 has cached it, but the remote node must revalidate it.
     */
    async function startPaused(args: string): Promise<Invocation> {
      const warm = 'dsh -H h2 true; ls >/dev/null';
      const invocation = start(hosts, `${warm}; echo ready >&2; sleep 1; exec dsh ${args}`);
      await invocation.waitForStderr('ready');
      lab().pauseNfsServer(true);
      return invocation;
    }

    test('waits for it before the command and prints a notice', async () => {
      const invocation = await startPaused('-H h2 echo done');
      await invocation.waitForStderr('waiting').finally(() => lab().pauseNfsServer(false));
      const { status, stdout, stderr } = await invocation.result;
      expect({ status, stdout }).toEqual({ status: 0, stdout: 'done\n' });
      expect(stderr).toMatch(waitingNotice);
    });

    test('gives up after --coherence-timeout without starting the command', async () => {
      const invocation = await startPaused('--coherence-timeout 4 -H h2 echo done');
      const result = await invocation.result.finally(() => lab().pauseNfsServer(false));
      expect(result).toMatchObject({ status: 122, stdout: '' });
      expect(result.stderr).toMatch(waitingNotice);
      expect(result.stderr).toContain('did not respond within 4.0 s (--coherence-timeout)\n');
    });

    test('waits for it after the command and prints a notice', async () => {
      const invocation = start(hosts, 'dsh -H h2 sh -c "echo begun >&2; sleep 3; echo done"');
      await invocation.waitForStderr('begun');
      lab().pauseNfsServer(true);
      await invocation.waitForStderr('waiting').finally(() => lab().pauseNfsServer(false));
      const { status, stdout, stderr } = await invocation.result;
      expect({ status, stdout }).toEqual({ status: 0, stdout: 'done\n' });
      expect(stderr).toMatch(/^begun\ndsh: waiting for .*\n$/);
    });
  });

  test('a full filesystem causes the same error as locally', async () => {
    const write =
      'cd ../full; dsh -H h2 dd if=/dev/zero of=big bs=100k count=1 2>&1 | grep -c space';
    expect((await run(write)).stdout).toBe('1\n');
    const { status, stderr } = await run('cd ../full; dsh -H h2 cp /bin/true big');
    expect(status).toBe(1);
    expect(stderr).toMatch(/^cp: .*No space left on device\n$/);
    await read('cd ../full; rm -f big');
  });

  /**
   * Makes h2 mount a nested export, which NFS does on first use. Until then, dsh can recognize the
   * export on a node only by writing a sentinel file. It would otherwise forward the directory, but
   * the UML kernels have no FUSE.
   */
  async function mountOnNode(name: string): Promise<void> {
    const listed = await lab().runFrom('h2', ['ls', `/mnt/work/${name}/`]);
    expect(listed).toMatchObject({ status: 0 });
  }

  test('a read-only export can be read but not written', async () => {
    await mountOnNode('read-only');
    expect(await run('cd ../read-only; dsh -H h2 touch a')).toMatchObject({
      status: 1,
      stderr: "touch: cannot touch 'a': Read-only file system\n",
    });
    await read('cd ../read-only; dsh -H h2 ls');
  });

  test('an export with root squashing denies writes by root', async () => {
    await mountOnNode('squash');
    expect(await run('cd ../squash; dsh -H h2 touch a')).toMatchObject({
      status: 1,
      stderr: "touch: cannot touch 'a': Permission denied\n",
    });
  });

  test('a directory that was recreated under a name that the node has cached is found', async () => {
    const script = `
      mkdir d; cd d; dsh -H h2 true; cd ..; rm -r d; mkdir d; cd d
      echo new >a; dsh -H h2 --sh 'cat a; echo remote >b'; cat b`;
    expect(await read(script)).toBe('new\nremote');
  });

  test('a directory that was renamed is not confused with its replacement', async () => {
    const script = `
      mkdir d; echo old >d/a; cd d; dsh -H h2 true; cd ..; mv d e; mkdir d; cd d
      echo new >a; dsh -H h2 cat a`;
    expect(await read(script)).toBe('new');
  });

  test('a directory is found although the node has cached its absence', async () => {
    expect(
      await read('dsh -H h2 --sh "[ -e d ] || mkdir x"; mkdir d; cd d; dsh -H h2 ls ../x'),
    ).toBe('');
  });

  test('dsh does not wait for a file that another process has removed', async () => {
    const removed = '{ read made; ls -l >/dev/null; rm a; cat; }';
    await read(`dsh -H h2 --sh 'echo >a; echo made; sleep 1' | ${removed}`);
  });

  test('a different directory mounted at the same path is not treated as shared', async () => {
    const mount = 'mkdir d; cd d; dsh -H h2 mount -t tmpfs tmpfs "$PWD"';
    // The UML kernels have no FUSE, so file forwarding fails.
    const { status, stderr } = await run(`${mount}; dsh -H h2 touch a`);
    expect({ status, stderr }).toMatchObject({
      status: 125,
      stderr: expect.stringContaining('cannot mount the remote filesystem: /dev/fuse: '),
    });
  });
}
