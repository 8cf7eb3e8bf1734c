/**
 * Connects the daemon by ssh with those that it does not reach by UDP (`core/wire/tunnel.ts`). The daemon cannot do that
 * itself, since it may log in nowhere.
 */
import { spawn } from 'node:child_process';
import { connect } from 'node:net';
import { dshexecCommand } from '../core/text/shell-command.ts';
import {
  decodeTunnelLine,
  encodeTunnelLine,
  TUNNEL_LINE_BYTES_MAX,
  TUNNEL_SUFFIX,
} from '../core/wire/tunnel.ts';
import { SYSTEM_SOCKET } from './control-client.ts';
import { createLineSplitter } from './line-splitter.ts';
import { remoteWords } from './remote-shell.ts';

interface Caller {
  /** The remote shell with its own options. */
  readonly shell: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
  /** Also try the nodes where this user has just failed. */
  readonly isInsistent?: boolean;
}

/** The daemon ends the wait sooner, unless it hangs. */
const WAIT_MS_MAX = 5000;

/**
 * Resolves when the tunnels work or are no longer worth waiting for; never rejects. They outlive this process.
 * @param socketPath at which a trusted daemon has answered.
 */
export function openTunnels(socketPath: string, caller: Caller): Promise<void> {
  const path = `${socketPath}${TUNNEL_SUFFIX}`;
  const socket = connect(path);
  const splitter = createLineSplitter(TUNNEL_LINE_BYTES_MAX);
  const close = (): void => void socket.destroy();
  let running = 0;
  socket.write(encodeTunnelLine('ask', nameCaller(caller)));
  socket.on('data', (piece) => {
    for (const line of splitter.push(piece)) {
      const [word, destination = ''] = decodeTunnelLine(line) ?? [];
      if (word !== 'open' || !/^[^-]/.test(destination)) continue;
      running += 1;
      void runTunnel(path, destination, caller).then(() => {
        running -= 1;
        if (running === 0) close();
      });
    }
  });
  socket.setTimeout(WAIT_MS_MAX, close).on('error', close);
  return new Promise((resolve) => socket.on('close', () => resolve()));
}

/** With another shell or other keys, the same user may get further. */
function nameCaller({ shell, environment, isInsistent }: Caller): string {
  const parts = [
    process.getuid!(),
    isInsistent && process.pid,
    environment['SSH_AUTH_SOCK'],
    ...shell,
  ];
  return parts.join().replaceAll(/\s/g, '').slice(0, 256);
}

/**
 * Input and output are the daemon's socket, so no packet passes through the shell. The loop ends when the daemon closes the
 * socket, or when the node refuses the login. If no daemon runs there, the logins become rare.
 */
const script = `exec 3>&1; pause=1
while :; do
  said=$("$@" 2>&1 >&3 3>&-)
  case $?:$said in
    255:*denied* | 255:*verification* | 255:*uthentication*) exit ;;
    0:*) pause=1 ;;
    255:*) pause=5 ;;
    *) pause=$((pause < 150 ? 2 * pause : 300)) ;;
  esac
  left=$pause
  while echo dsh-again || exit; [ $left -gt 0 ]; do left=$((left - 1)); sleep 1; done
done`;

/** Resolves when the tunnel has ended, but does not keep this process alive. */
function runTunnel(
  path: string,
  destination: string,
  { shell, environment }: Caller,
): Promise<void> {
  const kind = path.startsWith(SYSTEM_SOCKET) ? 'system' : 'own';
  const words = remoteWords(
    shell,
    destination,
    `${dshexecCommand(environment['DSH_EXEC'])} --tunnel ${kind}`,
  );
  return new Promise((resolve) => {
    const end = (): void => resolve();
    const socket = connect(path, () => {
      const child = spawn('/bin/sh', ['-c', script, 'dsh-tunnel', ...words], {
        stdio: [socket, socket, 'ignore'],
        env: environment,
        cwd: '/',
        detached: true,
      });
      child.on('error', end).on('exit', end).unref();
      socket.destroy();
    });
    socket.on('error', end);
  });
}
