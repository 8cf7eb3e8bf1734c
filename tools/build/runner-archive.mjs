/** Compresses what a host without dsh needs, so that no agent has to (`src/agent/transport/install-runner.ts`). */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import { execa } from 'execa';
import { projectDirectory } from './process.mjs';

/** The archive's name in `dist/ARCH`. It holds `bin/dshexec`, followed by the program `dsh-runner`. */
export const RUNNER_ARCHIVE = 'runner.gz';

/**
 * Writes the archive of one architecture.
 *
 * @param {string} source The directory in which `native/Makefile` has built the programs.
 * @param {string} target The architecture's directory in `dist`.
 * @param {string} strip The `strip` program for that architecture.
 */
export async function writeRunnerArchive(source, target, strip) {
  const program = `${source}/dsh-runner`;
  const { failed } = await execa({ reject: false })`${strip} -o ${program}.stripped ${program}`;
  const paths = [`${projectDirectory}/bin/dshexec`, failed ? program : `${program}.stripped`];
  const contents = Buffer.concat(paths.map((path) => readFileSync(path)));
  writeFileSync(`${target}/${RUNNER_ARCHIVE}`, gzipSync(contents, { level: 9 }));
  rmSync(`${program}.stripped`, { force: true });
}
