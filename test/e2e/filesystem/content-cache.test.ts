/** What a node has already of the caller's files does not cross the network again. */
import { beforeAll, describe, expect, test } from 'vitest';
import { prepareTravelling, travellingNeeds } from '../../fixtures/forwarding-lab.ts';

const MB = 1_000_000;

describe('files cross the network once', { tags: travellingNeeds }, () => {
  const { lab, read } = prepareTravelling();

  async function runThere(line: string): Promise<string> {
    const { status, stdout, stderr } = await lab().runFrom('h2', ['sh', '-c', line]);
    expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
    return stdout;
  }
  async function countReceived(): Promise<number> {
    const devices = await runThere('cat /proc/net/dev');
    const counts = [...devices.matchAll(/^ *(?!lo:)\S+: *(\d+)/gm)];
    return counts.reduce((sum, [, bytes]) => sum + Number(bytes), 0);
  }
  /** Runs a line here, and tells how many bytes the node has received meanwhile. */
  async function count(line: string): Promise<number> {
    const before = await countReceived();
    await read(line);
    return (await countReceived()) - before;
  }
  /** The next command gets a new view, whose kernel knows nothing. */
  const restart = `kill $(pgrep -f agent.cj[s]); while pgrep -f 'dsh-files serv[e]' >/dev/null; do :; done`;
  const readAll = `${restart}; dsh -H h2 sh -c 'cat large small/* | cksum' >there; cat large small/* | cksum | cmp - there`;

  beforeAll(async () => {
    await runThere('mount -t tmpfs -o size=1G none /var/tmp');
    await read(`dsh -H h2 true; mkdir small; head -c ${20 * MB} /dev/urandom >large
      head -c ${MB} /dev/urandom | split -b 20000 - small/`);
    expect(await count(readAll)).toBeGreaterThan(21 * MB);
  });

  test('and not again when the agent is new', async () => {
    expect(await count(readAll)).toBeLessThan(0.01 * 21 * MB);
  });

  test('but what has changed since does', async () => {
    const change = `echo new | dd of=large bs=${MB} seek=7 conv=notrunc status=none; echo new >>small/aa`;
    expect(await count(`${change}; ${readAll}`)).toBeLessThan(0.5 * MB);
    expect(await count(readAll)).toBeLessThan(0.01 * 21 * MB);
  });

  test('so that what was damaged or forged there is not seen', async () => {
    await runThere(
      `for f in /var/tmp/dsh-0/files/*; do echo forged | dd of=$f conv=notrunc status=none; done`,
    );
    expect(await count(readAll)).toBeLessThan(3 * MB);
  });

  test('and what the node has of its own does not cross at all, such as the same compiler', async () => {
    expect(await count(`echo '#include <stdio.h>' >a.c; dsh -H h2 gcc -c a.c`)).toBeLessThan(MB);
  });

  test('if the disk there has room', async () => {
    const bytesKept = async (): Promise<number> =>
      1024 * Number.parseInt(await runThere('du -sk /var/tmp/dsh-0/files'), 10);
    await runThere('umount -l /var/tmp; mount -t tmpfs -o size=100m none /var/tmp');
    await count(readAll);
    expect(await bytesKept()).toBeGreaterThan(MB);
    expect(await bytesKept()).toBeLessThan(11 * MB);
    await runThere('head -c 100m /dev/zero >/var/tmp/full 2>/dev/null || true');
    await count(readAll);
  });
});
