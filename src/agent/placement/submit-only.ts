/** Lets a submit-only node run its own commands when no other node can. */
import type { Placer } from './request-node.ts';

/**
 * Returns a placer that falls back to a submit-only local node, with a notice. The fallback does not
 * apply to a command with -H, --wait or --fallback=fail.
 */
export function addSubmitOnlyFallback(placer: Placer): Placer {
  return {
    ...placer,
    async requestNode(request, excluded, ...rest) {
      const placement = await placer.requestNode(request, excluded, ...rest);
      if (placement.kind !== 'refused' || !placement.isSubmitOnly) return placement;
      if (request.only.length > 0 || request.wait || request.requireCluster) return placement;
      const local = await placer.requestNode(request, excluded, true, undefined);
      if (local.kind === 'refused') return placement;
      const notice = `no other node can run the command; running locally, although ${local.node} is submit-only (see dshctl status)`;
      return { ...local, notice };
    },
  };
}
