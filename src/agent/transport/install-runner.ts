/** Installs the native programs on a host that lacks them, so that no host needs any setup. */
import { readFile } from 'node:fs/promises';
import { promisify } from 'node:util';
import { listRunnerFiles } from '../../core/text/remote-programs.ts';
import { formatDuration } from '../../core/text/quantity.ts';
import {
  buildHostScript,
  installationDigest,
  installationRoot,
} from '../../system/installation.ts';
import { remoteArgv } from '../../system/remote-shell.ts';
import { extendTimeoutMs, listLoginMethods, readSshConfig } from '../../system/ssh-config.ts';
import { type SshTarget, spawnWithPipes, trackLastLine, waitForExit } from './ssh.ts';

/** Enough for 100 kbit/s. ssh notices a dead link much sooner. */
const TIMEOUT_MS = 180_000;

/**
 * Sends the programs for `architecture` to `packaging/host/install-runner.sh` on the target.
 *
 * @throws A one-line reason. The host is then as it was before.
 */
export async function installRunner(
  { remoteShell, destination, environment }: SshTarget,
  architecture: string,
  shutdown: AbortSignal,
): Promise<void> {
  const { script, content } = await readRunner(architecture);
  const [method] = listLoginMethods(
    await readSshConfig(remoteShell, destination, environment),
    true,
  );
  // The script precedes the files on stdin, because not every login shell accepts it as an argument.
  const command = `sh -c 'eval "$(dd bs=1 count=${script.length} 2>/dev/null)"'`;
  const child = await spawnWithPipes(
    remoteArgv(remoteShell, destination, command, method),
    environment,
  );
  const exited = waitForExit(child);
  const getLastErrorLine = trackLastLine(child.stderr);
  const kill = (): void => void child.kill('SIGKILL');
  const timeoutMs = extendTimeoutMs(TIMEOUT_MS, method);
  const timer = setTimeout(kill, timeoutMs);
  shutdown.addEventListener('abort', kill);
  child.stdout.resume();
  // Most agents never need zlib, so it must not slow down their start.
  const { gzip } = process.getBuiltinModule('node:zlib');
  child.stdin.end(Buffer.concat([script, await promisify(gzip)(content, { level: 1 })]));
  const exit = await exited;
  clearTimeout(timer);
  shutdown.removeEventListener('abort', kill);
  if (child.exitCode === 0) return;
  if (child.killed) throw new Error(`not finished within ${formatDuration(timeoutMs)}; try again`);
  const reason = getLastErrorLine() || `${child.spawnfile} ${exit}`;
  // The script explains its own failures, and exits with status 1.
  throw new Error(child.exitCode === 1 ? reason : `${reason}; try again`);
}

async function readRunner(architecture: string): Promise<{ script: Buffer; content: Buffer }> {
  const paths = listRunnerFiles(architecture);
  const files = await Promise.all(paths.map((path) => readFile(`${installationRoot()}/${path}`)));
  const content = Buffer.concat(files);
  const script = buildHostScript(['choose-prefix', 'install-runner'], {
    digest: installationDigest(),
    files: paths.map((path, index) => `${path}:${files[index]!.length}`).join(' '),
    total_kib: Math.ceil(content.length / 1024),
  });
  return { script: Buffer.from(script), content };
}
