/** Sends a command to its runner, and routes the runner's frames to the client or the state machine. */
import { describeBlockedOutput } from '../../core/command/traffic.ts';
import type { CommandEvent } from '../../core/command/transition.ts';
import type { GpuVisibility } from '../../core/gpu-visibility.ts';
import { formatGpuLock } from '../../core/gpus.ts';
import { appendLaunchParameters, editCommandText } from '../../core/wire/command.ts';
import { readNewestCtimeMs } from '../../core/wire/file-report.ts';
import { type Frame, type FrameType, isFinalFrame } from '../../core/wire/frame.ts';
import { checkClockSkew } from '../filesystem/mounts/clock-skew.ts';
import type { ReservationHandle } from '../placement/daemon-connection.ts';
import type { JobRequest } from '../request.ts';
import type { RemoteJob } from '../transport/channel-jobs.ts';
import { getLeaseMs } from '../transport/leases.ts';
import { scheduleGpuNotice } from './gpu-visibility.ts';
import { omitCredentials } from './host-trust.ts';
import type { Invocation } from './invocation.ts';
import { createOutageReporter } from './outage-reporter.ts';
import type { PreparedNode } from './prepare-node.ts';
import { startRemoteJob } from './remote-job.ts';

/**
 * The frames that carry or control the command's input and output. Relaying one to the client may
 * rule out a retry.
 */
const streamFrameTypes: ReadonlySet<FrameType> = new Set([
  'data',
  'eof',
  'broken',
  'credit',
  'modes',
]);
/** The informational frames, which are relayed to the client without ruling out a retry. */
const passThroughFrameTypes: ReadonlySet<FrameType> = new Set([
  'notice',
  'error',
  'stopped',
  'continued',
  'exit-pending',
  'keys',
  'usage',
  'input-offset',
  'descriptor-closed',
]);

/** A prepared node, and the GPUs that the command will see there. */
export interface ReadyNode extends PreparedNode {
  readonly gpus: GpuVisibility;
}

/** Sends START. Returns undefined, having sent nothing, if the channel or the files are gone. */
export function relayCommand(
  invocation: Invocation,
  prepared: ReadyNode,
  reservation: ReservationHandle,
  emit: (event: CommandEvent) => void,
): RemoteJob | undefined {
  const { request } = invocation;
  const { placement, channel, files } = prepared;
  const leaseMs = getLeaseMs(request);
  const launch = { channel, files, command: encodeStart(request, prepared), leaseMs };
  const outages = createOutageReporter(invocation, placement.node);
  const startSentMs = Date.now();

  return startRemoteJob(launch, {
    onFrame(frame) {
      if (frame.type === 'stopping') {
        outages.onProblem('the node is stopping; the command has been told to exit');
      } else if (frame.type === 'started') {
        emit(frame);
        reservation.reportStarted(frame.pid);
        scheduleGpuNotice(invocation, prepared.gpus);
      } else if (frame.type === 'spool-report') {
        reportSpool(invocation, placement.node, frame);
        if (frame.hasLostOutput) emit({ type: 'file-failed' });
      } else if (isFinalFrame(frame)) {
        if (frame.type === 'exited') reservation.markExited();
        emit({ type: 'ended', frame });
      } else {
        relayFrame(invocation, prepared, frame, startSentMs);
      }
    },
    onConnectionChange(isConnected) {
      outages.onConnectionChange(isConnected);
      reservation.reportConnection(isConnected);
      emit({ type: isConnected ? 'reconnected' : 'disconnected' });
    },
    onProblem: outages.onProblem,
    onTimeout: () => emit({ type: 'timed-out' }),
    onLost: (reason) => emit({ type: 'connection-lost', reason }),
  });
}

function encodeStart(request: JobRequest, prepared: ReadyNode): Uint8Array {
  const { placement, files, gpus, untrustedIdentity } = prepared;
  const { nice, isLocal, resourceLock } = placement;
  const { environmentOverrides = [] } = files.launchParameters;
  const granted = untrustedIdentity ? omitCredentials(request.command) : request.command;
  const command = files.adaptCommand?.(granted) ?? granted;
  return appendLaunchParameters(omitVariables(command, gpus.omittedNames), {
    resourceLock,
    minNice: isLocal ? 0 : nice,
    ...files.launchParameters,
    gpus: placement.gpus?.map(formatGpuLock),
    environmentOverrides: [...environmentOverrides, ...gpus.variables],
  });
}

function omitVariables(command: Uint8Array, names: readonly string[] | undefined): Uint8Array {
  if (!names) return command;
  return editCommandText(command, (text, kind) => {
    const name = Buffer.from(text).toString('latin1').split('=', 1)[0]!;
    return kind === 'environment' && names.includes(name) ? undefined : text;
  });
}

/** Tells the user what a spool could not hide about an outage. */
function reportSpool(
  { reply, notifier }: Invocation,
  node: string,
  { blockedMs, hasLostOutput }: Extract<Frame, { type: 'spool-report' }>,
): void {
  if (blockedMs > 0) notifier.notify(describeBlockedOutput(node, blockedMs));
  if (hasLostOutput) {
    const message = `${node}: the command's output is incomplete, because the node could not read back what it had stored during the outage; check its disk`;
    reply({ type: 'error', message });
  }
}

function relayFrame(
  { request, reply, replay, notifier, traffic }: Invocation,
  { placement, files }: PreparedNode,
  frame: Frame,
  startSentMs: number,
): void {
  const checkClock = (owner: string | undefined, timeMs: number): void =>
    notifier.notifyOnce('clock', checkClockSkew(request.command, owner, timeMs, startSentMs));
  if (streamFrameTypes.has(frame.type)) {
    if (frame.type === 'data') {
      traffic.addStreamBytes({ receivedBytes: frame.bytes.length });
    }
    replay.onReceived(frame);
    reply(frame);
  } else if (frame.type === 'changed') {
    // This timestamp comes from the NFS server's clock.
    const timestampMs = readNewestCtimeMs(frame.fields);
    if (timestampMs === undefined) reply(frame);
    else checkClock(undefined, timestampMs);
  } else if (frame.type === 'clock' && !files.hasLocalTimestamps) {
    checkClock(placement.node, frame.timeMs);
  } else if (passThroughFrameTypes.has(frame.type)) {
    reply(frame);
  }
}
