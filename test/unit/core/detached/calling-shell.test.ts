/** Tests which ancestors of `dshctl wait` may be the shell whose jobs it counts. */
import { expect, test } from 'vitest';
import { countCallingShells } from '../../../../src/core/detached/calling-shell.ts';

/** Each lineage lists the ancestors of dshctl. Parentheses mark a subshell. */
test.for([
  [['bash', 'sshd'], 'bash'],
  [['sh script', 'bash'], 'sh script'],
  [['(bash)', '(bash)', 'bash', 'tmux'], 'bash'],
  [['timeout 1h dshctl wait --all', '(sh script)', 'sh script', 'bash'], 'sh script'],
  [['sh script --all', 'bash'], 'sh script --all'],
  [['(bash)'], '(bash)'],
] as const)('in %j, the last candidate is %s', ([lines, expected]) => {
  const all = ['node dshctl.js wait --all', ...lines];
  const lineage = all.map((line) => ({ argv: line.split(' '), isSubshell: line.startsWith('(') }));
  expect(all[countCallingShells(lineage, ['wait', '--all']) - 1]).toBe(expected);
});
