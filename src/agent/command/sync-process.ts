/** Runs the program in `src/sync` for one command, and relays what it reports. */
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { orUndefined } from '../../core/result.ts';
import { cleanText } from '../../core/text/clean-text.ts';
import { decodeCommandFields, readCommandText } from '../../core/wire/command.ts';
import { installationRoot } from '../../installation/installation.ts';
import { findNativeProgram } from '../../os/native-programs.ts';
import { startProcess } from '../../os/processes/child-process.ts';
import type { SyncEvent, SyncOutcome, SyncRequest } from '../../sync/protocol.ts';
import { parseEnvironment } from '../request.ts';
import type { Channel } from '../transport/channel.ts';
import { getLeaseMs } from '../transport/leases.ts';
import { trackLastLine } from '../transport/ssh.ts';
import type { Invocation } from './invocation.ts';
import { createOutageReporter } from './outage-reporter.ts';

/** A command, and the node that it has been placed on. */
export interface SyncContext {
  readonly invocation: Invocation;
  readonly node: string;
  readonly channel: Channel;
}

interface SyncOptions {
  /** Called when it is this request's turn. */
  getState(): Pick<SyncRequest, 'busyLockPaths' | 'prepared'>;
  onFailure(message: string): void;
  /** Stops the program, as the client's disconnection does. */
  readonly signal?: AbortSignal;
}

/** Leaves room in a frame for characters of any width. */
const MESSAGE_LENGTH_MAX = 900;
const WAIT_NOTICE_MS = 3000;

/** The last request for each node and directory. An array would otherwise start a process per task. */
const queues = new Map<string, Promise<unknown>>();

/** Resolves with the outcome, after any earlier requests for the same directory. Never rejects. */
export async function runSync(context: SyncContext, options: SyncOptions): Promise<SyncOutcome> {
  const { invocation, node, channel } = context;
  const { request, notifier } = invocation;
  const key = `${channel.destination}\0${request.directory}`;
  const outages = { ...createOutageReporter(invocation, node), onLost() {} };
  const releaseLease = channel.acquireLease(getLeaseMs(request), outages);
  const timer = setTimeout(
    notifier.notify,
    WAIT_NOTICE_MS,
    `waiting for another copy to or from ${node}`,
  );

  const outcome = Promise.resolve(queues.get(key))
    .then(() => clearTimeout(timer))
    .then(() => runProgram(context, options))
    .catch(({ message }: Error) => toError(message));
  queues.set(key, outcome);
  await outcome;
  if (queues.get(key) === outcome) queues.delete(key);
  releaseLease();
  return outcome;
}

async function runProgram(context: SyncContext, options: SyncOptions): Promise<SyncOutcome> {
  const { request, notifier } = context.invocation;
  const { clientSocket } = request;
  const argv = [findNativeProgram('dsh-node'), `${installationRoot()}/dist/sync.js`];
  // git and the export policy depend on the user's variables.
  const env = parseEnvironment(readCommandText(request.command).environment);
  const child = await startProcess(argv, { env, cwd: '/', detached: true });
  const getLastError = trackLastLine(child.stderr!);
  const closed = once(child, 'close');

  const stop = (): void => void orUndefined(() => process.kill(-child.pid!));
  clientSocket?.once('close', stop);
  options.signal?.addEventListener('abort', stop);
  if (clientSocket?.destroyed || options.signal?.aborted) stop();
  child.stdin!.write(`${JSON.stringify({ ...buildRequest(context), ...options.getState() })}\n`);
  try {
    for await (const line of createInterface({ input: child.stdout! })) {
      const event: SyncEvent = JSON.parse(line);
      if (event.kind === 'done') return event;
      const message = cleanText(event.message, MESSAGE_LENGTH_MAX);
      if (event.kind === 'error') return { ...event, message };
      if (event.kind === 'failure') options.onFailure(message);
      else notifier.notify(message);
    }
    await closed;
    return toError(getLastError() || 'the copy was interrupted');
  } finally {
    clientSocket?.off('close', stop);
    options.signal?.removeEventListener('abort', stop);
  }
}

function buildRequest({ invocation, node, channel }: SyncContext) {
  const { request, services } = invocation;
  const { directory, includedPaths, allowedPaths, remoteShell } = request;
  const fields = decodeCommandFields(request.command);
  const { HOME } = services.environment;
  return {
    node,
    destination: channel.destination,
    remoteShell,
    clientEnvironment: { ...request.environment, HOME, DSH_AGENT: services.socketPath },
    leaseMs: getLeaseMs(request),
    directory,
    umask: fields.ok ? fields.value.umask : 0o022,
    includedPaths,
    allowedPaths,
  };
}

function toError(message: string): SyncOutcome {
  return { kind: 'error', message: cleanText(message, MESSAGE_LENGTH_MAX), isNodeSpecific: false };
}
