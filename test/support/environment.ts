/**
 * Gives all tests the same environment, whoever runs them and wherever: `vitest.config.ts` calls this before
 * it starts the processes in which they run.
 */
import { accessSync, constants } from 'node:fs';
import { isHostVariable } from './host-variables.ts';

/** Those that say what to test; all others of dsh say how the user works with it. */
const ofTests = /^DSH_(?:FILES|NFS|SCREENSHOTS|TEST|WERROR)/;
const ofMessages = /^(?:LANG|LANGUAGE|LC_.*|NO_COLOR|TZ)$/;
const ofMake = /^(?:MAKEFLAGS|MAKELEVEL|MFLAGS)$/;

export function setup(): void {
  for (const name of Object.keys(process.env)) if (!isKept(name)) delete process.env[name];
  process.env['LANG'] = 'C.UTF-8';
  process.env['PATH'] = process.env['PATH']?.split(':').filter(isOpen).join(':');
  process.umask(0o022);
}

/** After `su`, PATH may have directories of root. There, a program that is missing is one that nobody may start. */
function isOpen(directory: string): boolean {
  try {
    accessSync(directory, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

function isKept(name: string): boolean {
  if (name.startsWith('DSH_')) return ofTests.test(name);
  return !isHostVariable(name) && !ofMessages.test(name) && !ofMake.test(name);
}
