/** One attempt to run a command on a node, which sees the caller's files there. */
import { existsSync, realpathSync } from 'node:fs';
import { machine } from 'node:os';
import { dirname, join } from 'node:path';
import { formatGpuLock, gpuVariables } from '../core/gpus.ts';
import { quoteForShell } from '../core/text/shell-command.ts';
import { encodePlaced } from '../core/wire/launch-parameters.ts';
import type { EndFrame, Frame } from '../core/wire/frame.ts';
import { readUser } from '../system/user.ts';
import type { Channel, Channels } from './transport/channel.ts';
import { explainClock } from './filesystem/clock-skew.ts';
import { describeEnd } from './placement/daemon-connection.ts';
import type { NodePlace } from './placement/request-node.ts';
import type { Refusals } from './placement/unusable-nodes.ts';
import type { CommandFiles, Relay } from './relay.ts';
import type { JobRequest } from './request.ts';
import {
  isInMemory,
  isShared,
  type SharedDirectories,
  type Sharing,
} from './filesystem/shared-filesystems.ts';
import type { SshTarget } from './transport/ssh.ts';
import type { TravellingFiles } from './filesystem/file-forwarding.ts';
import { needsView } from './filesystem/mount-plan.ts';

/** A command that a client waits for. */
export interface Call {
  readonly request: JobRequest;
  readonly relay: Relay;
  reply(frame: Frame): void;
  /** Shows a message, if there is one, once in a session for each topic. */
  notifyOnce(topic: string, message: string | undefined): void;
  /** Tells a detached job that it runs or waits, so that its caller can go on. */
  accept?: (() => void) | undefined;
  /** The node that the command was last sent to. */
  node: string;
  isGone: boolean;
}

export interface NodeServices {
  readonly channels: Channels;
  readonly shared: SharedDirectories;
  readonly travelling: TravellingFiles;
  readonly refusals: Refusals;
  /** The agent's environment for a new ssh; the request's variables override it. */
  readonly environment: NodeJS.ProcessEnv;
}

/** `ended`: the client knows how. Otherwise nothing has run, unless the connection was `cut`. */
type AttemptEnd = { readonly kind: 'ended' } | FailedAttempt;

export interface FailedAttempt {
  /**
   * `lacking`: the node cannot show the caller's files. `taken`: another job has one of the GPUs, which the
   * node's daemon did not know.
   */
  readonly kind: 'unreachable' | 'lacking' | 'taken' | 'cut';
  readonly reason: string;
}

/** Ignores the destination, and runs the line here. */
const localShell = ['sh', '-c', 'exec sh -c "$1"'];

/** The one that is installed with this agent. PATH may lack it, as in a cron job that names dsh by its path. */
function ownDshexec(): string {
  return quoteForShell(join(dirname(process.argv[1]!), '..', 'bin', 'dshexec'));
}

export async function tryNode(
  call: Call,
  place: NodePlace,
  services: NodeServices,
): Promise<AttemptEnd> {
  const { request } = call;
  const target = {
    destination: place.destination,
    remoteShell: place.isHere ? localShell : request.remoteShell,
    environment: {
      ...(place.isHere && { DSH_EXEC: ownDshexec() }),
      ...services.environment,
      ...request.variables,
    },
  };
  const channel = await services.channels.open(target).catch(asValue);
  if (channel instanceof Error) return unreachable(channel);
  if (place.isHere) return relayTo(call, place, channel, { placing: {} });
  let refused: Sharing | undefined;
  for (;;) {
    const sharing = await services.shared.compare(channel, refused).catch(asValue);
    if (sharing instanceof Error) return unreachable(sharing);
    const files = await findFiles(call, place, { channel, target, sharing }, services).catch(
      asValue,
    );
    if (files instanceof Error) return { kind: 'lacking', reason: files.message };
    const end = await relayTo(call, place, channel, files).finally(() => files.leave?.());
    // Something may have been mounted there since the comparison, so the agent looks again, once.
    if (end.kind !== 'lacking' || refused) return end;
    refused = sharing;
  }
}

interface Node {
  readonly channel: Channel;
  readonly target: SshTarget;
  readonly sharing: Sharing;
}

const home = findHome();

/** Not $HOME: that of the first call would decide for all, and secrets are below this one. */
function findHome(): string {
  const path = readUser().home;
  return existsSync(path) ? realpathSync(path) : path;
}

