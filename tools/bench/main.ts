/** `npm run bench -- …`: compares dsh with other tools that do the same. See `docs/benchmarks.md`. */
import { writeFileSync } from 'node:fs';
import { cpus, release, totalmem } from 'node:os';
import { Argument, InvalidArgumentError } from '@commander-js/extra-typings';
import prettyBytes from 'pretty-bytes';
import { cleanUpOnSignal } from '../lab/signal-cleanup.ts';
import { createProgram, formatExamples } from '../../src/cli/program.ts';
import { integer } from '../../src/cli/option-values.ts';
import { benchApart } from './benchmarks/kernel-latency.ts';
import { benchBuild } from './benchmarks/lua-build.ts';
import { benchCold } from './cold.ts';
import { benchUsage } from './benchmarks/cpu-overhead.ts';
import { benchDaemon } from './benchmarks/daemon.ts';
import { benchDispatch } from './benchmarks/dispatch.ts';
import { benchEndurance } from './endurance.ts';
import { benchFiles } from './benchmarks/file-forwarding.ts';
import { benchGate } from './gate.ts';
import { benchGrowth } from './growth.ts';
import { benchKernel } from './benchmarks/kernel-build.ts';
import { benchTable } from './large-table.ts';
import { benchMemory } from './memory.ts';
import { writeReport } from './report.ts';
import { formatTable, type RecordedRow, type Row } from './result-row.ts';
import { type Extent, openSetting, type Setting } from './context.ts';
import { benchNfs } from './benchmarks/nfs.ts';
import { benchOnce } from './once.ts';
import { benchOwner } from './owner.ts';
import { benchSame } from './benchmarks/identical-builds.ts';
import { benchStream } from './benchmarks/stream.ts';
import { benchTerminal } from './terminal.ts';
import { benchThroughput } from './benchmarks/throughput.ts';
import { benchTunnels } from './tunnels.ts';
import { benchView } from './benchmarks/workloads.ts';
import { benchWay } from './way.ts';

const benches: Readonly<Record<string, (setting: Setting) => Promise<readonly Row[]>>> = {
  dispatch: benchDispatch,
  throughput: benchThroughput,
  build: benchBuild,
  kernel: benchKernel,
  apart: benchApart,
  same: benchSame,
  files: benchFiles,
  gate: benchGate,
  owner: benchOwner,
  tunnels: benchTunnels,
  growth: benchGrowth,
  stream: benchStream,
  cold: benchCold,
  daemon: benchDaemon,
  endurance: benchEndurance,
  memory: benchMemory,
  nfs: benchNfs,
  once: benchOnce,
  table: benchTable,
  terminal: benchTerminal,
  usage: benchUsage,
  view: benchView,
  way: benchWay,
};

const program = createProgram('bench')
  .description('Compare dsh with other tools. docs/benchmarks.md describes each benchmark.')
  .addArgument(
    new Argument('<benchmark...>', 'what to run').choices([...Object.keys(benches), 'all']),
  )
  .option('--json <file>', 'also write the results to this file')
  .option('--quick', 'only check that the benchmarks work; the results mean nothing')
  .option('--minutes <n>', 'the duration of endurance (default: 30)', positiveNumber)
  .option('--only <name>', 'in kernel and build, measure only this tool')
  .option('--jobs <n>', 'in kernel and build, use this -j', integer(1, 100_000))
  .addHelpText(
    'after',
    formatExamples(
      ['Measure how fast commands start', 'npm run bench -- dispatch --json dispatch.json'],
      ['Measure one tool in one build', 'npm run bench -- build --only dsh-make --jobs 10'],
    ),
  )
  .action((names, { json, quick = false, minutes, only, jobs }) => {
    const selected = names.includes('all') ? Object.keys(benches) : names;
    return runBenches(selected, { isQuick: quick, minutes, only, jobs }, json);
  });

program
  .command('report')
  .description('write result files into the tables of the documentation')
  .argument('<file...>', 'files written by --json')
  .action(writeReport);

async function runBenches(names: readonly string[], extent: Extent, json?: string): Promise<void> {
  const { isQuick, minutes } = extent;
  const more = [
    ...(isQuick ? ['--quick'] : []),
    ...(minutes === undefined ? [] : ['--minutes', String(minutes)]),
  ];
  const rows: RecordedRow[] = [];
  for (const name of names) {
    const found = await runBench(name, extent).catch((error: Error) => {
      // Go on: the other benchmarks may work.
      process.stderr.write(`bench: ${name}: ${error.message}\n`);
      process.exitCode = 1;
      return [];
    });
    if (found.length > 0) process.stdout.write(`${formatTable(found)}\n`);
    const run = describeRun([name, ...more]);
    rows.push(...found.map((row) => ({ ...row, run })));
    // Write after each benchmark, so that a failure does not lose hours of results.
    if (json !== undefined) writeFileSync(json, `${JSON.stringify(rows, null, 2)}\n`);
  }
  process.stdout.write(`${describeRun(process.argv.slice(2))}\n`);
}

function positiveNumber(text: string): number {
  if (Number(text) > 0) return Number(text);
  throw new InvalidArgumentError('expected a number above 0');
}

async function runBench(name: string, extent: Extent): Promise<readonly Row[]> {
  const missing = process.env['DSH_BENCH_LEFT_OUT']?.split(',').filter(Boolean) ?? [];
  const setting = openSetting(extent, missing);
  const cleanUp = cleanUpOnSignal(setting.close);
  setting.say(`${name}${extent.isQuick ? ', quick: the figures mean nothing' : ''}`);
  try {
    return await benches[name]!(setting);
  } finally {
    await cleanUp.finish();
  }
}

/** The command, the date and the machine: figures mean nothing without these. */
function describeRun(words: readonly string[]): string {
  const processors = cpus();
  const memory = prettyBytes(totalmem(), { binary: true, maximumFractionDigits: 0 });
  const model = processors[0]?.model.trim() ?? 'unknown';
  return [
    `npm run bench -- ${words.join(' ')}`,
    new Date().toISOString().slice(0, 10),
    `${processors.length} x ${model}, ${memory}, Linux ${release()}, Node.js ${process.version}`,
  ].join('; ');
}

try {
  await program.parseAsync();
} catch (error) {
  process.stderr.write(`bench: ${(error as Error).message}\n`);
  process.exitCode = 1;
}
