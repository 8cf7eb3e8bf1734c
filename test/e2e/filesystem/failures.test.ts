/** Disks, mounts and processes that fail while a command on another host uses the caller's files. */
import { describe, expect, test } from 'vitest';
import { runCommand } from '../../../tools/lab/run-command.ts';
import { prepareTravelling, travellingNeeds } from '../../fixtures/forwarding-lab.ts';

describe('files travel', { tags: travellingNeeds }, () => {
  const { lab, place, run, read } = prepareTravelling();

  test('but a full disk here is no success there', async () => {
    const line = `mkdir small; mount -t tmpfs -o size=1M none small; cd small; dsh -H h2 sh -c 'head -c 2000000 /dev/zero >f'`;
    const { status, stderr } = await run(line);
    expect(status).toBe(1);
    expect(stderr).toContain(
      `${place()}/small/f could not be written here: No space left on device`,
    );
  });

  test('and what is mounted over a directory is seen there, and can be unmounted at once', async () => {
    const line = `mkdir disk; echo below >disk/f; dsh -H h2 cat disk/f; mount -t tmpfs none disk; echo above >disk/f
      dsh -H h2 cat disk/f; (cd disk; dsh -H h2 cp f g; cat g; echo more >h); umount disk; dsh -H h2 cat disk/f
      mkdir bound; mount --bind disk bound; dsh -H h2 cat bound/f; umount bound; ls bound`;
    expect(await read(line)).toBe('below\nabove\nabove\nbelow\nbelow\n');
  });

  test('a daemon on the node does not keep a disk from being unmounted', async () => {
    const line = `dsh -H h2 setsid -f sh -c 'until [ -e stop ]; do sleep 0.1; done; rm stop' >/dev/null 2>&1
      mkdir usb; mount -t tmpfs none usb; echo data >usb/f; dsh -H h2 cat usb/f; umount usb
      touch stop; while [ -e stop ]; do sleep 0.1; done`;
    expect(await read(line)).toBe('data\n');
  });

  test.each([
    ['the files’ side here', 'pkill -f "dsh-files serve"'],
    ['the files’ side there', 'pkill -9 -f "dsh-files moun[t]"'],
    ['the agent', 'pkill -9 -f "agent.cjs --agent"'],
    ['the connection', 'pkill -9 -x ssh'],
  ])('and if %s dies, the command is lost, and nothing stays', async (_, kill) => {
    const host = kill.includes('moun') ? 'h2' : 'h1';
    await run('rm -f begun');
    const waiting = run(`dsh -H h2 sh -c 'echo >begun; exec sleep 1000'`);
    await run('until [ -e begun ]; do sleep 0.1; done');
    await lab().runFrom(host, ['sh', '-c', kill]);
    expect(await waiting).toMatchObject({ status: 123 });
    expect(await lab().runFrom('h2', nothingLeft(5))).toMatchObject({ status: 0 });
  });

  test('and while a file server in PATH hangs, other commands go on', async () => {
    // Nobody answers the kernel's questions about this file system.
    const options = 'fd=3,rootmode=40000,user_id=0,group_id=0';
    await run(`exec 3<>/dev/fuse; mount -i -t fuse -o ${options} dead /mnt
      exec sleep 1000 >/dev/null 2>&1 &`);
    const mistyped = run('PATH=$PATH:/mnt; dsh -H h2 no-such-program');
    const others = 'for i in $(seq 20); do timeout 10 dsh -H h2 true || exit; sleep 0.1; done';
    expect(await run(others)).toMatchObject({ status: 0, stderr: '' });
    await run('umount -f /mnt; pkill -x sleep');
    expect(await mistyped).toMatchObject({ status: 127 });
  });

  test('and if the cable is cut, each side gives the other up', async () => {
    const host = lab().host('h3');
    await run('rm -f begun');
    const waiting = run(`dsh -H h3 sh -c 'echo >begun; exec sleep 1000'`);
    await run('until [ -e begun ]; do sleep 0.1; done');
    await host.cut();
    expect(await waiting).toMatchObject({ status: 123 });
    expect(await runCommand(host.words(nothingLeft(30)))).toMatchObject({ status: 0 });
    await host.mend();
    await run('until dsh -H h3 true; do sleep 0.1; done');
    expect(await read('echo new >f; dsh -H h3 cat f')).toBe('new\n');
  });
});

/** Waits until neither a command nor what shows its files runs any more. */
function nothingLeft(seconds: number): readonly string[] {
  const line = `for i in $(seq ${seconds * 10}); do pgrep -f '[s]leep 1000|dsh-file[s]' >/dev/null || exit 0; sleep 0.1; done; ps ax; exit 1`;
  return ['sh', '-c', line];
}
