/** Starts and stops the system-wide dshd, through systemd if the host has it, and otherwise rc.dsh. */
import { createHash } from 'node:crypto';
import { appendFileSync, existsSync, mkdirSync, readFileSync, realpathSync } from 'node:fs';
import { readText } from '../../../system/read-files.ts';
import { updateFile, writeClusterFiles } from './files.ts';
import { findListeners, findVersionRoot, run, terminate } from './processes.ts';
import type { StartRequest } from './protocol.ts';

const SOCKET = '/run/dsh/dshd.sock';
const UNIT = '/etc/systemd/system/dshd.service';
/** Checksums of the files written here, by which packaging/probe-host.sh tells them from an administrator's. */
const RECORD = '/etc/dsh/up.sha256';

/** Writes the configuration, and starts, restarts or reloads dshd. Returns a summary of one line. */
export function startSystemDaemon(request: StartRequest): string {
  mkdirSync('/etc/dsh', { recursive: true });
  const written = writeClusterFiles('/etc/dsh', request);
  run('chown', ['nobody', '/etc/dsh/key']);
  recordChecksum('/etc/dsh/cluster');
  recordChecksum('/etc/dsh/key');
  const { prefix } = request;
  const root = realpathSync(`${prefix}/lib/dsh`);
  const isCurrent = findListeners(SOCKET).some((daemon) => findVersionRoot(daemon) === root);
  return written + (hasSystemd() ? startBySystemd : startByRc)(prefix, isCurrent);
}

/** Keeps the configuration, so that `dshctl up` can start the same cluster again. */
export async function stopSystemDaemon(): Promise<void> {
  if (hasSystemd()) run('systemctl', ['disable', '--quiet', '--now', 'dshd']);
  else await terminate(findListeners(SOCKET).map(({ pid }) => pid));
}

function recordChecksum(path: string): void {
  // The format of `sha256sum <FILE`.
  const line = `${createHash('sha256').update(readFileSync(path)).digest('hex')}  -\n`;
  if (!readText(RECORD)?.includes(line)) appendFileSync(RECORD, line, { mode: 0o600 });
}

function hasSystemd(): boolean {
  return existsSync('/run/systemd/system');
}

function startBySystemd(prefix: string, isCurrent: boolean): string {
  const template = readFileSync(`${prefix}/lib/dsh/packaging/init/dshd.service`, 'utf8');
  const unit = template.replace(/^ExecStart=dshd/m, () => `ExecStart=${prefix}/bin/dshd`);
  const isUnitChanged = updateFile(UNIT, unit, 0o644);
  recordChecksum(UNIT);
  run('systemctl', ['daemon-reload']);
  run('systemctl', ['enable', '--quiet', 'dshd']);
  if (isCurrent && !isUnitChanged) {
    run('systemctl', ['reload', 'dshd']);
    return 'dshd runs';
  }
  try {
    run('systemctl', ['restart', 'dshd']);
  } catch (error) {
    // systemctl only refers to the journal, which has the reason.
    const reason = run('journalctl', ['-u', 'dshd', '-n', '1', '-o', 'cat', '--no-pager']);
    throw reason ? new Error(reason) : error;
  }
  return 'dshd was started by systemd';
}

function startByRc(prefix: string, isCurrent: boolean): string {
  const rc = `${prefix}/lib/dsh/packaging/init/rc.dsh`;
  run(rc, [isCurrent ? 'reload' : 'restart']);
  if (isCurrent) return 'dshd runs';
  return `dshd was started; to start it at boot without systemd, install ${rc}`;
}
