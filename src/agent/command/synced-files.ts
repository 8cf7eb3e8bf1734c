/** Gives a command of `dsh --sync` its files, by running `src/sync` before and after it. */
import { NEEDS_NEW_SHELL } from '../../sync/protocol.ts';
import { awaitCurrentLogin } from './node-login.ts';
import { withoutTaskSuffix } from '../../core/detached/job-id.ts';
import type { StartFailure } from '../../core/command/command-state.ts';
import { DELAY_NOTICE_MS } from '../../core/command/traffic.ts';
import { relocate } from '../../project/copy/relocation.ts';
import { isHostVariable, isSoftwareVariable } from '../../project/copy/variables.ts';
import { decodeCommandFields, editCommandText, readCommandText } from '../../core/wire/command.ts';
import { readCommandContext } from '../../export-policy/command-grants.ts';
import { readLocalMounts } from '../../os/mounts/local-mounts.ts';
import type { PreparedWorkspace, Reporter, SyncOutcome, SyncRequest } from '../../sync/protocol.ts';
import { markUnfetched } from '../../project/copy/unfetched.ts';
import type { CommandFiles } from '../filesystem/session/command-files.ts';
import { findCommandRules } from '../filesystem/session/command-rules.ts';
import { logStack } from '../log.ts';
import { getLeaseMs } from '../transport/leases.ts';
import type { HostAccess } from './host-trust.ts';
import type { Invocation } from './invocation.ts';
import { createOutageReporter } from './outage-reporter.ts';
import { home } from './prepare-files.ts';
import { runSyncRequest } from '../../sync/client.ts';
import { runInTurn } from './sync-queue.ts';

/** A command, and the node that it has been placed on. */
interface SyncTarget extends HostAccess {
  readonly invocation: Invocation;
  readonly node: string;
}

interface Sync extends SyncTarget {
  readonly controller: AbortController;
}

/** What tells the request after a command from the one before it. */
type Phase = Pick<SyncRequest, 'prepared' | 'hasSucceeded'>;

const WAIT_NOTICE_MS = 3000;

/** The workspaces of the commands that are running. */
const running = new Set<PreparedWorkspace>();

/** Copies the project to the node. Closing the returned files fetches the results. */
export async function prepareSyncedFiles(target: SyncTarget): Promise<CommandFiles | StartFailure> {
  const { request, reply } = target.invocation;
  const sync = { ...target, controller: new AbortController() };
  // Until the files exist, the command's state machine cannot release them.
  const abort = (): void => sync.controller.abort();
  if (request.clientSocket?.destroyed) abort();
  request.clientSocket?.once('close', abort);
  const upload = () => enqueue(sync, {}, (message) => reply({ type: 'error', message }));
  let outcome = await upload();
  while (outcome.kind === 'error' && outcome.message.endsWith(NEEDS_NEW_SHELL)) {
    await awaitCurrentLogin(target.channel);
    outcome = await upload();
  }
  request.clientSocket?.off('close', abort);
  if (outcome.kind === 'done') return createFiles(sync, outcome.value);

  const kind = target.channel.isConnected() ? 'files-unavailable' : 'unreachable';
  return { kind, reason: outcome.message, isFinal: !outcome.isNodeSpecific };
}

function createFiles(sync: Sync, prepared: PreparedWorkspace): CommandFiles {
  const { directory, lockPath, recordDirectory, project } = prepared;
  const markIncomplete = (): Promise<void> => markUnfetched(recordDirectory, project.id, sync.node);
  let onFailure = (_message: string): void => {};
  let isFetching = false;

  function stopFetching(reason: string | undefined): void {
    if (isFetching && reason !== undefined) {
      const advice = 'the next dsh --sync there fetches what is left';
      onFailure(`not all results have arrived from ${sync.node}: ${reason}; ${advice}`);
    }
    isFetching = false;
  }

  running.add(prepared);
  return {
    launchParameters: {
      directory,
      storageLocks: [lockPath],
      spoolsOutput: true,
    },
    adaptCommand: (command) => adaptCommand(command, prepared),
    subscribe(listener) {
      onFailure = (message) => listener({ kind: 'failure', message });
    },
    isTransferring: () => isFetching,
    async close(hasSucceeded) {
      running.delete(prepared);
      isFetching = true;
      const outcome = await enqueue(sync, { prepared, hasSucceeded }, onFailure);
      if (outcome.kind === 'error') await markIncomplete();
      stopFetching(outcome.kind === 'error' ? outcome.message : undefined);
    },
    release() {
      // The next command may start before an aborted fetch has ended.
      if (running.has(prepared) || isFetching) void markIncomplete();
      running.delete(prepared);
      stopFetching('interrupted');
      sync.controller.abort();
    },
  };
}

