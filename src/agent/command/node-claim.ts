/** Obtains and holds a command's slot in the build throttle, and its reservation on a node. */
import { type ChosenNode, isRemote } from '../../core/command/placement.ts';
import type { CommandEffect, CommandEvent, JobOutcome } from '../../core/command/transition.ts';
import { UNRESTRICTED } from '../../core/gpu-visibility.ts';
import { explainBuildNode } from '../../core/placement/build-node.ts';
import type { BuildProfile } from '../../core/wire/build-profile.ts';
import { checkLocalOnly } from '../filesystem/local-only.ts';
import { createLocalDirectories } from '../filesystem/mounts/node-directories.ts';
import { noReservation, type ReservationHandle } from '../placement/daemon-connection.ts';
import { createPendingNotifier, type PendingNotifier } from '../placement/pending-notice.ts';
import type { RecipeSlot } from '../recipes/build-throttle.ts';
import type { NodeLoad } from '../../core/placement/build-load.ts';
import {
  checkExclusions,
  type ExclusionCheck,
  hasExclusions,
} from '../../core/placement/exclusions.ts';
import { readConfiguredNodes } from '../../installation/membership.ts';
import { planLocalGpus, scheduleGpuNotice } from './gpu-visibility.ts';
import type { Invocation } from './invocation.ts';
import { admitToProject } from './synced-project.ts';

type NodeRequest = Extract<CommandEffect, { type: 'request-node' }>;

/** One command's claim on the cluster. Most methods perform the `CommandEffect` of their name. */
export class NodeClaim {
  readonly #invocation: Invocation;
  readonly #isFinished: () => boolean;
  readonly #pendingNotifier: PendingNotifier | undefined;
  #slot: RecipeSlot | undefined;
  #reservation = noReservation;
  #needsLocalNode = false;
  /** The node to which the project of a `--sync` command binds it. */
  #buildNode: string | undefined;
  /** What the command sees if its client runs it under the current placement. */
  #localGpus = UNRESTRICTED;

