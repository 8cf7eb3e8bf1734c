/** Loads the placement policy: a built-in one by name, or a user's JavaScript module by path. */
import { isAbsolute } from 'node:path';
import { pathToFileURL } from 'node:url';
import * as v from 'valibot';
import { builtinPolicies } from '../../core/placement/cost.ts';
import { orUndefined } from '../../core/result.ts';
import { validate } from '../../core/schema.ts';
import { describeError } from '../../os/system-error.ts';
import type { Log } from '../log.ts';
import type { DaemonPolicy } from '../../core/state/placement-state.ts';

/**
 * Returns the built-in policy that `nameOrPath` names. If `nameOrPath` is an absolute path, loads
 * the policy from that module instead.
 *
 * @throws If the name is unknown, or the module fails to load or has an invalid default export.
 */
export async function loadPlacementPolicy(nameOrPath: string, log: Log): Promise<DaemonPolicy> {
  if (Object.hasOwn(builtinPolicies, nameOrPath)) return builtinPolicies[nameOrPath]!;
  if (!isAbsolute(nameOrPath)) {
    const names = Object.keys(builtinPolicies).join(', ');
    throw new Error(`--policy '${nameOrPath}': expected one of ${names}, or the path of a module`);
  }

  let exported: unknown;
  try {
    const module: { readonly default?: unknown } = await import(pathToFileURL(nameOrPath).href);
    exported = module.default;
  } catch (error) {
    throw new Error(`--policy '${nameOrPath}': cannot be loaded: ${describeError(error)}`, {
      cause: error,
    });
  }
  return toPolicy(exported, nameOrPath, log);
}

const policySchema = v.object(
  { name: v.optional(v.string()), cost: v.function(), terms: v.optional(v.function()) },
  'expected a function cost(candidate, constraints), or an object that has one',
);

type PolicyFunction = v.InferOutput<typeof policySchema>['cost'];

function toPolicy(exported: unknown, path: string, log: Log): DaemonPolicy {
  const input = typeof exported === 'function' ? { cost: exported } : exported;
  const result = validate(policySchema, input);
  if (!result.ok) throw new Error(`--policy '${path}': default export: ${result.reason}`);

  const { name = path, cost, terms } = result.value;
  const logError = (message: string): void => log(`policy ${path}: ${message}; skipping the node`);
  return {
    name,
    cost: wrapCostFunction(cost, logError),
    ...(terms && { terms: wrapTermsFunction(terms) }),
  };
}

/**
 * Wraps a policy's `terms` function, which breaks a cost down into named terms. The components
 * are used only for display, so if `terms` throws, the wrapper returns no components.
 */
function wrapTermsFunction(terms: PolicyFunction): NonNullable<DaemonPolicy['terms']> {
  return (candidate, constraints) =>
    orUndefined(() => {
      const components = terms({ ...candidate }, { ...constraints });
      const entries =
        typeof components === 'object' && components !== null ? Object.entries(components) : [];
      return Object.fromEntries(entries.filter(([, value]) => Number.isFinite(value)));
    }) ?? {};
}

/**
 * Wraps a policy's `cost` function. If `cost` throws or returns a non-number, the wrapper returns
 * NaN, so that the node is skipped and the daemon keeps running.
 */
function wrapCostFunction(
  cost: PolicyFunction,
  logError: (message: string) => void,
): DaemonPolicy['cost'] {
  let lastProblem = '';
  return (candidate, constraints) => {
    let problem: string;
    try {
      // Pass copies, so that a policy cannot change the daemon's own data.
      const value = cost({ ...candidate }, { ...constraints });
      if (typeof value === 'number') return value;
      problem = `it returned ${typeof value} for ${candidate.name}, expected a number`;
    } catch (error) {
      problem = `it threw for ${candidate.name}: ${describeError(error)}`;
    }
    // The policy runs for every node in every placement, so log a repeated error only once.
    if (problem !== lastProblem) logError(problem);
    lastProblem = problem;
    return Number.NaN;
  };
}
