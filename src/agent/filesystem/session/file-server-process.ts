/**
 * Starts and controls `dsh-files serve`, the file server that exports the local files to one remote
 * node. The file server reads numbered control commands and responds to each with one line, as
 * src/core/wire/file-server.ts describes.
 */
import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { closeSync } from 'node:fs';
import type { Readable, Writable } from 'node:stream';
import { ForwardingError } from '../../../core/wire/forwarding-error.ts';
import type { ControlCommand, eventKinds } from '../../../core/wire/file-server.ts';
import { trackLastLine } from '../../../os/processes/child-exit.ts';
import { tryLoadAddon } from '../../sockets/addon.ts';
import {
  type BoundSocket,
  openSocketChannel,
  type SocketChannel,
} from '../../sockets/bound-socket.ts';
import { formatDuration } from '../../../core/text/quantity.ts';
import { createLineSplitter } from '../../../os/streams/line-splitter.ts';
import { createLineWriter } from '../../../os/streams/line-writer.ts';
import { succeedsWithin } from '../../timeout.ts';
import { spawnWithPipes } from '../../transport/ssh.ts';
import { acquireSharedDescriptors } from './shared-descriptors.ts';

/** Something that the file server reports about a command. */
export interface FileEvent {
  readonly kind: (typeof eventKinds)[number];
  /** One line for the user, the path of a file, a line of the journal, or the numbers of `traffic`. */
  readonly message: string;
  /** The path of the file, if this is the notice about a denied read. */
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
  const shared = socketChannel && acquireSharedDescriptors(tryLoadAddon()!);
  const extra = shared ? [socketChannel.serverEnd, ...shared.descriptors] : [];
  const child = await spawnWithPipes(argv, process.env, ...extra).catch((error) => {
    socketChannel?.close();
    shared?.release(false);
    throw error;
  });
  child.once('exit', (status) => shared?.release(status !== 0));
  child.once('close', () => socketChannel?.close());

  const exited = rejectOnExit(child);
  const { dispatch, listeners, onBoundSocket } = createEventDispatcher(socketChannel);
  const awaitResponse = readResponses(child.stdout, exited, dispatch);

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
    ...createCommandSender(child.stdin, awaitResponse),
    listeners,
    onBoundSocket,
    stop: () => child.stdin.destroy(),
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

interface EventDispatcher extends Pick<FileServer, 'listeners' | 'onBoundSocket'> {
  /** Passes an event, `KIND COMMAND_ID MESSAGE`, to its listener. */
  dispatch(text: string): void;
}

function createEventDispatcher(socketChannel: SocketChannel | undefined): EventDispatcher {
  const listeners: FileServer['listeners'] = new Map();
  let takeSocket = ({ descriptor }: BoundSocket): void => closeSync(descriptor);
  return {
    listeners,
    onBoundSocket(listener) {
      takeSocket = listener;
    },
    dispatch(text) {
      const [, kind, commandId, message = ''] = /^([a-z-]+) (\d+) (.*)$/s.exec(text) ?? [];
      const event = { kind: kind as FileEvent['kind'], message };
      if (event.kind === 'bound-socket') {
        const socket = socketChannel?.receive();
        if (socket) takeSocket(socket);
      } else {
        listeners.get(Number(commandId))?.(event);
      }
    },
  };
}

/** Resolves with the response to the control command `id`. Rejects if the file server has exited. */
type AwaitResponse = (id: number) => Promise<string>;

/** Reads the file server's `ID TEXT` lines. A line whose ID nobody awaits is an event. */
function readResponses(
  stdout: Readable,
  exited: Promise<never>,
  onEvent: (text: string) => void,
): AwaitResponse {
  const pending = new Map<number, (response: string | Promise<never>) => void>();
  let hasExited = false;
  exited.catch(() => {
    hasExited = true;
    for (const resolve of pending.values()) resolve(exited);
  });

  const splitter = createLineSplitter(LINE_BYTES_MAX);
  stdout.on('data', (chunk: Buffer) => {
    for (const line of splitter.push(chunk)) {
      const [, id, text = ''] = /^(\d+) (.*)$/s.exec(line) ?? [];
      const resolve = pending.get(Number(id));
      pending.delete(Number(id));
      if (resolve) resolve(text);
      else onEvent(text);
    }
  });

  return (id) => {
    if (hasExited) return exited;
    return new Promise((resolve) => pending.set(id, resolve));
  };
}

function createCommandSender(
  stdin: Writable,
  awaitResponse: AwaitResponse,
): Pick<FileServer, 'send' | 'post'> {
  const writer = createLineWriter(stdin);
  let lastId = 0;
  return {
    send(command) {
      lastId += 1;
      writer.write(`${lastId} ${command}`);
      return awaitResponse(lastId);
    },
    post(commands) {
      for (const command of commands) writer.write(`0 ${command}`);
    },
  };
}
