/**
 * `npm run test:sim`: simulates clusters with faults, and checks that planted bugs are noticed. The
 * seeds are fixed, and a failed trial prints the command that replays it.
 */
import { appendFileSync } from 'node:fs';
import { run, say } from './run.mjs';

const isCi = Boolean(process.env.DSH_TEST_CI);
const suites = [
  ['faults', '--seeds', isCi ? '50' : '1000'],
  ['faults', '--nodes', '40', '--seeds', isCi ? '1' : '4'],
  ...(isCi ? [] : [['mutations']]),
];
const isPassed = suites.map((words) => {
  say(`npm run sim -- ${words.join(' ')}`);
  return run(['node', 'scripts/sim.mjs', ...words]);
});
if (isCi) {
  const lines = [
    'skipped: too slow for CI; run `npm run test:all`',
    '  the simulator: 950 of 1,000 small clusters, 3 of 4 large ones, and the planted bugs\n',
  ];
  appendFileSync(process.env.DSH_TEST_SUMMARY ?? '/dev/stderr', lines.join('\n'));
}
process.exit(isPassed.every(Boolean) ? 0 : 1);
