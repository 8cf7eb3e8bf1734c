/** The state that a command keeps across all attempts to run it. */
import type { FinalFrame, Frame } from '../core/wire/frame.ts';
import { getWatchablePid } from './filesystem/fence.ts';
import { createCommandHistory } from './placement/command-history.ts';
import type { Reservation } from './placement/daemon-connection.ts';
import type { Placer } from './placement/request-node.ts';
import type { BuildThrottle, NodeLoad, RecipeSlot } from './recipes/build-throttle.ts';
import { findBuildPid, isOutputCaptured } from './recipes/local-processes.ts';
import { createRecipeOutput } from './recipes/recipe-output.ts';
import type { WarmUps } from './recipes/warm-up.ts';
import { createRelay } from './relay.ts';
import { createReplayBuffer } from './replay-buffer.ts';
import type { JobRequest } from './request.ts';
import type { LostCommand } from './retry.ts';
import type { Invocation } from './invocation.ts';
import type { NodeServices } from './run-on-node.ts';
import type { TransportRecords } from './transport/orphans.ts';

/** The agent-wide services that all commands share. */
export interface Services extends NodeServices {
  readonly placer: Placer;
  readonly transportRecords: TransportRecords;
  readonly buildThrottle: BuildThrottle;
  /** The throttle for recipe commands that must run locally. */
  readonly localThrottle: BuildThrottle;
  readonly warmUps: WarmUps;
  /** Returns the number of connected clients. */
  countClients(): number;
  /** Returns true the first time it sees a key. Used to suppress repeated notices. */
  isFirstTime(key: string): boolean;
}

/** All that the agent knows about one command. */
export interface CommandState extends Invocation, LostCommand {
  /** The slot in the build throttle, if dsh-make submitted this command. */
  readonly slot: RecipeSlot | undefined;
  readonly services: Services;
  reservation: Reservation | undefined;
  /** The final frame that the client receives if no other node is left. */
  failure: FinalFrame | undefined;
  /**
   * With -v, a notice that says why the previous node failed. The notice is shown when the next
   * node is tried.
   */
  previousFailureNotice: string | undefined;
  /** The nodes on which the command was lost, and after which it is being retried. */
  readonly lostNodes: string[];
  /** Set while the client is trying to take a resource lock. */
  onLockResult?: (isAcquired: boolean) => void;
}

/** Creates the state of a new command. A recipe command also requests its slot. */
export function createCommandState(
  request: JobRequest,
  sendToClient: (frame: Frame) => void,
  services: Services,
): CommandState {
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
  const history = createCommandHistory(request, services.warmNodes);
  const invocation: CommandState = {
    slot: acquireSlot({ request, history, services }),
    history,
    output,
    replay,
    request,
    relay,
    reply,
    notifyOnce(topic, message) {
      if (message && services.isFirstTime(`${request.session} ${topic}`))
        notify(invocation, message);
    },
    services,
    node: '',
    reservation: undefined,
    failure: undefined,
    previousFailureNotice: undefined,
    lostNodes: [],
    isBetweenAttempts: false,
    isAbandoned: false,
  };
  return invocation;
}

type NewCommand = Pick<CommandState, 'request' | 'history' | 'services'>;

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
export function listBuildNodes(
  { request, history, services }: NewCommand,
  lostNodes: readonly string[],
): Promise<readonly NodeLoad[]> {
  const unusable = services.unusableNodes.getNodesToSkip(request)?.nodes ?? [];
  return services.placer.listNodes(
    request,
    [...request.exclude, ...unusable, ...lostNodes],
    history?.getProfile(),
  );
}

/** Shows a notice to the command's user. */
export function notify({ reply }: Invocation, message: string): void {
  reply({ type: 'notice', message });
}

/** Shows a notice for each command, but only for the first of a build. */
export function notifyOncePerBuild(invocation: Invocation, message: string): void {
  const { request } = invocation;
  if (request.isRecipe || request.isUnderMake || request.history?.isBuild)
    invocation.notifyOnce(`${findBuildPid(getWatchablePid(request))} ${message}`, message);
  else notify(invocation, message);
}
