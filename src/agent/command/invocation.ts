/** The state that a command keeps across all attempts to run it, and how an attempt can end. */
import type { BuildProfile } from '../../core/wire/build-profile.ts';
import type { FinalFrame, Frame } from '../../core/wire/frame.ts';
import { type Fence, getWatchablePid } from '../filesystem/session/fence.ts';
import type { FileForwarding } from '../filesystem/session/file-forwarding.ts';
import type { SharingDetector } from '../filesystem/mounts/shared-filesystems.ts';
import type { Notifier } from '../notifier.ts';
import type { Reservation } from '../placement/daemon-connection.ts';
import type { Placer } from '../placement/request-node.ts';
import type { UnusableNodes } from '../placement/unusable-nodes.ts';
import type { WarmNodes } from '../placement/warm-nodes.ts';
import type { BuildThrottle, NodeLoad, RecipeSlot } from '../recipes/build-throttle.ts';
import { findDryCompilation } from '../recipes/compilation.ts';
import { findBuildPid, isOutputCaptured } from '../recipes/local-processes.ts';
import { createRecipeOutput, type RecipeOutput } from '../recipes/recipe-output.ts';
import type { WarmUps } from '../recipes/warm-up.ts';
import { createRelay, type Relay } from './relay.ts';
import { createReplayBuffer, type ReplayBuffer } from './replay-buffer.ts';
import type { JobRequest } from '../request.ts';
import type { ChannelPool } from '../transport/channel-pool.ts';
import type { TransportRecords } from '../transport/orphans.ts';

/** The agent-wide services that all commands share. */
export interface Services {
  readonly channels: ChannelPool;
  readonly sharingDetector: SharingDetector;
  readonly forwarding: FileForwarding;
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
  /** Returns the PIDs of those clients, as far as they are known. */
  listClientPids(): readonly number[];
  /** Returns true the first time it sees a key. Used to suppress repeated notices. */
  isFirstTime(key: string): boolean;
}

/** One invocation of `dsh`: a command that a client is waiting for. */
export interface Invocation {
  readonly request: JobRequest;
  readonly relay: Relay;
  readonly replay: ReplayBuffer;
  /** See `findDryCompilation`. Its first argument is the compiler. */
  readonly dryCompilation: readonly string[] | undefined;
  /** Sends a frame to the client. */
  reply(frame: Frame): void;
  readonly notifier: Notifier;
  /** The node that the command was last sent to. */
  node: string;
  /** Whether the client has disconnected, or the agent has given up on the command. */
  isAbandoned: boolean;
  /** True from the failure of an attempt until the command is sent to the next node. */
  isBetweenAttempts: boolean;
  /** Present for a recipe command that may be rerun. */
  readonly output: RecipeOutput | undefined;
  /** The slot in the build throttle, if dsh-make submitted this command. */
  readonly slot: RecipeSlot | undefined;
  readonly services: Services;
  reservation: Reservation | undefined;
  /** The final frame that the client receives if no other node is left. */
  failure?: FinalFrame;
  /**
   * With -v, a notice that says why the previous node failed. The notice is shown when the next
   * node is tried.
   */
  previousFailureNotice?: string;
  /** The nodes on which the command was lost, and after which it is being retried. */
  readonly lostNodes: string[];
  /** Set while the client is trying to take a resource lock. */
  onLockResult?: (isAcquired: boolean) => void;
}

/** `finished` means that the client has received the command's outcome. */
export type AttemptResult = { readonly kind: 'finished' } | FailedAttempt;

/** An attempt that produced no outcome. The command has not run, unless `kind` is `lost` or `needs-local`. */
export interface FailedAttempt {
  /**
   * - `unreachable`: no channel to the node could be opened.
   * - `files-unavailable`: the node cannot access the caller's files.
   * - `rejected`: another job has locked the CPUs, memory or GPUs without the daemon's knowledge, or
   *   the command arrived too late.
   * - `lost`: the command was sent, but its outcome is unknown, as when its lease has expired.
   * - `needs-local`: a recipe command has run, but can get make's result only on the local node.
   */
  readonly kind: 'unreachable' | 'files-unavailable' | 'rejected' | 'lost' | 'needs-local';
  readonly reason: string;
  /** Set if no final frame has arrived, so that `reason` does not say what became of the command. */
  readonly isUnconfirmed?: true;
  /** Present if the command used file forwarding. */
  readonly fence?: Fence | undefined;
  /** Where a recipe command may have changed files that no journal records. */
  readonly unobservedDirectory?: string | undefined;
}

/** Creates the state of a new command. A recipe command also requests its slot. */
export function createInvocation(
  request: JobRequest,
  sendToClient: (frame: Frame) => void,
  services: Services,
): Invocation {
  const output =
    request.isRecipe && request.retries > 0
      ? createRecipeOutput(
          sendToClient,
          (bytes) => relay.handleClientFrame({ type: 'credit', stream: 1, bytes }),
          () => isOutputCaptured(request.clientPid),
        )
      : undefined;
  const reply = output?.send ?? sendToClient;
  const replay = createReplayBuffer(output !== undefined);
  const relay = createRelay(reply, replay);
  const dryCompilation = findDryCompilation(request);
  const invocation: Invocation = {
    slot: acquireSlot({ request, dryCompilation, services }),
    dryCompilation,
    output,
    replay,
    request,
    relay,
    reply,
    notifier: createNotifier(request, reply, services),
    services,
    node: '',
    reservation: undefined,
    lostNodes: [],
    isBetweenAttempts: false,
    isAbandoned: false,
  };
  return invocation;
}

function createNotifier(
  request: JobRequest,
  reply: (frame: Frame) => void,
  { isFirstTime }: Services,
): Notifier {
  const notify = (message: string): void => reply({ type: 'notice', message });

  function notifyOnce(topic: string, message: string | undefined): void {
    if (message && isFirstTime(`${request.session} ${topic}`)) notify(message);
  }

  function notifyOncePerBuild(message: string): void {
    if (!request.isRecipe && !request.isUnderMake) return notify(message);
    notifyOnce(`${findBuildPid(getWatchablePid(request))} ${message}`, message);
  }

  return { notify, notifyOnce, notifyOncePerBuild };
}

type NewCommand = Pick<Invocation, 'request' | 'dryCompilation' | 'services'>;

function acquireSlot(command: NewCommand): RecipeSlot | undefined {
  const { request, services } = command;
  if (!request.isRecipe || request.isWarmUp) return undefined;
  if (request.isLocalOnly)
    return services.localThrottle.acquire(
      async () => [await services.placer.getLocalLoad(request)],
      request.stragglerMs,
    );
  return services.buildThrottle.acquire(() => listBuildNodes(command, []), request.stragglerMs);
}

/** Returns the nodes whose CPUs count for the build throttle. */
export async function listBuildNodes(
  command: NewCommand,
  lostNodes: readonly string[],
): Promise<readonly NodeLoad[]> {
  const { request, services } = command;
  const unusable = await services.unusableNodes.listAll(request);
  return services.placer.listNodes(
    request,
    [...request.exclude, ...unusable, ...lostNodes],
    getBuildProfile(command),
  );
}

/** Returns what placement needs to know about a build command, or undefined for any other command. */
export function getBuildProfile({
  request,
  dryCompilation,
  services,
}: NewCommand): BuildProfile | undefined {
  const { isRecipe, isWarmUp, expectedCpuMs } = request;
  if (!isRecipe || isWarmUp) return undefined;
  return { expectedCpuMs, cachedNodes: services.warmNodes.list(dryCompilation?.[0]) };
}
