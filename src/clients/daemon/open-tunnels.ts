/**
 * Opens ssh tunnels from the local daemon to the peers that the daemon cannot reach over UDP. The
 * daemon cannot open the tunnels itself, because it has no ssh credentials. `core/wire/tunnel.ts`
 * defines the protocol.
 */
import { once } from 'node:events';
import { connect } from 'node:net';
import { SYSTEM_SOCKET } from '../../core/names.ts';
import {
  decodeTunnelLine,
  encodeTunnelLine,
  TUNNEL_LINE_BYTES_MAX,
  TUNNEL_SUFFIX,
} from '../../core/wire/tunnel.ts';
import { startProcess } from '../../os/processes/child-process.ts';
import { createLineSplitter } from '../../os/streams/line-splitter.ts';
import { dshexecCommand, remoteArgv } from '../../ssh/remote-shell.ts';
import { listLoginMethods } from '../../ssh/ssh-config.ts';

interface TunnelOptions {
  /** The remote shell program and its options. */
  readonly shell: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
  /** Whether to also retry the nodes to which this user has recently failed to connect. */
  readonly retriesFailedNodes?: boolean;
}

/**
 * The timeout for asking the daemon which tunnels it needs. It matters only if the daemon hangs,
 * because normally the daemon closes the connection sooner.
 */
const TIMEOUT_MS = 5000;
const LOGIN_KEY_CHARACTERS_MAX = 256;

/**
 * Opens the tunnels that the daemon requests. They outlive this process.
 *
 * Resolves when the tunnels are up or have failed, or when the wait for them times out. Never
 * rejects.
 *
 * @param socketPath The control socket of a trusted daemon.
 */
export function openTunnels(socketPath: string, options: TunnelOptions): Promise<void> {
  const tunnelSocketPath = `${socketPath}${TUNNEL_SUFFIX}`;
  const socket = connect(tunnelSocketPath);
  const splitter = createLineSplitter(TUNNEL_LINE_BYTES_MAX);
  const close = (): void => void socket.destroy();
  let runningTunnels = 0;

  socket.write(encodeTunnelLine('query', formatLoginKey(options)));
  socket.on('data', (chunk: Buffer) => {
    for (const line of splitter.push(chunk)) {
      const [keyword, destination = ''] = decodeTunnelLine(line) ?? [];
      if (keyword !== 'open' || destination === '' || destination.startsWith('-')) continue;
      runningTunnels += 1;
      void runTunnel(tunnelSocketPath, destination, options).then(() => {
        runningTunnels -= 1;
        if (runningTunnels === 0) close();
      });
    }
  });
  socket.setTimeout(TIMEOUT_MS, close).on('error', close);
  return new Promise((resolve) => socket.on('close', () => resolve()));
}

/**
 * Returns the key under which the daemon remembers failed logins. The key includes the remote shell
 * and the ssh-agent socket, because a login that failed with one shell or ssh-agent may succeed
 * with another. With `retriesFailedNodes`, the key also includes the process ID, and so matches no
 * earlier failure.
 */
function formatLoginKey({ shell, environment, retriesFailedNodes }: TunnelOptions): string {
  const parts = [
    process.getuid!(),
    retriesFailedNodes ? process.pid : undefined,
    environment['SSH_AUTH_SOCK'],
    ...shell,
  ];
  return parts.join().replaceAll(/\s/g, '').slice(0, LOGIN_KEY_CHARACTERS_MAX);
}

/**
 * The shell loop that keeps one tunnel open by restarting ssh. The loop's stdin and stdout are the
 * daemon's socket, and ssh inherits them, so no packet passes through the shell. The line
 * `dsh-again` tells the daemon that ssh has exited. The loop exits when the daemon closes the
 * socket or the remote node rejects the login. While the remote node runs no daemon, the loop
 * retries with exponential backoff.
 */
const tunnelScript = `exec 3>&1; pause=1
while :; do
  errors=$("$@" 2>&1 >&3 3>&-)
  case $?:$errors in
    255:*'Permission denied ('* | 255:*'verification failed'* | 255:*'uthentication fail'*) exit ;;
    0:*) pause=1 ;;
    255:*) pause=5 ;;
    *) pause=$((pause < 150 ? 2 * pause : 300)) ;;
  esac
  left=$pause
  while echo dsh-again || exit; [ $left -gt 0 ]; do left=$((left - 1)); sleep 1; done
done`;

/** Starts a tunnel and resolves when it closes. The tunnel does not keep this process alive. */
async function runTunnel(
  tunnelSocketPath: string,
  destination: string,
  options: TunnelOptions,
): Promise<void> {
  const { shell, environment } = options;
  const login = `${destination},${formatLoginKey(options)}`;
  // `own` selects the daemon of the user's single-user cluster.
  const daemonKind = tunnelSocketPath.startsWith(SYSTEM_SOCKET) ? 'system' : 'own';
  const command = `${dshexecCommand(environment)} --tunnel ${daemonKind}`;
  for (const method of await listLoginMethods(shell, destination, environment)) {
    const argv = remoteArgv(shell, destination, command, method);
    await runRelay(tunnelSocketPath, login, argv, environment);
  }
}

/** Resolves when the relay exits, or has failed to start. */
async function runRelay(
  tunnelSocketPath: string,
  login: string,
  argv: readonly string[],
  environment: NodeJS.ProcessEnv,
): Promise<void> {
  const socket = connect(tunnelSocketPath).on('error', () => {});
  try {
    await once(socket, 'connect');
    socket.write(encodeTunnelLine('login', login));
    const child = await startProcess(['/bin/sh', '-c', tunnelScript, 'dsh-tunnel', ...argv], {
      stdio: [socket, socket, 'ignore'],
      env: environment,
      cwd: '/',
      detached: true,
    });
    socket.destroy();
    child.unref();
    await once(child, 'exit');
  } catch {
    // The daemon requests the tunnel again.
    socket.destroy();
  }
}
