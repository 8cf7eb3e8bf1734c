/** Receives the Unix sockets that a file server has bound. */
import { closeSync } from 'node:fs';
import { tryLoadAddon } from './addon.ts';

/** A Unix socket that was bound for a remote command. It does not listen yet. */
export interface BoundSocket {
  /** The ID of the command, or 0 for a process that has outlived its command. */
  readonly commandId: number;
  /** The socket file's `DEVICE:INODE`. */
  readonly fileId: string;
  /** The socket's descriptor, which the receiver must close or listen on. */
  readonly descriptor: number;
}

/** The socket pair on which one file server sends its bound sockets. */
export interface SocketChannel {
  /** The descriptor that the file server inherits. */
  readonly serverEnd: number;
  /** Returns the next socket without blocking. There is none if the agent is out of descriptors. */
  receive(): BoundSocket | undefined;
  close(): void;
}

const MESSAGE_BYTES_MAX = 64;

/**
 * Opens a channel, or returns undefined. Files are forwarded even without one, and a command that
 * listens on a Unix socket then gets a notice.
 */
export function openSocketChannel(): SocketChannel | undefined {
  const addon = tryLoadAddon();
  const ends = addon?.createSocketPair();
  if (!addon || !ends) return undefined;

  const [agentEnd, serverEnd] = ends;
  return {
    serverEnd,
    receive() {
      const message = Buffer.alloc(MESSAGE_BYTES_MAX);
      const [descriptor, length] = addon.receiveDescriptor(agentEnd, message) ?? [];
      if (descriptor === undefined) return undefined;
      const [commandId, fileId = ''] = message.toString('latin1', 0, length).split(' ');
      return { commandId: Number(commandId), fileId, descriptor };
    },
    close: () => ends.forEach(closeSync),
  };
}
