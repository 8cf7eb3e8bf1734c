/** Gives all tests the same environment, whoever runs them and wherever. */
import { randomBytes, randomInt } from 'node:crypto';
import { accessSync, constants, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { addOpenSshToPath } from '../../scripts/openssh.mjs';
import { isHostVariable } from './host-variables.ts';

/** Those that say what to test; all others of dsh say how the user works with it. */
const ofTests = /^DSH_(?:FILES|NFS|REQUESTS|SCREENSHOTS|TEST|WERROR)/;
const ofMessages = /^(?:LANG|LANGUAGE|LC_.*|NO_COLOR|TZ)$/;
const ofMake = /^(?:MAKEFLAGS|MAKELEVEL|MFLAGS)$/;

/** `vitest.config.ts` calls this before it probes the machine. The test workers inherit the result. */
export function prepareEnvironment(): void {
  for (const name of Object.keys(process.env)) if (!isKept(name)) delete process.env[name];
  process.env['LANG'] = 'C.UTF-8';
  process.env['PATH'] = process.env['PATH']?.split(':').filter(isOpen).join(':');
  process.env['DSH_TEST_SEED'] ||= String(randomInt(2 ** 30));
  if (!/^\d+$/.test(process.env['DSH_TEST_SEED'])) throw new Error('DSH_TEST_SEED is not a number');
  // Otherwise, mount(8) creates /run/mount.
  process.env['LIBMOUNT_UTAB'] = '/dev/null';
  process.env['DSH_TEST_FOLDER_PREFIX'] = `dsh-test-${randomBytes(3).toString('hex')}-`;
  process.umask(0o022);
  addOpenSshToPath();
}

/** The global teardown. */
export function teardown(): void {
  console.log(
    `To replay the random tests of this run, set DSH_TEST_SEED=${process.env['DSH_TEST_SEED']}`,
  );
  // A file whose tests were all skipped runs no hooks, so its temporary folders remain.
  const prefix = process.env['DSH_TEST_FOLDER_PREFIX']!;
  for (const name of readdirSync(tmpdir()).filter((each) => each.startsWith(prefix))) {
    rmSync(`${tmpdir()}/${name}`, { recursive: true, force: true });
  }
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
