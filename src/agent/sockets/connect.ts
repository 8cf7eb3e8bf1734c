/** Connects to a local port or Unix socket on a node's request, if the policy permits that. */
import { once } from 'node:events';
import { readlinkSync } from 'node:fs';
import { open, realpath } from 'node:fs/promises';
import { connect, type NetConnectOpts, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { endpointFlags, type SocketRequest } from '../../core/wire/sockets.ts';
import { withMountLock } from '../../os/mounts/local-mounts.ts';
import { normalizePath } from '../../os/mounts/mount-table.ts';
import { chooseIpv4Address } from './loopback-aliases.ts';
import {
  isSensitiveSocket,
  mayConnectToPath,
  mayConnectToPort,
  type SocketPolicy,
} from './policy.ts';
import { listListeners } from './port-owners.ts';
import {
  createSystemError,
  getErrorCode,
  type RequestContext,
  socketOptions,
} from './request-context.ts';
import { MEDIA_DIRECTORY } from '../../core/system-directories.ts';
import { isStaleSocketFile, readPeerPath } from '../../os/sockets/unix-sockets.ts';
import { isWithin } from '../../core/text/path.ts';
import { O_PATH } from '../../os/streams/descriptor.ts';

const BACKLOG_RETRY_MS = 10;

/** Returns a connected socket. Rejects with the local error, or with EACCES after a refusal. */
export function connectLocally(request: SocketRequest, context: RequestContext): Promise<Socket> {
  return request.flags & endpointFlags.unix
    ? connectToPath(request, context)
    : connectToPort(request, context);
}

async function connectToPort(
  { flags, port, path }: SocketRequest,
  context: RequestContext,
): Promise<Socket> {
  const host = flags & endpointFlags.ipv6 ? '::1' : chooseIpv4Address(context.aliases, path);
  const { policy, classifyPort, signal } = context;
  if (!mayConnectToPort(policy, port)) {
    // Programs probe such ports in passing, which is not worth a notice if nothing listens.
    if ((await listListeners(port)).length === 0) throw createSystemError('ECONNREFUSED');
    return refuse(context, port);
  }

  // To a job, another job's port looks closed, as it would if that job ran on a remote node.
  const use = await classifyPort?.(port);
  if (use === 'private') throw createSystemError('ECONNREFUSED');

  const socket = await openConnection({ host, port }, signal);
  // The server may have begun to listen since the first check.
  if (use === 'free' && (await classifyPort!(port)) === 'private') socket.destroy();
  if (socket.destroyed) throw createSystemError('ECONNREFUSED');
  return socket;
}

/**
 * Connects to a Unix socket, if the policy permits that. Opens the file only once, because the node
 * can replace any link on the way to it.
 */
async function connectToPath(request: SocketRequest, context: RequestContext): Promise<Socket> {
  const policy = await resolveNamedPaths(context.policy);
  const file = await withMountLock(request.path, () => open(request.path, O_PATH));
  try {
    const link = `/proc/self/fd/${file.fd}`;
    const path = readlinkSync(link);
    const { ino } = await withMountLock(path, () => file.stat({ bigint: true }));
    if (request.inode !== 0 && BigInt.asUintN(32, ino) !== BigInt(request.inode)) {
      throw createSystemError('ENOENT');
    }
    const isPermitted = mayConnectToPath(policy, path);
    if (!isPermitted || request.flags & endpointFlags.notStream) {
      // Only a socket that really is stale may look so, because programs then replace it.
      if (await isStaleSocketFile(file.fd)) throw createSystemError('ECONNREFUSED');
      if (!isPermitted) await refuse(context, path);
      context.notify(`cannot forward ${path}: it is not a stream socket; run the command locally`);
      throw createSystemError('EOPNOTSUPP');
    }
    const socket = await openConnection({ path: link }, context.signal);
    return await checkBoundName(socket, { ...context, policy });
  } finally {
    void file.close().catch(() => {});
  }
}

/**
 * Returns the policy with the targets of its named links added. A named link stands for its target
 * only in directories where the node cannot have planted it.
 */
async function resolveNamedPaths(policy: SocketPolicy): Promise<SocketPolicy> {
  const targets = policy.paths.map(async (path) => {
    const isInRun = isWithin(path, '/run') && !isWithin(path, MEDIA_DIRECTORY);
    if (!isInRun && !isWithin(path, `${policy.home}/.ssh`)) return path;
    const target = await withMountLock(path, () => realpath(path)).catch(() => path);
    return isSensitiveSocket(policy, target) && !isSensitiveSocket(policy, path) ? path : target;
  });
  return { ...policy, paths: [...policy.paths, ...(await Promise.all(targets))] };
}

async function openConnection(target: NetConnectOpts, signal: AbortSignal): Promise<Socket> {
  for (;;) {
    const socket = connect({ ...socketOptions, ...target }).on('error', () => {});
    try {
      await once(socket.pause(), 'connect', { signal });
      return socket;
    } catch (error) {
      socket.destroy();
      // A Unix socket's backlog is full. Only a blocking connect(2) would wait for room.
      if (getErrorCode(error) !== 'EAGAIN') throw error;
    }
    await sleep(BACKLOG_RETRY_MS, undefined, { signal });
  }
}

/**
 * Applies the policy to the path to which the server has bound its socket, before any data flows.
 * The node could have moved or linked a refused socket to a permitted path.
 */
async function checkBoundName(socket: Socket, context: RequestContext): Promise<Socket> {
  const name = readPeerPath(socket);
  if (name !== undefined && isBoundNamePermitted(context.policy, name)) return socket;
  socket.destroy();
  if (name === undefined) throw createSystemError('EIO');
  return refuse(context, name);
}

function isBoundNamePermitted(policy: SocketPolicy, name: string): boolean {
  const isAbsolute = name.startsWith('/') && !name.startsWith('/proc/');
  if (isAbsolute) return mayConnectToPath(policy, normalizePath(name));
  // The name is relative to an unknown directory.
  const suffix = `/${name.split('/').at(-1)}`;
  return !isSensitiveSocket(policy, suffix) || policy.paths.some((path) => path.endsWith(suffix));
}

async function refuse(context: RequestContext, target: number | string): Promise<never> {
  await context.onRefusal(target);
  throw createSystemError('EACCES');
}
