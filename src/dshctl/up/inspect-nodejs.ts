/**
 * Prints `self-contained PATH` or `shared PATH` for the Node.js that runs it, or exits with status 1 if
 * that is too old. `packaging/install` uses the result to copy or link the runtime. Old versions must
 * be able to parse this program, so it avoids recent syntax.
 */
import { isSelfContained, isVersionAtLeast, NODE_VERSION_MIN } from '../../core/nodejs-version.ts';

if (isVersionAtLeast(process.version, NODE_VERSION_MIN)) {
  const kind = isSelfContained(process.config.variables) ? 'self-contained' : 'shared';
  process.stdout.write(`${kind} ${process.execPath}\n`);
} else {
  process.stderr.write(`version ${process.version} is too old\n`);
  process.exitCode = 1;
}
