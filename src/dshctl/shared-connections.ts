/**
 * Lets the steps of one dshctl command share a single login to each host, because a login can take
 * seconds, or a touch of a security key. Each connection is an ssh ControlMaster that ends with
 * dshctl, however dshctl exits.
 */
import { spawn } from 'node:child_process';
import { formatDuration } from '../core/text/quantity.ts';
import { privatePaths, verifyPrivateDirectory } from '../system/private-directory.ts';
import { type LoginMethod, remoteArgv } from '../system/remote-shell.ts';
import { extendTimeoutMs } from '../system/ssh-config.ts';
import type { RemoteShell, SharedConnection } from './remote-shell.ts';

/** Each connection is a process. Further hosts get one login per step. */
const SHARED_CONNECTIONS_MAX = 64;
const READY_LINE = 'dsh-connected\n';
const TAIL_CHARACTERS = 4096;

/** Calls `use` with a remote shell that shares its connections, and closes them afterward. */
export async function withSharedConnections<Value>(
  shell: RemoteShell,
  use: (shell: RemoteShell) => Promise<Value>,
): Promise<Value> {
  const connections = new Map<string, Promise<SharedConnection>>();
  const closers: (() => void)[] = [];
  const connect: RemoteShell['connect'] = (destination, method) => {
    if (!connections.has(destination) && connections.size < SHARED_CONNECTIONS_MAX) {
      const directory = verifyPrivateDirectory(privatePaths.temporary(), { create: true });
      const argv = [
        ...shell.argv,
        `-oControlPath=${directory}/ssh-${process.pid}-${connections.size}`,
      ];
      const { connection, close } = startMaster({ ...shell, argv }, destination, method);
      connections.set(destination, connection);
      closers.push(close);
    }
    return connections.get(destination);
  };
  try {
    return await use({ ...shell, connect });
  } finally {
    for (const close of closers) close();
  }
}

function startMaster({ argv, timeoutMs }: RemoteShell, destination: string, method: LoginMethod) {
  const masterArgv = [...argv, '-oControlMaster=yes', '-oControlPersist=no'];
  const [program, ...args] = remoteArgv(
    masterArgv,
    destination,
    `sh -c 'echo ${READY_LINE.trim()}; exec cat'`,
    method,
  );
  const child = spawn(program, args);
  const limitMs = extendTimeoutMs(timeoutMs, method);
  const connection = new Promise<SharedConnection>((resolve) => {
    const fail = (stderr: string): void => resolve({ stdout: '', stderr, status: child.exitCode });
    let [output, errors] = ['', ''];
    child.stderr.on(
      'data',
      (chunk: Buffer) => (errors = `${errors}${String(chunk)}`.slice(-TAIL_CHARACTERS)),
    );
    child.stdout.on('data', (chunk: Buffer) => {
      output = `${output.slice(-TAIL_CHARACTERS)}${String(chunk)}`;
      if (output.includes(READY_LINE)) resolve({ argv });
    });
    child.on('error', ({ message }) => fail(message)).on('close', () => fail(errors));
    setTimeout(fail, limitMs, `no response within ${formatDuration(limitMs)}`).unref();
  });
  function close(): void {
    child.kill();
    // A ProxyCommand may outlive ssh, and hold these open.
    for (const stream of child.stdio) stream?.destroy();
  }
  return { connection, close };
}
