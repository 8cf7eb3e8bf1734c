/** NFS tests for dsh's main use: repeated clean builds that run the compiler on all hosts. */
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { runCommand } from '../../../tools/lab/run-command.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { unpackSource } from '../../../tools/bench/source-tree.ts';
import type { Hosts } from './fixtures/hosts.ts';

/** The number of builds; DSH_NFS_BUILDS overrides it. Each takes 30 s, or 90 s on a busy host. */
const builds = Number(process.env['DSH_NFS_BUILDS'] || 20);
/** Long enough to block every host, but shorter than the coherence timeout. */
const PAUSE_MS = 20_000;

const COMPILER = 'gcc -std=gnu99';
// Lua's default "ar rcu" warns that u has no effect. Compiling without optimization halves the
// time.
const target = 'linux AR="ar rc" MYCFLAGS=-O0';
const make = `make -j6 ${target} CC="dsh -v ${COMPILER}"`;
const digests = 'find . -name "*.o" -o -name "*.a" -o -name lua | sort | xargs sha256sum';

/** Registers the build tests. */
export function testBuilds({ lab, read, run }: Hosts): void {
  /**
   * Copies the Lua sources to NFS and returns the build directory. The digests of a direct build
   * are in `../direct`.
   */
  async function prepare(): Promise<string> {
    const source = `${await unpackSource('lua5.4', join(mkdtempSync(`${lab().directory}/source-`), 'lua'))}/src`;
    const tree = await read(`cp -r ${source} lua; cd lua; pwd`);
    // Run the direct build outside the UML kernels, where it takes a tenth of the time.
    const text = `make -j2 ${target} CC="${COMPILER}" >/dev/null && ${digests} >direct`;
    const direct = await runCommand(['sh', '-c', text], { directory: source });
    expect(direct).toMatchObject({ status: 0, stderr: '' });
    await read(`mv ${source}/direct ${tree}/../direct`);
    return tree;
  }

  /**
   * Pauses the file server once the build is under way, and expects the build to outlast the pause.
   */
  async function stallServer(tree: string, building: Promise<unknown>): Promise<void> {
    let hasFinished = false;
    void building.finally(() => {
      hasFinished = true;
    });
    const objects = `ls /mnt/export${tree.replace('/mnt/work', '')} | grep -c "[.]o$"`;
    await waitUntil('six objects', async () => {
      const { stdout } = await lab().runOnNfsServer(['sh', '-c', objects]);
      return Number(stdout) >= 6;
    });
    lab().pauseNfsServer(true);
    await delay(PAUSE_MS);
    lab().pauseNfsServer(false);
    expect(hasFinished).toBe(false);
  }

  /** Checks the files of a finished build, and that a second make has nothing to do. */
  async function expectComplete(tree: string): Promise<void> {
    await read(`cd ${tree}; ${digests} | diff ../direct -`);
    const again = await run(`cd ${tree}; ${make}`);
    expect(again).toMatchObject({ status: 0, stderr: '' });
    expect(again.stdout).toContain("Nothing to be done for 'all'");
    expect(again.stdout).not.toContain(COMPILER);
  }

  test('produces the same files as a direct build', async () => {
    const tree = await prepare();
    const { status, stderr } = await run(`cd ${tree}; ${make}`);
    expect(status, stderr).toBe(0);
    expect(stderr).toMatch(/^dsh: h[23]$/m);
    await expectComplete(tree);
  });

  /** A build takes 20 s, or two minutes if the test host is busy. */
  const limits = { timeout: 120_000 + builds * 300_000 };

  test(
    `produces correct files in all ${builds} builds, although the NFS server stalls once for 20 s`,
    limits,
    async () => {
      const tree = await prepare();
      for (let count = 0; count < builds; count += 1) {
        const startMs = performance.now();
        const building = run(`cd ${tree}; ${make}`);
        if (count === 0) await stallServer(tree, building);
        const { status, stderr } = await building;
        expect(status, stderr).toBe(0);
        // During the pause it is mostly the compilers that block, as they would locally, but dsh
        // may print a notice too.
        const expectedLines =
          count === 0
            ? /^dsh: (h[123]($|: waited for )|waiting for )|^$/
            : /^dsh: h[123]($|: waited for )|^$/;
        expect(stderr.split('\n').filter((line) => !expectedLines.test(line))).toEqual([]);
        console.log(`build ${count + 1}: ${((performance.now() - startMs) / 1000).toFixed(1)} s`);
        await expectComplete(tree);
        await read(`cd ${tree}; make -s clean`);
      }
    },
  );
}
