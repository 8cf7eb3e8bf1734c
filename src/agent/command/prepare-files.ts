/** Decides how a command reaches the caller's files on its node, and sets that up. */
import { existsSync, realpathSync } from 'node:fs';
import { machine } from 'node:os';
import { isInRunOrDevShm } from '../../core/locality/paths.ts';
import {
  DEGRADED_FIX,
  describeDegradedNode,
  ForwardingError,
  SYNC_FIX,
} from '../../core/wire/forwarding-error.ts';
import { readUser } from '../../os/user.ts';
import type { Invocation } from './invocation.ts';
import type { CommandFiles } from '../filesystem/session/command-files.ts';
import type { ForwardingOptions } from '../filesystem/session/session.ts';
import { isDegradedAccepted, isHostNamed } from '../placement/unusable-nodes.ts';
import { predictInputs } from '../recipes/compilation.ts';
import type { JobRequest } from '../request.ts';
import { createSocketCommand } from '../sockets/command-sockets.ts';
import { isForwardingRequested } from '../localhost-option.ts';
import type { Channel } from '../transport/channel.ts';
import { readCommandContext } from '../../export-policy/command-grants.ts';
import { needsIdMap } from '../filesystem/mounts/directory-group.ts';
import { getWatchablePid } from '../filesystem/session/fence.ts';
import { planInputFile } from '../filesystem/input-file.ts';
import {
  findUnobservedDirectory,
  isCallerPath,
  type MountOptions,
  needsForwarding,
} from '../filesystem/mounts/mount-plan.ts';
import { addStorage } from '../filesystem/mounts/node-directories.ts';
import { type FilesystemSharing, isShared } from '../filesystem/mounts/shared-filesystems.ts';

/** The directory whose files the export policy protects. */
export const home = findHome();

/** The node on which a command's files are prepared. */
interface TargetNode {
  readonly node: string;
  readonly channel: Channel;
  readonly sharing: FilesystemSharing;
}

/** The error for a working directory whose path rules out file forwarding. */
export class UnforwardableError extends Error {}

/**
 * Makes the caller's files available on the node. This uses file forwarding, unless the files are
 * all on shared filesystems. Rejects with the reason if the files cannot be made available.
 */
export async function prepareFiles(
  invocation: Invocation,
  target: TargetNode,
): Promise<CommandFiles> {
  const { request, notifier, services } = invocation;
  const { node, channel, sharing } = target;
  checkArchitecture(invocation, target);

  const mountOptions = await addStorage(chooseMountOptions(request, sharing), {
    request,
    channel,
    sharing,
    notify: (message) => notifier.notifyOncePerBuild(`${node}: ${message}`),
  });
  const input = planInputFile(request, (path) => isCallerPath(sharing, mountOptions, path));
  const isRerunnable = request.isRecipe && request.retries > 0;
  const unobservedDirectory = isRerunnable
    ? findUnobservedDirectory(sharing, mountOptions)
    : undefined;

  if (!needsForwarding(sharing, mountOptions)) {
    services.unusableNodes.recordSuccess(node);
    notifyOfLocalhost(invocation, target);
    return {
      launchParameters: { ...input, mountGeneration: sharing.mountGeneration },
      unobservedDirectory,
    };
  }

  checkForwardable(request, sharing);
  const hasJournal = isRerunnable && unobservedDirectory === undefined;
  const files = await startForwarding(invocation, target, mountOptions, hasJournal);
  services.unusableNodes.recordSuccess(node, files.hasSingleId);
  await checkGroup(request, node, files);
  checkDegraded(invocation, node, files, mountOptions);
  return {
    ...files,
    launchParameters: { ...input, ...files.launchParameters, redirected: request.redirected },
    unobservedDirectory,
  };
}

/** Throws the reason if the node has another architecture, unless the user has named the node. */
function checkArchitecture({ request, services }: Invocation, { node, sharing }: TargetNode): void {
  if (sharing.architecture === machine() || request.only.length > 0) return;
  const reason = `the node has a different architecture, ${sharing.architecture}; use -H ${node} to run the command on it anyway`;
  services.unusableNodes.recordFailure(node, reason);
  throw new Error(reason);
}

function notifyOfLocalhost(invocation: Invocation, { node, sharing }: TargetNode): void {
  if (isSameMachine(sharing) || invocation.request.localhost.mode === 'node') return;
  notifyOfNode(
    invocation,
    node,
    "localhost is the node's own, because it needs no file forwarding (--localhost=caller overrides that); to accept that, set DSH_LOCALHOST=node",
  );
}

/** Throws the reason if the command's working directory cannot be forwarded. */
function checkForwardable({ directory }: JobRequest, sharing: FilesystemSharing): void {
  // The file server reads one control command per line, so a newline in the path would inject a
  // second command.
  if (directory.includes('\n')) {
    throw new UnforwardableError('the path of your working directory contains a newline');
  }
  if (isInRunOrDevShm(directory) && !isShared(sharing, directory)) {
    throw new UnforwardableError(
      `${directory} is node-local and cannot be forwarded; change to another directory`,
    );
  }
}