/** Rejects with the reason if the node cannot show the caller's files. */
async function findFiles(
  { request }: Call,
  { node }: NodePlace,
  { channel, target, sharing }: Node,
  { travelling, refusals }: NodeServices,
): Promise<CommandFiles> {
  const { directory, nodeDirectories, isIndependent, only } = request;
  const isOtherKind = sharing.machine !== machine();
  if (isOtherKind && only.length === 0) {
    const reason = `its processor is of another kind, ${sharing.machine}; use -H ${node} to run the command there`;
    refusals.add(node, reason);
    throw new Error(reason);
  }
  const isEqual = [...sharing.named, ...nodeDirectories].includes('/');
  // A job that the node keeps must not need this machine, so it uses the node's system and home directory. And no program of this
  // machine runs on another kind.
  const usesNodeSystem = request.usesNodeSystem || isEqual || isIndependent || isOtherKind;
  const wishes = {
    directory,
    home: isIndependent ? directory : home,
    nodeDirectories,
    usesNodeSystem,
  };
  if (!needsView(sharing, wishes)) {
    refusals.remove(node);
    return { placing: { proof: sharing.proof } };
  }
  if (isIndependent) {
    throw new Error(
      'it does not share your directory, so it cannot keep the job; use --detach without a node',
    );
  }
  // It would end the order for `dsh-files serve`, and the rest would be another one.
  if (directory.includes('\n')) throw new Error('your directory has a line break in its name');
  if (isInMemory(directory) && !isShared(sharing, directory)) {
    throw new Error(`each machine has a ${directory} of its own; change to another directory`);
  }
  try {
    const files = await travelling.show(sharing, wishes, channel, target);
    refusals.remove(node);
    return files;
  } catch (error) {
    const isEnough = needsView(sharing, { ...wishes, usesNodeSystem: true });
    const hint = isEnough ? '' : '; it shares your directories, so --node-system works there';
    const reason = `${(error as Error).message}${hint}`;
    refusals.add(node, reason);
    throw new Error(reason, { cause: error });
  }
}

function asValue(error: Error): Error {
  return error;
}

function unreachable({ message }: Error): FailedAttempt {
  return { kind: 'unreachable', reason: message };
}

/** Sends the command, and relays it to its end. */
async function relayTo(
  call: Call,
  { node, gpus, nice, isHere, reservation }: NodePlace,
  channel: Channel,
  files: CommandFiles,
): Promise<AttemptEnd> {
  const { request, relay } = call;
  if (call.node !== node) {
    call.node = node;
    call.reply({ type: 'placed', node });
    // Frames are written at the end of each turn, so PLACED leaves before START. If a client never
    // got PLACED, nothing was started for it, even if this agent is killed now.
    await new Promise(process.nextTick);
  }
  if (call.isGone) return { kind: 'ended' };
  const command = encodePlaced(request.command, {
    ...files.placing,
    ...(gpus && { gpus: gpus.map(formatGpuLock), ownVariables: gpuVariables(gpus) }),
    guestNice: isHere ? 0 : nice,
  });
  const sentMs = Date.now();

  function pass(frame: EndFrame): void {
    const hasReason = frame.type === 'failed' || frame.type === 'lost';
    call.reply(hasReason ? { ...frame, message: `${node}: ${frame.message}` } : frame);
    reservation.ended(describeEnd(frame));
  }

  const end = await relay.run(channel, command, files, {
    onStarted(pid) {
      call.accept?.();
      reservation.started(pid);
    },
    onClock(timeMs) {
      if (files.stampsHere) return;
      call.notifyOnce('clock', explainClock(request.command, node, timeMs, sentMs));
    },
    onStamp(stampMs) {
      call.notifyOnce('clock', explainClock(request.command, undefined, stampMs, sentMs));
    },
    onEnd(frame) {
      // At once, so that it reaches the client together with the last output.
      if (!files.finish && frame.type !== 'failed') pass(frame);
    },
  });
  if (end.kind === 'cut') return end;
  if (end.kind === 'not-sent') return unreachable(new Error('the connection was lost'));
  const { frame } = end;
  if (frame.type === 'failed' && frame.reason === 'no-directory') {
    return { kind: 'lacking', reason: frame.message };
  }
  if (frame.type === 'failed' && frame.reason === 'no-node') {
    return { kind: 'taken', reason: frame.message };
  }
  if (files.finish) pass(await denySuccess(frame, call, files.finish));
  else if (frame.type === 'failed') pass(frame);
  return { kind: 'ended' };
}

/** A command whose output could not be kept here must not seem to have succeeded. */
async function denySuccess(
  frame: EndFrame,
  { relay, reply }: Call,
  finish: () => Promise<string>,
): Promise<EndFrame> {
  try {
    const loss = await finish();
    if (loss === '') return frame;
    reply({ type: 'notice', message: loss });
    return frame.type === 'exited' && frame.status === 0 ? { ...frame, status: 1 } : frame;
  } catch (error) {
    const message = `your files were lost: ${(error as Error).message}`;
    return { type: 'lost', pid: relay.pid, message };
  }
}
