/**
 * Checks that the docstrings of the given source files start with their purpose.
 *
 *     node tools/ci/check-docstrings.mjs FILE…
 */
import { readFileSync } from 'node:fs';
import { exitWithError, log } from '../build/process.mjs';
import { checkDocstrings } from './docstrings.mjs';

const problems = process.argv
  .slice(2)
  .flatMap((path) =>
    checkDocstrings(path, readFileSync(path, 'utf8')).map(
      ({ line, message }) => `${path}:${line}: ${message}`,
    ),
  );
for (const problem of problems) log(problem);
if (problems.length > 0) {
  exitWithError('docstrings', 'FAILED: see CONTRIBUTING.md, "Names and text"');
}
