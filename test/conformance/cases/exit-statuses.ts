/** Conformance cases for exit statuses. */
import type { Case } from '../case.ts';

const statuses = [
  0, 1, 2, 3, 42, 64, 77, 100, 123, 124, 125, 126, 127, 128, 129, 130, 137, 143, 255,
];

/**
 * Cases in which the caller must see the command's exit status, including the statuses that dsh
 * also uses.
 */
export const exitStatusCases: readonly Case[] = [
  ...statuses.map((status) => ({
    name: `propagates status ${status}`,
    run: `exec $dsh sh -c 'exit ${status}'`,
    expected: { exit: status },
  })),
  {
    name: 'truncates the status to 8 bits',
    run: 'exec $dsh perl -e "exit 258"',
    expected: { exit: 2 },
  },
  {
    name: 'propagates the status along with stdout and stderr',
    run: "exec $dsh sh -c 'echo out; echo err >&2; exit 3'",
    expected: { exit: 3, stdout: 'out\n', stderr: 'err\n' },
  },
  {
    name: 'works in shell conditionals, loops and lists',
    run: 'if $dsh false; then echo a; fi; until $dsh true; do echo b; done; $dsh false || echo c; ! $dsh true; echo $?',
    expected: { stdout: 'c\n1\n' },
  },
  {
    name: 'aborts a script under set -e',
    run: 'set -e; $dsh true; echo on; $dsh false; echo never',
    expected: { exit: 1, stdout: 'on\n' },
  },
];
