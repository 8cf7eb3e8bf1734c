/** The main job, on real NFS: `make` with the compiler on all hosts, again and again from clean. */
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { runCommand } from '../../../tools/lab/run-command.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { unpackSource } from '../../../tools/bench/source-tree.ts';
import type { Hosts } from './fixtures/hosts.ts';

/** DSH_NFS_BUILDS=2: fewer; each takes half a minute, and a minute and a half on a slow day. */
const builds = Number(process.env['DSH_NFS_BUILDS'] || 20);
/** Long enough for every host to be held up, and shorter than what is waited for files. */
const PAUSE_MS = 20_000;

const COMPILER = 'gcc -std=gnu99';
// Its own "ar rcu" warns that u is of no use here. Without optimization, a compile takes half of the time.
const target = 'linux AR="ar rc" MYCFLAGS=-O0';
const digests = 'find . -name "*.o" -o -name "*.a" -o -name lua | sort | xargs sha256sum';

export function testBuilds({ lab, read, run }: Hosts): void {
  /** Where make is called; the digests of a direct build are in `../direct`. */
  async function prepare(): Promise<string> {
    const source = `${await unpackSource('lua5.4', join(lab().directory, 'lua'))}/src`;
    const tree = await read(`cp -r ${source} lua; cd lua; pwd`);
    // Outside of these kernels, which takes a tenth of the time.
    const text = `make -j2 ${target} CC="${COMPILER}" >/dev/null && ${digests} >direct`;
    const direct = await runCommand(['sh', '-c', text], { directory: source });
    expect(direct).toMatchObject({ status: 0, stderr: '' });
    await read(`mv ${source}/direct ${tree}/../direct`);
    return tree;
  }

  /** Stops the file server when the build has begun. */
  async function holdUp(tree: string, building: Promise<unknown>): Promise<void> {
    let hasEnded = false;
    void building.finally(() => {
      hasEnded = true;
    });
    const objects = `ls /mnt/export${tree.replace('/mnt/work', '')} | grep -c "[.]o$"`;
    await waitUntil('six objects', async () => {
      const { stdout } = await lab().runServer(['sh', '-c', objects]);
      return Number(stdout) >= 6;
    });
    lab().pauseServer(true);
    await delay(PAUSE_MS);
    lab().pauseServer(false);
    expect(hasEnded).toBe(false);
  }

  /** A build takes 20 s, and two minutes where others need the machine as well. */
  const limits = { timeout: 120_000 + builds * 300_000 };

  test(
    `is right ${builds} times of ${builds}, though the file server once stands still for 20 s`,
    limits,
    async () => {
      const tree = await prepare();
      const make = `cd ${tree}; make -j6 ${target} CC="dsh -v ${COMPILER}"`;
      for (let count = 0; count < builds; count += 1) {
        const begunMs = performance.now();
        const building = run(make);
        if (count === 0) await holdUp(tree, building);
        const { status, stderr } = await building;
        expect(status, stderr).toBe(0);
        // Mostly the compilers wait, as they would here; dsh may say that it does so too.
        const usual = count === 0 ? /^dsh: (h[123]$|waiting for )|^$/ : /^dsh: h[123]$|^$/;
        expect(stderr.split('\n').filter((line) => !usual.test(line))).toEqual([]);
        console.log(`build ${count + 1}: ${((performance.now() - begunMs) / 1000).toFixed(1)} s`);
        await read(`cd ${tree}; ${digests} | diff ../direct -`);
        const again = await run(make);
        expect(again).toMatchObject({ status: 0, stderr: '' });
        expect(again.stdout).toContain("Nothing to be done for 'all'");
        expect(again.stdout).not.toContain(COMPILER);
        await read(`cd ${tree}; make -s clean`);
      }
    },
  );
}
