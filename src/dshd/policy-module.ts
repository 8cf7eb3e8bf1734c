/** Finds a policy by its name, or loads the user's own from a file with an absolute path. */
import { isAbsolute } from 'node:path';
import { pathToFileURL } from 'node:url';
import * as v from 'valibot';
import { builtinPolicies, type Policy } from '../core/placement/cost.ts';
import { validate } from '../core/schema.ts';
import { describeError, type Log } from './log.ts';

/** Throws an Error of one line. */
export async function loadPolicy(nameOrPath: string, log: Log): Promise<Policy> {
  const builtin = Object.hasOwn(builtinPolicies, nameOrPath) && builtinPolicies[nameOrPath];
  if (builtin) return builtin;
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
  'expected a function cost(candidate, wishes), or an object that has one',
);

type PolicyFunction = v.InferOutput<typeof policySchema>['cost'];

function toPolicy(exported: unknown, path: string, log: Log): Policy {
  const input = typeof exported === 'function' ? { cost: exported } : exported;
  const result = validate(policySchema, input);
  if (!result.ok) throw new Error(`--policy '${path}': default export: ${result.reason}`);
  const { name = path, cost, terms } = result.value;
  const complain = (what: string): void => log(`policy ${path}: ${what}; the node is not used`);
  return { name, cost: guard(cost, complain), ...(terms && { terms: guardTerms(terms) }) };
}

/** Terms are only displayed, so if they fail, none are shown. */
function guardTerms(terms: PolicyFunction): NonNullable<Policy['terms']> {
  return (candidate, wishes) => {
    try {
      const found = terms({ ...candidate }, { ...wishes });
      const entries = typeof found === 'object' && found !== null ? Object.entries(found) : [];
      return Object.fromEntries(entries.filter(([, value]) => Number.isFinite(value)));
    } catch {
      return {};
    }
  };
}

/** If a policy throws or returns no number, the node is not used; the daemon keeps running. */
function guard(cost: PolicyFunction, complain: (what: string) => void): Policy['cost'] {
  let lastFault = '';
  return (candidate, wishes) => {
    let fault: string;
    try {
      // Pass copies, so that a policy cannot change the daemon's own data.
      const value = cost({ ...candidate }, { ...wishes });
      if (typeof value === 'number') return value;
      fault = `it returned ${typeof value} for ${candidate.name}, expected a number`;
    } catch (error) {
      fault = `it threw for ${candidate.name}: ${describeError(error)}`;
    }
    // The policy runs for every node at every choice, so report a repeated fault only once.
    if (fault !== lastFault) complain(fault);
    lastFault = fault;
    return Number.NaN;
  };
}
