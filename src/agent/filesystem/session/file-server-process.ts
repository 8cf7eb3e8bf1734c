/**
 * Starts and controls `dsh-files serve`, the file server that exports the local files to one remote
 * node. The file server reads numbered control commands and responds to each with one line, as
 * src/core/wire/file-server.ts describes.
 */
import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { closeSync } from 'node:fs';
import { ForwardingError } from '../../../core/wire/forwarding-error.ts';
import type { ControlCommand, eventKinds } from '../../../core/wire/file-server.ts';
import { loadAddon } from '../../sockets/addon.ts';
import { type BoundSocket, openSocketChannel } from '../../sockets/bound-socket.ts';
import { formatDuration } from '../../../core/text/quantity.ts';
import { createLineSplitter } from '../../../os/streams/line-splitter.ts';
import { createLineWriter } from '../../../os/streams/line-writer.ts';
import { succeedsWithin } from '../../timeout.ts';
import { trackLastLine, spawnWithPipes } from '../../transport/ssh.ts';

/** Something that the file server reports about a command. */
export interface FileEvent {
  readonly kind: (typeof eventKinds)[number];
  /** One line for the user, the path of a file, or a line of the journal. */
  readonly message: string;
  /** For the notice about a denied read, the file. */
  readonly unreadablePath?: string | undefined;
}

/** A running file server. */
export interface FileServer {
  /**
   * The PID of the remote process that holds the mount namespace. The file server prints it in its
   * first line of output.
   */
  readonly namespacePid: string;
  /** Whether the node maps only the user's UID and primary GID, as it does without uidmap. */
  readonly hasSingleId: boolean;
  /**
   * Sends a control command. Resolves with an error message, or with an empty string on success.
   * Rejects if the file server has exited.
   */
  send(command: ControlCommand): Promise<string>;
  /** Sends control commands that get no response. */
  post(commands: readonly ControlCommand[]): void;
  /** The functions that receive the events of each running command, by command ID. */
  readonly listeners: Map<number, (event: FileEvent) => void>;
  /** Sets the function that takes ownership of each bound socket. Without one, they are closed. */
  onBoundSocket(listener: (socket: BoundSocket) => void): void;
  stop(): void;
  /** Rejects when the process exits, with the last line of its standard error as the message. */
  readonly exited: Promise<never>;
}

const LINE_BYTES_MAX = 16_384;

/** The descriptors through which all file servers share the hashes of system files. */
let sharedHashes: readonly number[] | undefined;

/**
 * Starts the file server and resolves when the remote node has mounted the remote filesystem.
 *
 * @throws A one-line error if the process fails or the node does not respond within `timeoutMs`.
 */
export async function startFileServer(
  argv: readonly [string, ...string[]],
  timeoutMs: number,
): Promise<FileServer> {
  const socketChannel = openSocketChannel();
  sharedHashes ??= loadAddon()?.createSharedHashes();
  const extra = socketChannel ? [socketChannel.serverEnd, ...(sharedHashes ?? [])] : [];
  const child = await spawnWithPipes(argv, process.env, ...extra).catch((error) => {
    socketChannel?.close();
    throw error;
  });
  child.once('close', () => socketChannel?.close());
  const exited = rejectOnExit(child);
  const pending = new Map<number, (response: string | Promise<never>) => void>();
  const listeners = new Map<number, (event: FileEvent) => void>();
  const splitter = createLineSplitter(LINE_BYTES_MAX);
  const writer = createLineWriter(child.stdin);
  const post: FileServer['post'] = (commands) => {
    for (const command of commands) writer.write(`0 ${command}`);
  };
  let onBoundSocket = ({ descriptor }: BoundSocket): void => closeSync(descriptor);
  let lastCommandId = 0;
  let hasExited = false;
  const awaitResponse = (commandId: number): Promise<string> =>
    hasExited ? exited : new Promise((resolve) => pending.set(commandId, resolve));
  exited.catch(() => {
    hasExited = true;
    for (const resolve of pending.values()) resolve(exited);
  });

  child.stdout.on('data', (chunk: Buffer) => {
    for (const line of splitter.push(chunk)) {
      const [, commandId, text] = /^(\d+) (.*)$/s.exec(line) ?? [];
      pending.get(Number(commandId))?.(text!);
      if (pending.delete(Number(commandId))) continue;
      const [, kind, id, message = ''] = /^([a-z-]+) (\d+) (.*)$/s.exec(text!) ?? [];
      const event = { kind: kind as FileEvent['kind'], message };
      const socket = event.kind === 'bound-socket' && socketChannel?.receive();
      if (socket) onBoundSocket(socket);
      else if (event.kind !== 'bound-socket') listeners.get(Number(id))?.(event);
    }
  });

  // A timeout is needed because mounting may hang on the node. The file server's first
  // line has the ID 0.
  const greeting = awaitResponse(0);
  if (!(await succeedsWithin(greeting, timeoutMs))) {
    child.kill('SIGKILL');
    throw new Error(`no response within ${formatDuration(timeoutMs)}`);
  }
  const [namespacePid = '', mappedIdCount] = (await greeting).split(' ');

  return {
    namespacePid,
    hasSingleId: mappedIdCount === '0',
    send(command) {
      lastCommandId += 1;
      writer.write(`${lastCommandId} ${command}`);
      return awaitResponse(lastCommandId);
    },
    post,
    listeners,
    onBoundSocket: (listener) => void (onBoundSocket = listener),
    stop: () => void child.stdin.destroy(),
    exited,
  };
}

function rejectOnExit(child: ChildProcessWithoutNullStreams): Promise<never> {
  const getLastErrorLine = trackLastLine(child.stderr);
  return new Promise((_, reject) => {
    child.on('error', reject);
    child.on('close', () => {
      const line = getLastErrorLine().replace(/^dsh-files: /, '') || 'the connection was lost';
      reject(new ForwardingError(line));
    });
  });
}
