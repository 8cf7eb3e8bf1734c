/**
 * Tests file forwarding when disks, mounts, processes or the network fail during a remote command.
 */
import { describe, expect, test } from 'vitest';
import { runCommand } from '../../../tools/lab/run-command.ts';
import { useForwardingLab, forwardingTags } from '../../fixtures/forwarding-lab.ts';

/** A command that waits for the test's command and all dsh-files processes to exit. */
const waitForCleanup = [
  'sh',
  '-c',
  `for i in $(seq 300); do pgrep -f '[s]leep 1000|dsh-file[s]' >/dev/null || exit 0; sleep 0.1; done; ps ax; exit 1`,
];

describe('file forwarding', { tags: forwardingTags }, () => {
  const { lab, run, read } = useForwardingLab();

  test('fails the remote command if the local disk is full', async () => {
    const line = `mkdir small; mount -t tmpfs -o size=1M none small; cd small; dsh -H h2 sh -c 'head -c 2000000 /dev/zero >f'`;
    const { status, stderr } = await run(line);
    expect(status).toBe(1);
    expect(stderr).toContain('No space left on device');
  });

  test('follows local mounts and does not keep them busy', async () => {
    const line = `mkdir disk; echo below >disk/f; dsh -H h2 cat disk/f; mount -t tmpfs none disk; echo above >disk/f
      dsh -H h2 cat disk/f; (cd disk; dsh -H h2 cp f g; cat g; echo more >h); umount disk; dsh -H h2 cat disk/f
      mkdir bound; mount --bind disk bound; dsh -H h2 cat bound/f; umount bound; ls bound`;
    expect(await read(line)).toBe('below\nabove\nabove\nbelow\nbelow\n');
  });

  test('does not keep a local disk busy after a cached file gets a hard link', async () => {
    const line = `mkdir backup; mount -t tmpfs none backup; echo data >backup/f; dsh -H h2 cat backup/f
      ln backup/f backup/g; dsh -H h2 true; umount backup && echo unmounted`;
    expect(await read(line)).toBe('data\nunmounted\n');
  });

  test('a finished command holds no disk, and a running one keeps its open file', async () => {
    const line = `for disk in one two; do mkdir $disk; mount -t tmpfs none $disk; echo $disk >$disk/f; done
      head -c 20M /dev/urandom | tee one/large >two/large
      dsh -H h2 sh -c 'exec <two/large; : >two/open; until [ -e go ]; do sleep 0.1; done; cat | wc -c' &
      until [ -e two/open ]; do sleep 0.1; done
      dsh -H h2 sh -c 'cat one/f two/f; cd one; head -c 1M large >part'; umount one
      rm two/large; touch go; wait`;
    expect(await read(line)).toBe('one\ntwo\n20971520\n');
  });

  test('does not keep a local disk busy while a remote daemon runs', async () => {
    const line = `dsh -H h2 setsid -f sh -c 'until [ -e stop ]; do sleep 0.1; done; rm stop' >/dev/null 2>&1
      mkdir usb; mount -t tmpfs none usb; echo data >usb/f; dsh -H h2 cat usb/f; umount usb
      touch stop; while [ -e stop ]; do sleep 0.1; done`;
    expect(await read(line)).toBe('data\n');
  });

  test.each([
    ['the local file server', 'h1', 'pkill -9 -f "dsh-files serv[e]"'],
    ['the remote FUSE process', 'h2', 'pkill -9 -f "dsh-files moun[t]"'],
    ['the agent', 'h1', 'pkill -9 -f "agent.cjs --agen[t]"'],
    ['the local end of the transport', 'h1', 'pkill -9 -x dsh-transport'],
    ['the remote end of the transport', 'h2', 'pkill -9 -x dsh-transport'],
  ])(
    'reports the command as lost and leaves no process behind if %s dies',
    async (_, host, kill) => {
      await run('rm -f begun');
      const running = run(`dsh -H h2 sh -c 'echo >begun; exec sleep 1000'`);
      await run('until [ -e begun ]; do sleep 0.1; done');
      await lab().runFrom(host, ['sh', '-c', kill]);
      expect(await running).toMatchObject({ status: 123 });
      expect(await lab().runFrom('h2', waitForCleanup)).toMatchObject({ status: 0 });
    },
  );

  test('keeps serving other commands while a filesystem in PATH hangs', async () => {
    // Mounts a FUSE filesystem whose requests are never served.
    const options = 'fd=3,rootmode=40000,user_id=0,group_id=0';
    await run(`exec 3<>/dev/fuse; mount -i -t fuse -o ${options} dead /mnt
      exec sleep 1000 >/dev/null 2>&1 &`);
    const mistyped = run('PATH=$PATH:/mnt; dsh -H h2 no-such-program');
    const others = 'for i in $(seq 20); do timeout 10 dsh -H h2 true || exit; sleep 0.1; done';
    expect(await run(others)).toMatchObject({ status: 0, stderr: '' });
    await run('umount -f /mnt; pkill -x sleep');
    // The search of PATH either skips the aborted filesystem or stops at its error.
    expect([125, 127]).toContain((await mistyped).status);
  });

  test('ends on both nodes when the lease expires, and recovers afterwards', async () => {
    const host = lab().host('h3');
    await run('rm -f begun');
    const running = run(`dsh --lease 4 -H h3 sh -c 'echo >begun; exec sleep 1000'`);
    await run('until [ -e begun ]; do sleep 0.1; done');
    await host.disconnect();
    expect(await running).toMatchObject({ status: 123 });
    expect(await runCommand(host.wrapCommand(waitForCleanup))).toMatchObject({ status: 0 });
    await host.reconnect();
    await run('until dsh -H h3 true; do sleep 0.1; done');
    expect(await read('echo new >f; dsh -H h3 cat f')).toBe('new\n');
  });
});
