/**
 * Prints `self-contained PATH`, where PATH is the Node.js executable that runs this program. Prints
 * `shared PATH` instead if that executable depends on shared libraries. Exits with status 1 if the
 * Node.js version is too old.
 *
 * `packaging/install` uses the output: it copies a self-contained Node.js, and creates a symbolic
 * link to any other. Old versions of Node.js must be able to parse this program, so it avoids
 * recent syntax.
 */
import { isSelfContained, isVersionAtLeast, NODE_VERSION_MIN } from '../../core/nodejs-version.ts';

if (isVersionAtLeast(process.version, NODE_VERSION_MIN)) {
  const kind = isSelfContained(process.config.variables) ? 'self-contained' : 'shared';
  process.stdout.write(`${kind} ${process.execPath}\n`);
} else {
  process.stderr.write(`version ${process.version} is too old\n`);
  process.exitCode = 1;
}
