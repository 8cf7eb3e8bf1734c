/** Keeps the rules of one file server in step with the commands that use it. */
import type { ControlCommand } from '../../../core/wire/file-server.ts';
import type { CommandRules } from '../../../export-policy/export-policy.ts';

/**
 * Applies a command's rules, and returns a function that withdraws them. Call that function once
 * all the command's processes have exited.
 */
export type SessionRules = (rules: CommandRules) => () => void;

/**
 * Creates the tracker for a server that has no rules yet. It sends only differences, so a series of
 * similar commands causes no traffic.
 *
 * @param send Sends a control command. Commands must take effect in order.
 */
export function createSessionRules(send: (command: ControlCommand) => void): SessionRules {
  const commandCounts = new Map<CommandRules, number>();
  let appliedLists: readonly CommandRules[] = [];
  let applied = new Set<string>();

  function update(): void {
    const lists = [...commandCounts.keys()];
    const isUnchanged =
      lists.length === appliedLists.length && appliedLists.every((each) => lists.includes(each));
    if (isUnchanged) return;

    const needed = new Set(lists.flat());
    for (const rule of needed) {
      if (!applied.has(rule)) send(`add-rule ${rule}`);
    }
    for (const rule of applied) {
      if (!needed.has(rule)) send(`remove-rule ${rule}`);
    }
    appliedLists = lists;
    applied = needed;
  }

  return (rules) => {
    commandCounts.set(rules, (commandCounts.get(rules) ?? 0) + 1);
    update();
    return () => {
      commandCounts.set(rules, commandCounts.get(rules)! - 1);
      if (commandCounts.get(rules) === 0) commandCounts.delete(rules);
      // An unused server answers no requests, so the last command's rules can stay for the next.
      if (commandCounts.size > 0) update();
    };
  };
}