/** Points the command's paths into the workspace, and omits the variables that describe the caller. */
function adaptCommand(command: Uint8Array, { moves }: PreparedWorkspace): Uint8Array {
  return editCommandText(command, (bytes, kind) => {
    const text = Buffer.from(bytes).toString('latin1');
    if (kind === 'environment' && (isHostVariable(text) || isSoftwareVariable(text))) {
      return undefined;
    }
    return Buffer.from(relocate(text, moves), 'latin1');
  });
}

/** Performs a request after the earlier ones for the same directory. Never rejects. */
async function enqueue(
  sync: Sync,
  phase: Phase,
  onFailure: (message: string) => void,
): Promise<SyncOutcome<PreparedWorkspace>> {
  const { invocation, node, channel } = sync;
  const { request, notifier } = invocation;
  const outages = { ...createOutageReporter(invocation, node), onLost() {} };
  const releaseLease = channel.acquireLease(getLeaseMs(request), outages);
  const timer = setTimeout(notifier.notify, WAIT_NOTICE_MS, `${node}: waiting for another copy`);

  const outcome = await runInTurn(`${channel.destination}\0${request.directory}`, () => {
    clearTimeout(timer);
    return copy(sync, phase, onFailure);
  });
  releaseLease();
  return outcome;
}

/** Performs a request, shows what it reports, and explains a long silence. */
async function copy(
  sync: Sync,
  phase: Phase,
  onFailure: (message: string) => void,
): Promise<SyncOutcome<PreparedWorkspace>> {
  const { invocation, node, channel, controller } = sync;
  const { request, notifier, reply, traffic } = invocation;
  let isSilent = true;
  const report: Reporter = (kind, message) => {
    isSilent = false;
    if (kind === 'failure') onFailure(message);
    else if (kind === 'warning') reply({ type: 'error', message });
    else notifier.notify(message);
  };
  const isUnexplained = (): boolean => isSilent && channel.isConnected();
  const explain = (): void => void traffic.explainComparison(node, channel, isUnexplained);
  const timer = setTimeout(explain, DELAY_NOTICE_MS);

  try {
    const { environment } = readCommandText(request.command);
    const countTraffic = (pid: number) => traffic.includeSession(pid);
    const options = { environment, report, logStack, countTraffic, signal: controller.signal };
    return await runSyncRequest(await buildRequest(sync, phase), options);
  } finally {
    clearTimeout(timer);
    isSilent = false;
  }
}

async function buildRequest(
  { invocation, node, channel, untrustedIdentity }: SyncTarget,
  phase: Phase,
): Promise<SyncRequest> {
  const { request, services } = invocation;
  const { command, directory, includedPaths, allowedPaths, remoteShell } = request;
  const fields = decodeCommandFields(command);
  const context = readCommandContext(command, directory);
  const { HOME } = services.environment;
  return {
    node,
    destination: channel.destination,
    remoteShell,
    untrustedIdentity,
    clientEnvironment: { ...request.environment, HOME, DSH_AGENT: services.socketPath },
    leaseMs: getLeaseMs(request),
    directory,
    argv: readCommandText(command).argv,
    jobId: request.detached && withoutTaskSuffix(request.detached),
    umask: fields.ok ? fields.value.umask : 0o022,
    includedPaths,
    rules: await findCommandRules({ home, context, allowedPaths }, readLocalMounts()),
    outputFiles: request.outputFiles,
    busyLockPaths: [...running].map(({ lockPath }) => lockPath),
    ...phase,
  };
}
