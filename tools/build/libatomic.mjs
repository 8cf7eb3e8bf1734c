/** Adds libatomic to a build, because the official Node.js needs it, and minimal systems lack it. */
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { execa } from 'execa';

const NAME = 'libatomic.so.1';

/**
 * Copies a compiler's libatomic to a directory `dist/ARCH`. If the compiler has none, hosts need
 * their own.
 *
 * @param {string} target
 * @param {string} compiler A shell command.
 */
export async function addLibatomic(target, compiler = process.env.CC || 'cc') {
  const { stdout: path } = await execa('sh', ['-c', `${compiler} -print-file-name=${NAME}`]);
  // The compiler prints the bare name of a file that it cannot find.
  if (path === NAME) return;
  // A running Node.js may have the old file mapped.
  writeFileSync(`${target}/${NAME}.new`, readFileSync(path));
  renameSync(`${target}/${NAME}.new`, `${target}/${NAME}`);
}
