/**
 * The `sim` step of `test.mjs`. It simulates clusters with injected faults, and checks that the
 * simulator detects deliberate bugs (mutations) in src/core. The random seeds are fixed, and a
 * failed simulation prints the command that replays it.
 */
import { execaNode } from 'execa';
import { log } from '../build/process.mjs';

const isCi = process.env.DSH_TEST_MODE === 'ci';
const suites = isCi
  ? [['faults', '--seeds', '10']]
  : [['faults', '--seeds', '1000'], ['faults', '--nodes', '40', '--seeds', '4'], ['mutations']];
for (const args of suites) {
  log(`npm run sim -- ${args.join(' ')}`);
  const { failed } = await execaNode('tools/sim/bootstrap.mjs', args, {
    stdio: 'inherit',
    reject: false,
  });
  if (failed) process.exitCode = 1;
}
if (isCi) {
  log('skipped in CI: 990 of 1,000 small clusters, the large ones, and the mutation tests');
}
