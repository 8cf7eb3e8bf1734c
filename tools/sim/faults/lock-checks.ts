/** Checks invariant I11, which concerns the jobs of `resource-users.ts`. */
import type { Offer } from '../../../src/core/state/queue-state.ts';
import type { WorldNode } from '../world.ts';
import { sumResources } from './resource-users.ts';
import type { Check } from './scenario.ts';

/** The time after which a daemon that is not stalled must know of a lock: two idle samples. */
const DISCOVERY_MS = 2200;

/**
 * Checks I11: a node never offers dedicated CPUs or memory that a running job holds, whatever has
 * happened to that job's reservation. The kernel would refuse the second lock, but that safety net
 * is only for jobs that start at about the same time. After the last fault, no job may count twice.
 */
export const checkResourceLocks: Check = ({ world, resourceUsers, reportViolation }) => {
  const checkedOffers = new WeakSet<Offer>();
  return {
    onStep(daemon) {
      const { queue } = daemon.state()!;
      const knownBeforeMs = world.clock.nowMs() - DISCOVERY_MS;
      for (const offer of queue.offers) {
        if (checkedOffers.has(offer)) continue;
        checkedOffers.add(offer);
        if (daemon.stalledUntilMs() > knownBeforeMs) continue;
        if (!fits(world.nodes[world.indexOf(daemon.node.id)]!, offer, knownBeforeMs)) {
          reportViolation('I11', `${daemon.node.name} offered resources that running jobs hold`);
        }
      }
    },
    onSettled() {
      for (const { running } of resourceUsers.jobs) {
        const { foreignLocks = [] } = running?.target.daemon.state()!.reservations ?? {};
        if (foreignLocks.some(({ id }) => id === running!.lockId)) {
          reportViolation('I11', `${running!.target.node.name} counts a known job as foreign`);
        }
      }
    },
  };
};

/** Returns whether an offer fits beside the locks that were taken before `beforeMs`. */
function fits(
  { spec, resourceLocks }: WorldNode,
  { resources: offered }: Offer,
  beforeMs: number,
): boolean {
  const locks = [...resourceLocks].filter(([, atMs]) => atMs < beforeMs).map(([lock]) => lock);
  const cpus = offered.skipsCpuWait ? 0 : offered.cpus;
  const total = sumResources([...locks, { cpus, memoryBytes: offered.memoryBytes }]);
  return total.cpus <= spec.cpus && total.memoryBytes <= spec.totalBytes;
}
