/** The entry point of dshctl, which sets up, monitors and manages a cluster. */
import { reportError } from './output.ts';
import { createDshctl } from './program.ts';

try {
  await createDshctl().parseAsync();
} catch (error) {
  process.exitCode = reportError(error);
}
