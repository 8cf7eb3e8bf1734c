/** What all attempts to run a command share, apart from its state. */
import { orUndefined } from '../../core/result.ts';
import type { Frame } from '../../core/wire/frame.ts';
import { getWatchablePid } from '../filesystem/session/fence.ts';
import type { FileForwarding } from '../filesystem/session/file-forwarding.ts';
import type { SharingDetector } from '../filesystem/mounts/shared-filesystems.ts';
import type { Notifier } from '../notifier.ts';
import type { Placer } from '../placement/request-node.ts';
import type { UnusableNodes } from '../placement/unusable-nodes.ts';
import type { WarmNodes } from '../placement/warm-nodes.ts';
import type { BuildThrottle } from '../recipes/build-throttle.ts';
import { findBuildPid, isOutputCaptured } from '../recipes/local-processes.ts';
import { createRecipeOutput, type RecipeOutput } from '../recipes/recipe-output.ts';
import type { WarmUps } from '../recipes/warm-up.ts';
import { createReplayBuffer, type ReplayBuffer } from './replay-buffer.ts';
import { getTrafficMeter, type TrafficMeter } from './traffic-meter.ts';
import type { JobRequest } from '../request.ts';
import type { PortOwner } from '../sockets/port-owners.ts';
import type { ChannelPool } from '../transport/channel-pool.ts';
import type { TransportRecords } from '../transport/orphans.ts';

/** The agent-wide services that all commands share. */
export interface Services {
  /** Where the agent listens. */
  readonly socketPath: string;
  readonly channels: ChannelPool;
  readonly detectSharing: SharingDetector;
  readonly forwardFiles: FileForwarding;
  readonly unusableNodes: UnusableNodes;
  readonly warmNodes: WarmNodes;
  /** The base environment for a new ssh. The request's environment overrides it. */
  readonly environment: NodeJS.ProcessEnv;
  readonly placer: Placer;
  readonly transportRecords: TransportRecords;
  readonly buildThrottle: BuildThrottle;
  /** The throttle for recipe commands that must run locally. */
  readonly localThrottle: BuildThrottle;
  readonly warmUps: WarmUps;
  /** Returns the number of connected clients. */
  countClients(): number;
  /** Returns the commands of those clients. */
  listCommands(): readonly PortOwner[];
  /** Returns true the first time it sees a key. Used to suppress repeated notices. */
  isFirstTime(key: string): boolean;
}

/** One invocation of `dsh`: a request, and the means to communicate with its client. */
export interface Invocation {
  readonly request: JobRequest;
  readonly services: Services;
  /** Sends a frame to the client. */
  reply(frame: Frame): void;
  readonly notifier: Notifier;
  readonly replay: ReplayBuffer;
  readonly traffic: TrafficMeter;
  /**
   * The filter for the output of a recipe command that may be rerun, or undefined for other
   * commands.
   */
  readonly output: RecipeOutput | undefined;
}

/** Creates an invocation. `sendToCommand` receives the credit for output that a rerun repeats. */
export function createInvocation(
  request: JobRequest,
  services: Services,
  sendToClient: (frame: Frame) => void,
  sendToCommand: (frame: Frame) => void,
): Invocation {
  const output = createOutputIfRerunnable(request, sendToClient, sendToCommand);
  const reply = output?.send ?? sendToClient;
  const notifier = createNotifier(request, reply, services);
  const replay = createReplayBuffer(output !== undefined);
  return {
    request,
    services,
    reply,
    notifier,
    replay,
    traffic: getTrafficMeter(request.session, notifier),
    output,
  };
}

const STDOUT = 1;

function createOutputIfRerunnable(
  request: JobRequest,
  sendToClient: (frame: Frame) => void,
  sendToCommand: (frame: Frame) => void,
): RecipeOutput | undefined {
  if (!request.isRecipe || request.retries === 0) return undefined;
  const sendCredit = (bytes: number) => sendToCommand({ type: 'credit', stream: STDOUT, bytes });
  const isCaptured = () => orUndefined(() => isOutputCaptured(request.clientPid)) ?? true;
  const isRedirected = (request.redirected & (1 << STDOUT)) !== 0;
  return createRecipeOutput(sendToClient, sendCredit, isCaptured, isRedirected);
}

function createNotifier(
  request: JobRequest,
  reply: (frame: Frame) => void,
  { isFirstTime }: Services,
): Notifier {
  const notify = (message: string): void => reply({ type: 'notice', message });

  function notifyOnce(topic: string, message: string | undefined): void {
    if (!message) return;
    const isNew = isFirstTime(`${request.session} ${topic}`);
    if (isNew) notify(message);
  }

  function notifyOncePerBuild(message: string, topic = message): void {
    if (request.isRecipe || request.isUnderMake) {
      const buildPid = orUndefined(() => findBuildPid(getWatchablePid(request)));
      notifyOnce(`${buildPid} ${topic}`, message);
    } else {
      notify(message);
    }
  }

  return { notify, notifyOnce, notifyOncePerBuild };
}
