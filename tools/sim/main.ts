/**
 * Defines the command line of `npm run sim`. Each suite runs the daemon's real logic (`src/core`)
 * in virtual time, and compares the results with goals. A goal is a limit that a result must meet,
 * so that regressions are caught.
 */
import { writeFileSync } from 'node:fs';
import { InvalidArgumentError } from '@commander-js/extra-typings';
import { createProgram, formatExamples } from '../../src/cli/program.ts';
import { integer } from '../../src/cli/option-values.ts';
import { runBuildSuite } from './build-throttle.ts';
import { runDisseminationSuite } from './dissemination.ts';
import { faultClassNames } from './faults/fault-classes.ts';
import { runMutationSuite } from './faults/mutations.ts';
import { runAsWorker, runFaultSuite, WORKER_COMMAND } from './faults/suite.ts';
import { selectWorkloads, runPlacementSuite } from './placement/suite.ts';
import { workloads } from './placement/workloads.ts';
import { formatRows, type Row } from './report.ts';
import { runFairShareSuite } from './fair-share.ts';
import { runGpuQueueSuite } from './gpu-queue.ts';

const parsePositiveInteger = integer(1, 999_999_999);
const workloadNames = workloads.map(({ name }) => name);

const program = createProgram('sim')
  .description('Simulate clusters in virtual time. Exits with 1 if a goal is missed.')
  .addHelpText(
    'after',
    formatExamples(
      ['Compare the placement strategies over three seeds', 'npm run sim -- placement --seeds 3'],
      ['Replay one trial', 'npm run sim -- faults --seed 35 --seeds 1 --without loss,crash'],
    ),
  );

addSeededSuite('placement', 'compare placement strategies on synthetic workloads', 10)
  .option('--nodes <n>', 'run only workloads with this many nodes', parsePositiveInteger)
  .option('--workloads <names>', 'run only these workloads', listOf(workloadNames))
  .action((options, command) => {
    if (selectWorkloads(options).length === 0) {
      command.error(`no selected workload has ${options.nodes} nodes`);
    }
    reportResults(runPlacementSuite(options, log), options);
  });

addSeededSuite('gpu-queue', 'compare GPU queueing with an ideal central queue', 10).action(
  (options) => reportResults(runGpuQueueSuite(options, log), options),
);

addSeededSuite('fair-share', 'compare fair share with first come, first served', 3).action(
  (options) => reportResults(runFairShareSuite(options, log), options),
);

addSeededSuite('build', 'compare the build throttle with fixed values of make -j', 5).action(
  (options) => reportResults(runBuildSuite(options, log), options),
);

addSeededSuite('dissemination', 'measure how fast load reports spread', 1)
  .option('--nodes <n>', 'simulate only a cluster of this size', parsePositiveInteger)
  .action((options) => reportResults(runDisseminationSuite(options, log), options));

addSeededSuite('faults', 'inject faults and check the invariants', 1000)
  .option('--nodes <n>', 'simulate only clusters of this size', parsePositiveInteger)
  .option('--without <classes>', 'omit these classes of faults', listOf(faultClassNames))
  .action(async (options) => reportResults(await runFaultSuite(options, log), options));

addSuite('mutations', 'check that the invariants detect injected bugs').action(async (options) =>
  reportResults(await runMutationSuite(log), options),
);

program.command(WORKER_COMMAND, { hidden: true }).action(runAsWorker);

await program.parseAsync();

function addSuite(name: string, description: string) {
  return program
    .command(name)
    .description(description)
    .option('--json <file>', 'also write the results to this file');
}

function addSeededSuite(name: string, description: string, defaultSeeds: number) {
  return addSuite(name, description)
    .option('--seed <n>', 'the first seed', parsePositiveInteger, 1)
    .option('--seeds <n>', 'the number of seeds', parsePositiveInteger, defaultSeeds);
}

/** Returns a parser for a comma-separated subset of `choices`. */
function listOf(choices: readonly string[]): (text: string) => string[] {
  return (text) => {
    const names = text.split(',');
    if (names.every((name) => choices.includes(name))) return names;
    throw new InvalidArgumentError(`expected one or more of ${choices.join(',')}`);
  };
}

function reportResults(rows: readonly Row[], { json }: { readonly json?: string }): void {
  if (json !== undefined) writeFileSync(json, `${JSON.stringify(rows, undefined, 1)}\n`);
  const missed = rows.filter(({ met }) => met === false).length;
  const withGoals = rows.filter(({ met }) => met !== null).length;
  process.stdout.write(`${formatRows(rows)}${withGoals - missed} of ${withGoals} goals met\n`);
  if (missed > 0) process.exitCode = 1;
}

function log(line: string): void {
  process.stderr.write(`${line}\n`);
}