/** Forwards the files. Rejects with an explanation whose `cause` is the original error. */
async function startForwarding(
  { request, notifier, services }: Invocation,
  { node, channel, sharing }: TargetNode,
  mountOptions: MountOptions,
  hasJournal: boolean,
): Promise<CommandFiles> {
  const options: ForwardingOptions = {
    ...mountOptions,
    allowedPaths: request.allowedPaths,
    cacheSizeBytes: request.cacheSizeBytes,
    context: readCommandContext(request.command, request.directory),
    likelyPaths:
      request.dependencyListing && (await predictInputs(request, request.dependencyListing)),
    outputFiles: request.outputFiles,
    clientPid: getWatchablePid(request),
    isRecipe: request.isRecipe,
    socketCommand: createSocketCommand(request, notifier, home, services.listCommands),
    hasJournal,
  };

  try {
    return await services.forwardFiles(sharing, options, channel);
  } catch (error) {
    const reason = explainFailure(error as Error, sharing, mountOptions);
    if (channel.isConnected() && shouldRecordFailure(request)) {
      services.unusableNodes.recordFailure(node, reason);
    }
    throw new Error(reason, { cause: error });
  }
}

/**
 * Returns whether later commands should avoid a node on which this one cannot mount. That is so only
 * if placement has chosen the node, for the command or for a build's warm-up, which has no client. A
 * host of `-H` may not even be in the cluster.
 */
function shouldRecordFailure(request: JobRequest): boolean {
  return request.isWarmUp ? request.clientPid === 0 : !isHostNamed(request);
}

/** Releases the files and throws the reason if the node would hide the working directory's group. */
async function checkGroup(request: JobRequest, node: string, files: CommandFiles): Promise<void> {
  if (!files.hasSingleId || !(await needsIdMap(request))) return;
  files.release?.();
  throw new Error(
    `the node cannot map the group of ${request.directory}; set up uidmap there (see NODE REQUIREMENTS in man dsh), or use -H ${node} to run the command on it anyway`,
  );
}

/** Releases the files and throws the reason if the node is degraded, unless the user accepts that. */
function checkDegraded(
  invocation: Invocation,
  node: string,
  files: CommandFiles,
  { usesNodeSystem }: MountOptions,
): void {
  if (files.obstacle === undefined || invocation.request.localhost.mode === 'node') return;
  const problem = describeDegradedNode(files.obstacle);
  if (usesNodeSystem || isDegradedAccepted(invocation.request)) {
    notifyOfNode(invocation, node, problem);
    return;
  }

  const reason = `${problem}; ${DEGRADED_FIX}`;
  invocation.services.unusableNodes.recordFailure(node, reason, true);
  files.release?.();
  throw new Error(reason);
}

function notifyOfNode({ request, notifier }: Invocation, node: string, message: string): void {
  if (!request.isWarmUp) notifier.notifyOnce(`${node}: ${message}`, `${node}: ${message}`);
}

function explainFailure(
  error: Error,
  sharing: FilesystemSharing,
  mountOptions: MountOptions,
): string {
  const needsForwardingWithNodeSystem = needsForwarding(sharing, {
    ...mountOptions,
    usesNodeSystem: true,
  });
  if (needsForwardingWithNodeSystem) return error.message;
  const hint = 'the node shares your directories, so --node-system would work';
  // The node's own advice comes last, because it ends with a command to copy.
  return error instanceof ForwardingError && error.rootFix
    ? `${error.problem}; ${SYNC_FIX}; ${hint} too; or ${error.rootFix}`
    : `${error.message}; ${hint}`;
}

function chooseMountOptions(request: JobRequest, sharing: FilesystemSharing): MountOptions {
  const { directory, nodeDirectories } = request;
  const isRootNodeLocal = [...sharing.nodeDirectories, ...nodeDirectories].includes('/');
  // A node of another architecture cannot run the local node's programs.
  const usesNodeSystem =
    request.usesNodeSystem || isRootNodeLocal || sharing.architecture !== machine();
  return {
    directory,
    home,
    nodeDirectories,
    usesNodeSystem,
    needsSockets: isForwardingRequested(request.localhost) && !isSameMachine(sharing),
  };
}

function isSameMachine(sharing: FilesystemSharing): boolean {
  return sharing.isSameKernel && isShared(sharing, '/');
}

/**
 * Returns the home directory from the user database. Ignores $HOME for two reasons. The agent knows
 * only the $HOME of the first client, which started the agent. Also, the user's secrets are below
 * the real home directory.
 */
function findHome(): string {
  const path = readUser().home;
  return existsSync(path) ? realpathSync(path) : path;
}
