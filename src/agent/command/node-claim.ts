/** Obtains and holds a command's slot in the build throttle, and its reservation on a node. */
import { type ChosenNode, isRemote } from '../../core/command/placement.ts';
import type { CommandEffect, CommandEvent, JobOutcome } from '../../core/command/transition.ts';
import type { BuildProfile } from '../../core/wire/build-profile.ts';
import { checkLocalOnly } from '../filesystem/local-only.ts';
import { createLocalDirectories } from '../filesystem/mounts/node-directories.ts';
import { noReservation, type ReservationHandle } from '../placement/daemon-connection.ts';
import { createPendingNotifier } from '../placement/pending-notice.ts';
import type { RecipeSlot } from '../recipes/build-throttle.ts';
import type { NodeLoad } from '../../core/placement/build-load.ts';
import type { Invocation } from './invocation.ts';

/** One command's claim on the cluster. Most methods perform the `CommandEffect` of their name. */
export interface NodeClaim {
  /** Waits until the command may be placed, and resolves to its first event. */
  admit(): Promise<CommandEvent>;
  requestNode(effect: Extract<CommandEffect, { type: 'request-node' }>): Promise<CommandEvent>;
  announce(placement: ChosenNode): void;
  requeue(lostNodes: readonly string[]): Promise<CommandEvent>;
  getReservation(): ReservationHandle;
  /** Releases the reservation, or withdraws a pending command from the queue. */
  releaseNode(outcome?: JobOutcome): void;
  releaseSlot(): void;
}

/** Creates a claim that holds nothing yet. */
export function createNodeClaim(invocation: Invocation, isFinished: () => boolean): NodeClaim {
  const { request, notifier, services } = invocation;
  const { placer, unusableNodes, warmUps } = services;
  let slot: RecipeSlot | undefined;
  let reservation = noReservation;
  let needsLocalNode = false;
  const onQueued = (queued: ReservationHandle) => void (reservation = queued);
  const pending =
    request.wait && createPendingNotifier(request, notifier.notify, { isFinished, onQueued });
  return {
    async admit() {
      slot = acquireSlot(invocation);
      // An orphan may hold the very resources that this command is about to wait for.
      services.transportRecords.stopOrphans(() => ({
        ...services.environment,
        ...request.environment,
      }));
      await slot?.granted;
      if (request.isLocalOnly) return { type: 'kept-local' };
      needsLocalNode = checkLocalOnly(request, notifier);
      const problem = unusableNodes.getNodesToSkip(request)?.message;
      return { type: 'admitted', unusableNodes: await unusableNodes.listAll(request), problem };
    },
    async requestNode({ excluded, scope }) {
      const isClusterUnusable = unusableNodes.getNodesToSkip(request)?.isClusterWideFailure;
      const isLocalOnly = isClusterUnusable || needsLocalNode || scope !== 'any';
      const build = scope === 'fallback' ? undefined : getBuildProfile(invocation);
      const profile = build && { ...build, ...services.buildThrottle.getActivity() };
      const placement = await placer.requestNode(
        request,
        new Set(excluded),
        isLocalOnly,
        pending,
        profile,
      );
      reservation = placement.reservation ?? noReservation;
      if (placement.kind !== 'refused' && !isFinished()) {
        const { node, nodesToWarm, explanation = [] } = placement;
        slot?.recordNode(node);
        pending?.onPlaced(placement);
        if (nodesToWarm?.length) warmUps.start(nodesToWarm, request, services.countClients());
        for (const line of explanation) notifier.notify(line);
        if (!isRemote(placement)) await createLocalDirectories(request, notifier.notify);
      }
      return { type: 'placed', placement };
    },
    announce({ notice, reminder }) {
      if (notice) notifier.notifyOncePerBuild(notice);
      notifier.notifyOnce('dshd', reminder);
      notifier.notifyOnce('directories', unusableNodes.getNodesToSkip(request)?.message);
    },
    async requeue(lostNodes) {
      await slot?.requeue(() => listBuildNodes(invocation, lostNodes));
      return { type: 'resumed' };
    },
    getReservation: () => reservation,
    releaseNode(outcome) {
      reservation.release(outcome);
      reservation = noReservation;
    },
    releaseSlot() {
      slot?.release();
      slot = undefined;
    },
  };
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
  const { isRecipe, isWarmUp, expectedCpuMs, dryCompilation } = request;
  if (!isRecipe || isWarmUp) return undefined;
  return { expectedCpuMs, cachedNodes: services.warmNodes.list(dryCompilation?.[0]) };
}
