/**
 * Lets the steps of one operation, such as `dshctl up` or a handover, share a single login to each
 * host, because a login can take seconds, or a touch of a security key. Each connection is an ssh
 * ControlMaster that ends with this process, however the process exits.
 */
import type { ChildProcess } from 'node:child_process';
import { findSshReason } from '../core/text/ssh-errors.ts';
import { formatDuration } from '../core/text/quantity.ts';
import { startProcess } from '../os/processes/child-process.ts';
import { privatePaths, verifyPrivateDirectory } from '../installation/private-directory.ts';
import { type LoginMethod, remoteArgv } from './remote-shell.ts';
import { extendTimeoutMs } from './ssh-config.ts';
import type { RemoteShell, SharedConnection } from './shell-options.ts';

/**
 * The most connections that are shared, because each is a process. Further hosts get one login per
 * step.
 */
const SHARED_CONNECTIONS_MAX = 64;
const READY_LINE = 'dsh-connected\n';
const TAIL_CHARACTERS = 4096;

/** Calls `use` with a remote shell that shares its connections, and closes them afterward. */
export async function withSharedConnections<Value>(
  shell: RemoteShell,
  use: (shell: RemoteShell) => Promise<Value>,
): Promise<Value> {
  const connections = new Map<string, Promise<SharedConnection>>();
  const masters: Promise<ChildProcess>[] = [];
  const connect: RemoteShell['connect'] = (destination, method) => {
    if (!connections.has(destination) && connections.size < SHARED_CONNECTIONS_MAX) {
      const directory = verifyPrivateDirectory(privatePaths.temporary(), { create: true });
      const argv = [
        ...shell.argv,
        `-oControlPath=${directory}/ssh-${process.pid}-${connections.size}`,
      ];
      const master = startMaster(argv, destination, method);
      const limitMs = extendTimeoutMs(shell.timeoutMs, method);
      const connection = master.then(
        (child) => waitUntilConnected(child, argv, limitMs),
        ({ message }: Error) => ({ stdout: '', stderr: message, status: null }),
      );
      connections.set(destination, connection);
      masters.push(master);
    }
    return connections.get(destination);
  };

  try {
    return await use({ ...shell, connect });
  } finally {
    await Promise.allSettled(masters.map(async (master) => stopMaster(await master)));
  }
}

function startMaster(
  argv: readonly string[],
  destination: string,
  method: LoginMethod,
): Promise<ChildProcess> {
  const masterArgv = [...argv, '-oControlMaster=yes', '-oControlPersist=no'];
  const command = `sh -c 'echo ${READY_LINE.trim()}; exec cat'`;
  return startProcess(remoteArgv(masterArgv, destination, command, method));
}

function waitUntilConnected(
  master: ChildProcess,
  argv: readonly string[],
  limitMs: number,
): Promise<SharedConnection> {
  return new Promise((resolve) => {
    const fail = (stderr: string): void => resolve({ stdout: '', stderr, status: master.exitCode });
    let output = '';
    let errors = '';
    master.stderr!.on('data', (chunk: Buffer) => {
      errors = `${errors}${String(chunk)}`.slice(-TAIL_CHARACTERS);
    });
    master.stdout!.on('data', (chunk: Buffer) => {
      output = `${output.slice(-TAIL_CHARACTERS)}${String(chunk)}`;
      if (output.includes(READY_LINE)) resolve({ argv });
    });
    // The shell of a closed account gives its reason on stdout.
    master.on('close', () => fail(findSshReason(errors) ? errors : output));
    setTimeout(fail, limitMs, `no response within ${formatDuration(limitMs)}`).unref();
  });
}

function stopMaster(master: ChildProcess): void {
  master.kill();
  // A ProxyCommand may outlive ssh, and hold these open.
  for (const stream of master.stdio) stream?.destroy();
}
