/**
 * Starts and stops the system-wide dshd, through systemd if available and otherwise through the
 * init script rc.dsh.
 */
import { createHash } from 'node:crypto';
import { appendFileSync, readFileSync, realpathSync } from 'node:fs';
import { SYSTEM_SOCKET } from '../../core/names.ts';
import { runProgram } from '../../os/processes/child-process.ts';
import { hasSystemd } from '../../installation/membership.ts';
import { readText } from '../../os/read-files.ts';
import { findDaemons, findInstallationRoot, stopDaemons } from './processes.ts';
import { ALREADY_RUNNING } from './protocol.ts';
import { removeTree, updateFile } from '../../os/write-files.ts';

const UNIT_FILE = '/etc/systemd/system/dshd.service';
/**
 * The file that lists checksums of the files that dshctl wrote, so that packaging/host/probe.sh can
 * distinguish them from files that an administrator wrote.
 */
const CHECKSUM_FILE = '/etc/dsh/up.sha256';

/** Gives the key to the daemon's user, and marks it as written by dshctl. */
export function claimSystemFiles(): void {
  runProgram('chown', ['nobody', '/etc/dsh/key']);
  recordChecksum('/etc/dsh/key');
}

/** Starts, restarts or reloads dshd. Returns a one-line summary. */
export function startSystemDaemon(prefix: string): string {
  const installationRoot = realpathSync(`${prefix}/lib/dsh`);
  const isRunningInstalledVersion = findDaemons(SYSTEM_SOCKET).some(
    (daemon) => findInstallationRoot(daemon) === installationRoot,
  );
  if (hasSystemd()) return startWithSystemd(prefix, isRunningInstalledVersion);
  return startWithRcScript(prefix, isRunningInstalledVersion);
}

/** Stops dshd. The configuration remains, so that `dshctl up` can start the same cluster again. */
export async function stopSystemDaemon(): Promise<void> {
  removeTree('/etc/dsh/nodes');
  if (hasSystemd()) runProgram('systemctl', ['disable', '--quiet', '--now', 'dshd']);
  // Even with systemd, a daemon may have been started by hand.
  await stopDaemons(SYSTEM_SOCKET);
}

function recordChecksum(path: string): void {
  // The format of `sha256sum <FILE`.
  const line = `${createHash('sha256').update(readFileSync(path)).digest('hex')}  -\n`;
  if (!readText(CHECKSUM_FILE)?.includes(line)) {
    appendFileSync(CHECKSUM_FILE, line, { mode: 0o600 });
  }
}

function startWithSystemd(prefix: string, isRunningInstalledVersion: boolean): string {
  const template = readFileSync(`${prefix}/lib/dsh/packaging/init/dshd.service`, 'utf8');
  const unit = template.replace(/^ExecStart=dshd/m, () => `ExecStart=${prefix}/bin/dshd`);
  const isUnitChanged = updateFile(UNIT_FILE, unit, 0o644);
  recordChecksum(UNIT_FILE);
  runProgram('systemctl', ['daemon-reload']);
  runProgram('systemctl', ['enable', '--quiet', 'dshd']);

  if (isRunningInstalledVersion && !isUnitChanged) {
    runProgram('systemctl', ['reload', 'dshd']);
    return ALREADY_RUNNING;
  }
  try {
    runProgram('systemctl', ['restart', 'dshd']);
  } catch (error) {
    // The error from systemctl only points to the journal, so read the reason from the journal.
    const reason = runProgram('journalctl', ['-u', 'dshd', '-n', '1', '-o', 'cat', '--no-pager']);
    throw reason ? new Error(reason, { cause: error }) : error;
  }
  return 'dshd was started by systemd';
}

function startWithRcScript(prefix: string, isRunningInstalledVersion: boolean): string {
  const rc = `${prefix}/lib/dsh/packaging/init/rc.dsh`;
  runProgram(rc, [isRunningInstalledVersion ? 'reload' : 'restart']);
  if (isRunningInstalledVersion) return ALREADY_RUNNING;
  return `dshd was started; to start it at boot without systemd, install ${rc}`;
}
