/**
 * Takes over the Unix sockets that a file server has bound. Node.js can inherit a descriptor, but
 * receives one only from another Node.js process. So `dsh-files receive-socket` receives the
 * socket and executes Node.js, which hands it over with `process.send`.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { Server, type Socket } from 'node:net';
import { type ControlCommand, SOCKET_CHANNEL_DESCRIPTOR } from '../../core/wire/file-server.ts';
import { findNativeProgram } from '../../system/native-programs.ts';

/** A Unix socket that the file server holds for a remote command. It does not listen yet. */
export interface BoundSocket {
  /** 0 for a process that has outlived its command. */
  readonly commandId: number;
  /** The socket file's `DEVICE:INODE`. */
  readonly fileId: string;
  /**
   * Listens on the socket. `onServer` gets the server, and with it the socket, before any connection
   * is accepted. Rejects if the handover fails, or is aborted before it begins.
   */
  listen(onServer: (server: Server) => void, signal: AbortSignal): Promise<void>;
  /** Closes the socket, unless it listens. */
  close(): void;
}

const HANDOVER_TIMEOUT_MS = 60_000;
const HANDOVER_SCRIPT = `const server = require('node:net').createServer();
server.listen({ fd: ${SOCKET_CHANNEL_DESCRIPTOR} }, () => process.send('socket', server, () => process.exit()));`;

/**
 * Returns a function that turns one file server's `bound-socket` events into sockets.
 *
 * @param channel The other end of the file server's SOCKET_CHANNEL_DESCRIPTOR.
 * @param post Sends control commands to the file server.
 */
export function createBoundSocketFactory(
  channel: Socket,
  post: (commands: readonly ControlCommand[]) => void,
): (commandId: number, event: string) => BoundSocket {
  /** Handovers run one at a time, because they share the channel. That also bounds the processes. */
  let lastHandover: Promise<void> = Promise.resolve();

  async function handOver(
    serial: string,
    onServer: (server: Server) => void,
    signal: AbortSignal,
  ): Promise<void> {
    signal.throwIfAborted();
    const args = ['receive-socket', serial, process.execPath, '-e', HANDOVER_SCRIPT];
    // Sharing the channel pauses it, so this process does not consume the message.
    const child = spawn(findNativeProgram('dsh-files'), args, {
      stdio: ['ignore', 'ignore', 'ignore', channel, 'ipc'],
      timeout: HANDOVER_TIMEOUT_MS,
    });
    let isReceived = false;
    child.once('message', (_, server) => {
      // The server is missing if the agent is out of descriptors.
      if (!(server instanceof Server)) return;
      isReceived = true;
      onServer(server);
    });
    await once(child, 'spawn');
    post([`pass-socket ${serial}`]);
    await once(child, 'close');
    if (!isReceived) throw new Error('the socket was not handed over');
  }

  return (commandId, event) => {
    const [serial = '', fileId = ''] = event.split(' ');
    const close = (): void => post([`close-socket ${serial}`]);
    return {
      commandId,
      fileId,
      listen(onServer, signal) {
        const handover = lastHandover.then(() => handOver(serial, onServer, signal));
        lastHandover = handover.catch(close);
        return handover;
      },
      close,
    };
  };
}
