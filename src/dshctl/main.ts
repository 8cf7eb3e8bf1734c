/** The entry point of dshctl, which sets up, monitors and manages a cluster. */
import { restoreHiddenVariables } from '../os/processes/hidden-variables.ts';
import { reportError } from '../cli/output.ts';
import { createDshctl } from './program.ts';

restoreHiddenVariables();
createDshctl()
  .parseAsync()
  .catch((error: unknown) => {
    process.exitCode = reportError(error);
  });
