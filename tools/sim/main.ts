/**
 * `npm run sim -- SUITE …`: runs the shipped core in virtual time and compares the results with
 * goals.
 */
import { writeFileSync } from 'node:fs';
import { InvalidArgumentError } from '@commander-js/extra-typings';
import { createProgram, formatExamples } from '../../src/cli/program.ts';
import { integer } from '../../src/cli/option-values.ts';
import { runBuilds } from './build-throttle.ts';
import { runDissemination } from './dissemination.ts';
import { faultClassNames } from './faults/fault-classes.ts';
import { runMutations } from './faults/mutations.ts';
import { runAsWorker, runFaults, WORKER_COMMAND } from './faults/suite.ts';
import { chooseWorkloads, runPlacement } from './placement/suite.ts';
import { workloads } from './placement/workloads.ts';
import { formatRows, type Row } from './report.ts';
import { runWaiting } from './gpu-queue.ts';

const count = integer(1, 999_999_999);
const workloadNames = workloads.map(({ name }) => name);

const program = createProgram('sim')
  .description('Simulate clusters in virtual time. Exits with 1 if a goal is missed.')
  .addHelpText(
    'after',
    formatExamples(
      ['Compare the placement rules over three seeds', 'npm run sim -- placement --seeds 3'],
      ['Replay one trial', 'npm run sim -- faults --seed 35 --seeds 1 --without loss,end'],
    ),
  );

addSeededSuite('placement', 'compare placement rules on synthetic workloads', 10)
  .option('--nodes <n>', 'run only workloads with this many nodes', count)
  .option('--case <names>', 'run only these workloads', listOf(workloadNames))
  .action((options, command) => {
    if (chooseWorkloads(options).length === 0) {
      command.error(`no selected workload has ${options.nodes} nodes`);
    }
    report(runPlacement(options, log), options);
  });

addSeededSuite('waiting', 'compare queueing with an ideal central queue', 10).action((options) =>
  report(runWaiting(options, log), options),
);

addSeededSuite('build', 'compare the build throttle with fixed job counts', 5).action((options) =>
  report(runBuilds(options, log), options),
);

addSeededSuite('dissemination', 'measure how fast load records spread', 1)
  .option('--nodes <n>', 'simulate only a cluster of this size', count)
  .action((options) => report(runDissemination(options, log), options));

addSeededSuite('faults', 'inject faults and check the invariants', 1000)
  .option('--nodes <n>', 'simulate only clusters of this size', count)
  .option('--without <classes>', 'omit these classes of faults', listOf(faultClassNames))
  .action(async (options) => report(await runFaults(options, log), options));

addSuite('mutations', 'check that the invariants catch planted bugs').action(async (options) =>
  report(await runMutations(log), options),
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
    .option('--seed <n>', 'the first seed', count, 1)
    .option('--seeds <n>', 'the number of seeds', count, defaultSeeds);
}

/** Returns a parser for a comma-separated subset of `choices`. */
function listOf(choices: readonly string[]): (text: string) => string[] {
  return (text) => {
    const names = text.split(',');
    if (names.every((name) => choices.includes(name))) return names;
    throw new InvalidArgumentError(`expected some of ${choices.join(',')}`);
  };
}

function report(rows: readonly Row[], { json }: { readonly json?: string }): void {
  if (json !== undefined) writeFileSync(json, `${JSON.stringify(rows, undefined, 1)}\n`);
  const missed = rows.filter(({ met }) => met === false).length;
  const judged = rows.filter(({ met }) => met !== null).length;
  process.stdout.write(`${formatRows(rows)}${judged - missed} of ${judged} goals met\n`);
  if (missed > 0) process.exitCode = 1;
}

function log(line: string): void {
  process.stderr.write(`${line}\n`);
}
