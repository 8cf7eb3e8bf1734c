/**
 * Gives all tests the same environment, whoever runs them and wherever: `vitest.config.ts` calls this before
 * it starts the processes in which they run.
 */
import { randomBytes, randomInt } from 'node:crypto';
import { accessSync, constants, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { startLoopbackLab } from '../../lab/loopback.ts';
import { addOpenSshToPath } from '../../scripts/openssh.mjs';
import { isHostVariable } from './host-variables.ts';

/** Those that say what to test; all others of dsh say how the user works with it. */
const ofTests = /^DSH_(?:FILES|NFS|REQUESTS|SCREENSHOTS|TEST|WERROR)/;
const ofMessages = /^(?:LANG|LANGUAGE|LC_.*|NO_COLOR|TZ)$/;
const ofMake = /^(?:MAKEFLAGS|MAKELEVEL|MFLAGS)$/;

export async function setup(): Promise<void> {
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
  const problem = await findSshProblem();
  if (problem && process.env['DSH_TEST_CI']) throw new Error(`CI needs ssh: ${problem}`);
  process.env['DSH_TEST_SSH_PROBLEM'] = problem;
}

/** Removes the temporary folders of files whose tests were all skipped, since their hooks do not run. */
export function teardown(): void {
  const prefix = process.env['DSH_TEST_FOLDER_PREFIX']!;
  for (const name of readdirSync(tmpdir()).filter((each) => each.startsWith(prefix))) {
    rmSync(`${tmpdir()}/${name}`, { recursive: true, force: true });
  }
}

/** Tries a login, since an sshd may be there and still refuse this account. Empty if it works. */
async function findSshProblem(): Promise<string> {
  try {
    const lab = await startLoopbackLab({ hosts: 1, daemons: false });
    const login = lab.runFrom('h1', [...lab.remoteShell.split(' '), 'h1', 'true']);
    const { status, stderr } = await login.finally(() => lab.close());
    return status === 0 ? '' : `a login with ssh failed: ${stderr.trim()}`;
  } catch (error) {
    return (error as Error).message.replace(/\s+/g, ' ');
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
