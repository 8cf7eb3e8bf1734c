/** Tests that file content is not transferred again if the remote node already has it. */
import { beforeAll, describe, expect, test } from 'vitest';
import { useForwardingLab, forwardingTags } from '../../fixtures/forwarding-lab.ts';

const MB = 1_000_000;

describe('the content cache', { tags: forwardingTags }, () => {
  const { lab, read } = useForwardingLab();

  async function runRemotely(line: string): Promise<string> {
    const { status, stdout, stderr } = await lab().runFrom('h2', ['sh', '-c', line]);
    expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
    return stdout;
  }
  async function readReceivedBytes(): Promise<number> {
    const devices = await runRemotely('cat /proc/net/dev');
    const counts = [...devices.matchAll(/^ *(?!lo:)\S+: *(\d+)/gm)];
    return counts.reduce((sum, [, bytes]) => sum + Number(bytes), 0);
  }
  /**
   * Runs a script on the local node, and returns the number of bytes that h2 received meanwhile.
   */
  async function measureTransfer(line: string): Promise<number> {
    const before = await readReceivedBytes();
    await read(line);
    return (await readReceivedBytes()) - before;
  }
  /**
   * Replaces the mount with a new one, whose kernel cache has none of the test's files. It has listed
   * the system directories already, because the cost of that varies.
   */
  async function remount(): Promise<void> {
    const waitForExit = `timeout 50 sh -c "while pgrep -f 'dsh-file[s] '; do sleep 0.05; done" >/dev/null ||
      ps -eLo stat,wchan,comm >&2`;
    await read(`kill $(pgrep -f agent.cj[s]); ${waitForExit}`);
    await runRemotely(waitForExit);
    // Without env, this would prefetch the files that `measureReading` has read.
    await read("dsh -H h2 env sh -c 'cat /dev/null | cksum'");
  }
  /** Reads the test's files in a new mount, and returns the number of bytes that this takes. */
  async function measureReading(): Promise<number> {
    await remount();
    const sum = 'cat large small/* | cksum';
    return measureTransfer(`dsh -H h2 sh -c '${sum}' >remote-sum; ${sum} | cmp - remote-sum`);
  }

  beforeAll(async () => {
    await runRemotely('mount -t tmpfs -o size=1G none /var/tmp');
    await read('dsh -H h2 true');
    await read(`mkdir small; head -c ${20 * MB} /dev/urandom >large
      head -c ${MB} /dev/urandom | split -b 20000 - small/`);
    expect(await measureReading()).toBeGreaterThan(21 * MB);
  });

  test('avoids a second transfer after the agent restarts', async () => {
    expect(await measureReading()).toBeLessThan(0.01 * 21 * MB);
  });

  test('transfers only the changed blocks', async () => {
    const change = `echo new | dd of=large bs=${MB} seek=7 conv=notrunc status=none; echo new >>small/aa`;
    await read(change);
    expect(await measureReading()).toBeLessThan(0.5 * MB);
    expect(await measureReading()).toBeLessThan(0.01 * 21 * MB);
  });

  test('detects corrupted or forged entries and fetches them again', async () => {
    await runRemotely(`cd /var/tmp/dsh-0/files
      for f in 0*/*; do echo forged | dd of=$f conv=notrunc status=none; done
      for f in 1*/*; do rm $f; mkfifo $f; done`);
    expect(await measureReading()).toBeLessThan(6 * MB);
    expect(await measureReading()).toBeLessThan(0.01 * 21 * MB);
  });

  test('does not follow a link that has replaced one of its directories', async () => {
    await remount();
    await runRemotely(`cd /var/tmp/dsh-0/files; rm -r ./*
      for shard in $(printf '%02x ' $(seq 0 255)); do ln -s /var/lib/missing $shard; done`);
    const sum = 'cat small/* | cksum';
    expect(await read(`timeout 60 dsh -H h2 sh -c '${sum}'`)).toBe(await read(sum));
    // The next mount removes the links.
    await measureReading();
    expect(await measureReading()).toBeLessThan(0.01 * 21 * MB);
  });

  test('reuses identical files that the node already has, such as the compiler', async () => {
    expect(
      await measureTransfer(`echo '#include <stdio.h>' >a.c; dsh -H h2 gcc -c a.c`),
    ).toBeLessThan(MB);
  });

  test('limits its size to the free disk space, and tolerates a full disk', async () => {
    const cacheBytes = async (): Promise<number> =>
      1024 * Number.parseInt(await runRemotely('du -sk /var/tmp/dsh-0/files'), 10);
    await runRemotely('umount -l /var/tmp; mount -t tmpfs -o size=40m none /var/tmp');
    await measureReading();
    expect(await cacheBytes()).toBeGreaterThan(MB);
    expect(await cacheBytes()).toBeLessThan(11 * MB);
    await runRemotely('head -c 100m /dev/zero >/var/tmp/full 2>/dev/null || true');
    await measureReading();
  });

  test('limits its number of files to a quarter of the free inodes', async () => {
    await runRemotely('umount -l /var/tmp; mount -t tmpfs -o size=1G,nr_inodes=400 none /var/tmp');
    await remount();
    await read('mkdir tiny; seq 500 | split -l 1 - tiny/; dsh -H h2 cat tiny/*');
    const fileCount = Number(await runRemotely('find /var/tmp/dsh-0/files -mindepth 1 | wc -l'));
    expect(fileCount).toBeGreaterThan(0);
    expect(fileCount).toBeLessThanOrEqual(104);
  });
});
