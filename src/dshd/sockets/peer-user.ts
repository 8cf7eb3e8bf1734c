/**
 * Identifies the user of a control connection, so that nobody can place, take over or publish jobs
 * under another name.
 */
import { statSync } from 'node:fs';
import type { Socket } from 'node:net';
import { dirname } from 'node:path';
import { isAccounted } from '../../core/admission/accounts.ts';
import { hideArguments } from '../../core/jobs/job-state.ts';
import { cleanText } from '../../core/text/clean-text.ts';
import { LABEL_USER_MAX } from '../../core/wire/constraints.ts';
import type { ControlReply } from '../../core/wire/control.ts';
import type { ControlRequest } from '../../core/wire/control-request.ts';
import { readProgramOutput } from '../../os/processes/child-process.ts';
import { readPeerUid } from '../../os/sockets/unix-sockets.ts';

/** The user at the other end of a connection. */
interface PeerUser {
  readonly uid: number;
  /** The user's name. Missing for root and the daemon's own user, who may claim any name. */
  readonly name?: string;
}

const UNIDENTIFIED = 'dshd cannot load dsh-addon.node to identify you: check its installation';
const LOOKUP_TIMEOUT_MS = 10_000;
/**
 * The latest lookup, for which the next one waits. Lookups run one at a time, so that a flood of
 * connections cannot cause a flood of processes.
 */
let lastLookup: Promise<PeerUser | undefined> = Promise.resolve(undefined);

interface VerifierHandlers {
  forward(request: ControlRequest): void;
  reply(reply: ControlReply): void;
  onIdle(): void;
}

/** The part of a connection that knows its user. */
export interface UserVerifier {
  submit(request: ControlRequest): void;
  /** Returns a response without what this user must not see. */
  redact(reply: ControlReply): ControlReply;
  isBusy(): boolean;
}

/**
 * Forwards a connection's requests under the name of its real user, whom it looks up on first need.
 * While it is busy with the lookup, the caller must hold back further requests until `onIdle`.
 */
export function createUserVerifier(
  socket: Socket,
  path: string,
  handlers: VerifierHandlers,
): UserVerifier {
  let peer: PeerUser | undefined;
  let isBusy = false;

  async function identifyAndForward(request: ControlRequest): Promise<void> {
    isBusy = true;
    peer = await identifyPeer(socket, path);
    isBusy = false;
    if (socket.destroyed) return;
    if (peer || !needsAccount(request)) {
      handlers.forward(applyPeerUser(request, peer));
    } else if ('id' in request) {
      handlers.reply({ op: 'refused', id: request.id, reason: UNIDENTIFIED });
    } else {
      socket.destroy();
    }
    handlers.onIdle();
  }

  return {
    submit(request) {
      if (!peer && dependsOnUser(request)) void identifyAndForward(request);
      else handlers.forward(applyPeerUser(request, peer));
    },
    redact(reply) {
      if (reply.op !== 'jobs' || (peer && peer.name === undefined)) return reply;
      const jobs = reply.jobs.map((job) => (job.user === peer?.name ? job : hideArguments(job)));
      return { ...reply, jobs };
    },
    isBusy: () => isBusy,
  };
}

/** Returns the user who opened a connection to the socket at `path`, or undefined on failure. */
function identifyPeer(socket: Socket, path: string): Promise<PeerUser | undefined> {
  lastLookup = lastLookup.then(() => lookUpPeer(socket, path)).catch(() => undefined);
  return lastLookup;
}

/** Returns whether only the daemon's own user can reach its socket, as in a single-user cluster. */
export function isSingleUser(socketPath: string): boolean {
  const directory = statSync(dirname(socketPath));
  return directory.uid === process.getuid!() && (directory.mode & 0o077) === 0;
}

function dependsOnUser({ op }: ControlRequest): boolean {
  return ['place', 'resume', 'reused', 'publish', 'jobs'].includes(op);
}

/** Returns whether a decision depends on the request's user. Other jobs may run anonymously. */
function needsAccount(request: ControlRequest): boolean {
  return request.op === 'place' ? isAccounted(request) : !['reused', 'jobs'].includes(request.op);
}

/** Replaces the user that a request claims with the connection's user, or with none. */
function applyPeerUser(request: ControlRequest, peer: PeerUser | undefined): ControlRequest {
  function getName(claimed = ''): string {
    if (!peer) return '';
    return peer.name ?? claimed;
  }

  if (request.op === 'publish') return { ...request, user: getName(request.user) };
  if (request.op !== 'place' && request.op !== 'resume' && request.op !== 'reused') return request;
  const user = getName(request.label?.user);
  return { ...request, label: { command: '', ...request.label, user, clientUid: peer?.uid } };
}

async function lookUpPeer(socket: Socket, path: string): Promise<PeerUser | undefined> {
  if (isSingleUser(path)) return { uid: process.getuid!() };
  const uid = readPeerUid(socket);
  if (uid === undefined) return undefined;
  if (uid === 0 || uid === process.getuid!()) return { uid };
  // Unlike /etc/passwd, `id` also knows the users of a directory service.
  const name = await readProgramOutput(['id', '-nu', String(uid)], { timeout: LOOKUP_TIMEOUT_MS });
  return { uid, name: cleanText(name?.trim() || String(uid), LABEL_USER_MAX) };
}
