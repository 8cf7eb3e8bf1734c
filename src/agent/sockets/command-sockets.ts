/** One command's use of socket forwarding: its policy, and what its user is told. */
import { cleanText } from '../../core/text/clean-text.ts';
import { quoteIfNeeded } from '../../core/text/shell-command.ts';
import { type LaunchParameters, readCommandText } from '../../core/wire/command.ts';
import type { Notifier } from '../notifier.ts';
import type { JobRequest } from '../request.ts';
import { normalizePath } from '../../os/mounts/mount-table.ts';
import { listLoopbackAliases } from './loopback-aliases.ts';
import type { SocketPolicy } from './policy.ts';
import { createPortClassifier, getJobId, type PortOwner } from './port-owners.ts';
import type { SocketCommand } from './request-context.ts';
import type { SocketForwarding } from './socket-forwarding.ts';
import { MESSAGE_CHARACTERS_MAX } from './socket-stream.ts';

/**
 * The most notices for one command, because one that retries or scans must not flood its own
 * output.
 */
const NOTICES_MAX = 20;

/** Describes a command to socket forwarding. Each notice is shown once. */
export function createSocketCommand(
  request: JobRequest,
  notifier: Notifier,
  home: string,
  listCommands: () => readonly PortOwner[],
): SocketCommand {
  let policy: SocketPolicy | undefined;
  const shown = new Set<string>();

  function notify(message: string): void {
    if (shown.has(message) || shown.size >= NOTICES_MAX) return;
    shown.add(message);
    notifier.notifyOncePerBuild(cleanText(message, MESSAGE_CHARACTERS_MAX));
  }

  return {
    // Most commands never connect, and should not pay for a policy.
    getPolicy() {
      policy ??= createPolicy(request, home);
      return policy;
    },
    option: request.localhost,
    aliases: request.localhost.mode === 'node' ? [] : listLoopbackAliases(),
    clientSocket: request.clientSocket,
    notify,
    async onRefusal(target) {
      const option = `--localhost=${quoteIfNeeded(String(target))}`;
      notify(`${describeRefusal(target)}; to permit it, pass ${option} or add it to DSH_LOCALHOST`);
    },
    ...(getJobId(request) && {
      classifyPort: createPortClassifier(request, listCommands, notify),
      // The recipes of a build must reach each other's servers, as they do under make.
      hasPrivatePorts: !request.isRecipe,
    }),
  };
}

/** A command that is registered with its session's socket forwarding. */
export interface CommandSockets {
  /** Waits until the node is ready, and returns what the runner must know. */
  getLaunchParameters(): Promise<LaunchParameters>;
  /**
   * Returns a promise that resolves when the command's connections have closed, if it has any
   * (`SocketForwarding.watchConnections`).
   */
  watch(): Promise<unknown> | undefined;
  /** Returns whether `close` is waiting for connections. */
  isDraining(): boolean;
  /** Resets the command's connections (`SocketForwarding.resetConnections`). */
  reset(): void;
  /**
   * Ends the command's access and closes its listeners (`SocketForwarding.removeCommand`).
   * Idempotent.
   */
  close(): Promise<void>;
}

/**
 * Registers a command. Does nothing without `forwarding`.
 *
 * @param getRefusal Returns what to abort in order to rerun the command locally, if that is possible.
 */
export function joinSockets(
  forwarding: SocketForwarding | undefined,
  commandId: number,
  command: SocketCommand,
  getRefusal: () => AbortController | undefined,
): CommandSockets {
  const refusedCalls: (() => void)[] = [];
  forwarding?.addCommand(commandId, {
    ...command,
    async onRefusal(target) {
      const refusal = getRefusal();
      if (!refusal) return command.onRefusal(target);
      refusal.abort(describeRefusal(target));
      // What the recipe does about the error could rule out a rollback.
      await new Promise<void>((resolve) => refusedCalls.push(resolve));
    },
  });

  let closing: Promise<void> | undefined;
  let isClosed = false;
  const watch = () => forwarding?.watchConnections(commandId);
  return {
    async getLaunchParameters() {
      const obstacle = await forwarding?.obstacle;
      return forwarding && obstacle === undefined ? toLaunchParameters(command) : {};
    },
    watch,
    isDraining: () => closing !== undefined && !isClosed && watch() !== undefined,
    reset: () => forwarding?.resetConnections(commandId),
    async close() {
      for (const resume of refusedCalls) resume();
      closing ??= forwarding?.removeCommand(commandId).finally(() => {
        isClosed = true;
      });
      await closing;
    },
  };
}

/**
 * Returns what the runner must know about a command's socket forwarding. SSH_AUTH_SOCK is normally
 * the node's, unless the user has named the local one.
 */
function toLaunchParameters(command: SocketCommand): LaunchParameters {
  if (command.option.paths.length === 0) return { forwardsSockets: true };
  const { paths, sshAgentPath = '' } = command.getPolicy();
  const overrides = paths.includes(sshAgentPath) ? [`SSH_AUTH_SOCK=${sshAgentPath}`] : [];
  return { forwardsSockets: true, environmentOverrides: overrides };
}

function describeRefusal(target: number | string): string {
  const name = typeof target === 'number' ? `port ${target} on localhost` : target;
  return cleanText(`remote commands may not connect to ${name}`, MESSAGE_CHARACTERS_MAX);
}

function createPolicy(
  { localhost, directory, command, environment }: JobRequest,
  home: string,
): SocketPolicy {
  const logicalPath = readCommandText(command).directory;
  const sshAgentPath = environment['SSH_AUTH_SOCK'];
  return {
    ...localhost,
    isRoot: process.getuid!() === 0,
    home,
    directories: [directory, logicalPath || directory],
    sshAgentPath: sshAgentPath ? normalizePath(sshAgentPath) : undefined,
  };
}
