/** Provides the export policy's rules to all commands, so that the home directory is scanned only once. */
import {
  type CommandRules,
  createRuleFinder,
  type RuleFinder,
} from '../../../export-policy/export-policy.ts';
import type { LocalMounts } from '../../../os/mounts/local-mounts.ts';
import type { ForwardingOptions } from './session.ts';

let findRules: RuleFinder | undefined;

/** Returns a command's rules. Rejects like a `RuleFinder`. `home` must be the same in every call. */
export function findCommandRules(
  { home, context, allowedPaths }: Pick<ForwardingOptions, 'home' | 'context' | 'allowedPaths'>,
  mounts: LocalMounts,
): Promise<CommandRules> {
  findRules ??= createRuleFinder(home);
  return findRules(context, allowedPaths, mounts);
}
