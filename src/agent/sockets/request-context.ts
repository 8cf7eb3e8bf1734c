/** What the handlers of CONNECT and LISTEN share. They report a failure by throwing a system error. */
import type { Socket } from 'node:net';
import { constants } from 'node:os';
import type { LocalhostOption } from '../localhost-option.ts';
import type { LoopbackAlias } from './loopback-aliases.ts';
import type { SocketPolicy } from './policy.ts';
import type { PortUse } from './port-owners.ts';

/** The command on whose behalf the node makes a request. */
export interface SocketCommand {
  readonly option: LocalhostOption;
  readonly aliases: readonly LoopbackAlias[];
  readonly clientSocket?: Socket | undefined;
  getPolicy(): SocketPolicy;
  /** Shows a line to the user. */
  notify(message: string): void;
  /**
   * Reports that the policy has refused a port or a path at which a server listens. The command gets
   * its error when this resolves.
   */
  onRefusal(target: number | string): Promise<void>;
  /**
   * Classifies a local port for the command's job. Present if the command is part of a detached or
   * batch job.
   */
  readonly classifyPort?: (port: number) => Promise<PortUse>;
  /** Whether only the ports that `option` names appear on the local node. */
  readonly hasPrivatePorts?: boolean;
  /** Records that a connection is being forwarded, before any data flows. */
  onConnection?(): void;
}

/** The context of one request. */
export interface RequestContext extends SocketCommand {
  readonly policy: SocketPolicy;
  /**
   * A signal that is aborted when the node withdraws the request, or the command ends. This closes
   * a listener.
   */
  readonly signal: AbortSignal;
  /** Forwards a connection that a listener has accepted. */
  accept(socket: Socket): void;
}

/** The options of every forwarded socket. The command's own socket has already batched its writes. */
export const socketOptions = { allowHalfOpen: true, noDelay: true } as const;

/** Creates an error like those of Node.js's system calls. */
export function createSystemError(
  code: keyof typeof constants.errno,
  options?: ErrorOptions,
): Error {
  return Object.assign(new Error(code, options), { code });
}

/** Returns the name of a system error, such as `ENOENT`. Any other error counts as `EIO`. */
export function getErrorCode(error: unknown): keyof typeof constants.errno {
  const { code = '' } = error as NodeJS.ErrnoException;
  return Object.hasOwn(constants.errno, code) ? (code as keyof typeof constants.errno) : 'EIO';
}