  /** Creates a claim that holds nothing yet. */
  constructor(invocation: Invocation, isFinished: () => boolean) {
    const { request, notifier } = invocation;
    this.#invocation = invocation;
    this.#isFinished = isFinished;
    if (request.wait) {
      this.#pendingNotifier = createPendingNotifier(request, notifier.notify, {
        isFinished,
        onQueued: (reservation) => {
          this.#reservation = reservation;
        },
      });
    }
  }

  /** Waits until the command may be placed, and resolves to its first event. */
  async admit(): Promise<CommandEvent> {
    const { request, notifier, services } = this.#invocation;
    const { transportRecords, unusableNodes } = services;
    this.#slot = acquireSlot(this.#invocation);
    // An orphan may hold the very resources that this command is about to wait for.
    transportRecords.stopOrphans(() => ({ ...services.environment, ...request.environment }));
    await this.#slot?.granted;
    if (request.isLocalOnly) return { type: 'kept-local' };

    const { refusal, notice } = await checkNewExclusions(this.#invocation);
    if (refusal) return { type: 'invalid', reason: refusal };
    if (notice) notifier.notifyOncePerBuild(notice);

    if (request.files === 'sync') {
      const buildNode = await admitToProject(this.#invocation);
      if (!buildNode.ok) return { type: 'invalid', reason: buildNode.reason };
      this.#buildNode = buildNode.value;
    } else {
      this.#needsLocalNode = checkLocalOnly(request, notifier);
    }
    return { type: 'admitted', unusableNodes: await unusableNodes.listAll(request) };
  }

  async requestNode({ excluded, scope }: NodeRequest): Promise<CommandEvent> {
    const { request, notifier, services } = this.#invocation;
    const skipped = services.unusableNodes.getNodesToSkip(request);
    // A command that the local node has refused gives the skipped nodes a chance after all.
    const isClusterUnusable =
      skipped?.isClusterWideFailure && skipped.nodes.every((node) => excluded.includes(node));
    const isLocalOnly = isClusterUnusable || this.#needsLocalNode || scope !== 'any';
    const build = scope === 'fallback' ? undefined : getBuildProfile(this.#invocation);
    const profile = build && { ...build, ...services.buildThrottle.getActivity() };

    const placement = await services.placer.requestNode(
      this.#buildNode ? { ...request, only: [this.#buildNode] } : request,
      new Set(excluded),
      isLocalOnly,
      this.#pendingNotifier,
      profile,
    );
    this.#reservation = placement.reservation ?? noReservation;
    if (placement.kind === 'refused' && this.#buildNode) {
      // The final message may be that of an earlier attempt, so it cannot carry this.
      this.#invocation.reply({ type: 'error', message: explainBuildNode(this.#buildNode) });
    }

    if (placement.kind !== 'refused' && !this.#isFinished()) {
      const { node, nodesToWarm = [], explanation = [] } = placement;
      this.#slot?.recordNode(node);
      this.#pendingNotifier?.onPlaced(placement);
      if (nodesToWarm.length > 0) {
        services.warmUps.start(nodesToWarm, request, services.countClients());
      }
      for (const line of explanation) notifier.notify(line);
      if (!isRemote(placement)) await createLocalDirectories(request, notifier.notify);
    }
    return { type: 'placed', placement };
  }

  announce(placement: ChosenNode): void {
    const { request, notifier, services } = this.#invocation;
    const { kind, notice, reminder } = placement;
    if (kind === 'client') this.#localGpus = planLocalGpus(this.#invocation, placement);
    if (notice) notifier.notifyOncePerBuild(notice);
    notifier.notifyOnce('dshd', reminder);
    notifier.notifyOnce('directories', services.unusableNodes.getNodesToSkip(request)?.message);
  }

  runInClient(node: string): void {
    const { reply } = this.#invocation;
    this.#reservation.reportStarted();
    for (const entry of this.#localGpus.variables) reply({ type: 'variable', entry });
    scheduleGpuNotice(this.#invocation, this.#localGpus);
    reply({ type: 'run-local', node });
  }

  async requeue(lostNodes: readonly string[]): Promise<CommandEvent> {
    await this.#slot?.requeue(() => listBuildNodes(this.#invocation, lostNodes));
    return { type: 'resumed' };
  }

  getReservation(): ReservationHandle {
    return this.#reservation;
  }

  /** Releases the reservation, or withdraws a pending command from the queue. */
  releaseNode(outcome?: JobOutcome): void {
    this.#reservation.release(outcome);
    this.#reservation = noReservation;
  }

  releaseSlot(): void {
    this.#slot?.release();
    this.#slot = undefined;
  }
}

function acquireSlot(invocation: Invocation): RecipeSlot | undefined {
  const { request, services } = invocation;
  if (!request.isRecipe || request.isWarmUp) return undefined;
  if (request.isLocalOnly) {
    return services.localThrottle.acquire(
      async () => [await services.placer.getLocalLoad(request)],
      request.stragglerMs,
    );
  }
  return services.buildThrottle.acquire(() => listBuildNodes(invocation, []), request.stragglerMs);
}

/** Checks the excluded names of a command that the user has just typed. A detached job was checked at submission. */
async function checkNewExclusions({ request, services }: Invocation): Promise<ExclusionCheck> {
  if (request.detached !== undefined || request.isWarmUp || !hasExclusions(request)) return {};
  const nodes = await services.placer.listNodeNames(request);
  return checkExclusions(request, nodes ?? readConfiguredNodes(request.environment));
}

/** Returns the nodes whose CPUs count for the build throttle. */
async function listBuildNodes(
  invocation: Invocation,
  lostNodes: readonly string[],
): Promise<readonly NodeLoad[]> {
  const { request, services } = invocation;
  const unusable = await services.unusableNodes.listAll(request);
  return services.placer.listNodes(
    request,
    [...request.exclude, ...unusable, ...lostNodes],
    getBuildProfile(invocation),
  );
}

/** Returns what placement needs to know about a build command, or undefined for any other command. */
function getBuildProfile({ request, services }: Invocation): BuildProfile | undefined {
  const { isRecipe, isWarmUp, expectedCpuMs } = request;
  if (!isRecipe || isWarmUp) return undefined;
  return { expectedCpuMs, cachedNodes: services.warmNodes.list() };
}
