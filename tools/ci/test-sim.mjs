/**
 * `npm run test:sim`: simulates clusters with faults, and checks that planted bugs are noticed. The
 * seeds are fixed, and a failed trial prints the command that replays it.
 */
import { execaNode } from 'execa';
import { say } from '../build/process.mjs';

const isCi = Boolean(process.env.DSH_TEST_CI);
const suites = [
  ['faults', '--seeds', isCi ? '50' : '1000'],
  ['faults', '--nodes', '40', '--seeds', isCi ? '1' : '4'],
  ...(isCi ? [] : [['mutations']]),
];
for (const args of suites) {
  say(`npm run sim -- ${args.join(' ')}`);
  const { failed } = await execaNode('tools/sim/bootstrap.mjs', args, {
    stdio: 'inherit',
    reject: false,
  });
  if (failed) process.exitCode = 1;
}
if (isCi)
  say('skipped in CI: 950 of 1,000 small clusters, 3 of 4 large ones, and the planted bugs');
