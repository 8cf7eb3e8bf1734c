/**
 * The command line of `npm run bench`, which compares dsh with similar tools. See
 * `docs/benchmarks.md`.
 */
import { writeFileSync } from 'node:fs';
import { cpus, release, totalmem } from 'node:os';
import { Argument, Option } from '@commander-js/extra-typings';
import prettyBytes from 'pretty-bytes';
import { cleanUpOnSignal } from '../lab/signal-cleanup.ts';
import { createProgram, formatExamples } from '../../src/cli/program.ts';
import { integer } from '../../src/cli/option-values.ts';
import { benchLinks } from './benchmarks/links.ts';
import { LINKS, WORKLOADS } from './links/results.ts';
import { benchLocalhost } from './benchmarks/localhost.ts';
import { benchLuaBuild } from './benchmarks/lua-build.ts';
import { benchDaemon } from './benchmarks/daemon.ts';
import { benchDatasets } from './benchmarks/datasets.ts';
import { benchDispatch } from './benchmarks/dispatch.ts';
import { benchHandover } from './benchmarks/handover.ts';
import { benchJobs } from './benchmarks/jobs.ts';
import { benchKernel } from './benchmarks/kernel-build.ts';
import { benchLargeFiles } from './benchmarks/large-files.ts';
import { benchQueue } from './benchmarks/queue.ts';
import { benchStartUp } from './benchmarks/start-up.ts';
import { benchSync } from './benchmarks/sync.ts';
import { writeReport } from './report.ts';
import {
  type Conditions,
  formatConditions,
  formatTable,
  type RecordedRun,
  type ResultRow,
} from './result-row.ts';
import { type BenchOptions, createContext, type BenchContext } from './context.ts';
import { benchNfs } from './benchmarks/nfs.ts';
import { benchIdenticalBuilds } from './benchmarks/identical-builds.ts';
import { benchScaling } from './benchmarks/scaling.ts';
import { benchSetup } from './benchmarks/setup.ts';
import { benchStream } from './benchmarks/stream.ts';
import { benchSweep } from './benchmarks/sweep.ts';

const benchmarks: Readonly<
  Record<string, (context: BenchContext) => Promise<readonly ResultRow[]>>
> = {
  dispatch: benchDispatch,
  'start-up': benchStartUp,
  jobs: benchJobs,
  queue: benchQueue,
  handover: benchHandover,
  sync: benchSync,
  sweep: benchSweep,
  build: benchLuaBuild,
  kernel: benchKernel,
  scaling: benchScaling,
  // Checks that dsh-make produces the same files as make.
  same: benchIdenticalBuilds,
  links: benchLinks,
  datasets: benchDatasets,
  'large-files': benchLargeFiles,
  localhost: benchLocalhost,
  stream: benchStream,
  daemon: benchDaemon,
  nfs: benchNfs,
  setup: benchSetup,
};

const program = createProgram('bench')
  .description('Compare dsh with other tools. docs/benchmarks.md describes each benchmark.')
  .addArgument(
    new Argument('<benchmark...>', 'what to run').choices([...Object.keys(benchmarks), 'all']),
  )
  .option('--json <file>', 'also write the results to this file')
  .option('--quick', 'only check that the benchmarks work; the results are meaningless')
  .option('--only <name>', 'in kernel, build and same, measure only this tool or package')
  .option('--checkout <directory>', 'on hosts that share nothing, install this built checkout')
  .addOption(
    new Option('--link <name...>', 'in links, kernel and localhost, use only these links').choices(
      LINKS,
    ),
  )
  .addOption(new Option('--workload <name...>', 'in links, run only these').choices(WORKLOADS))
  .option('--limit <seconds>', 'in links, stop slow runs after this time', integer(1, 300))
  .option(
    '--jobs <n>',
    'in the kernel and build benchmarks, pass this -j to make',
    integer(1, 100_000),
  )
  .option(
    '--rounds <n>',
    'in kernel, build, scaling and localhost, time each tool this often',
    integer(1, 100),
  )
  .option('--estimate-baseline', 'in kernel and build, derive the time on one node from CPU time')
  .addHelpText(
    'after',
    formatExamples(
      ['Measure the latency of a short command', 'npm run bench -- dispatch --json dispatch.json'],
      ['Measure one tool in one build', 'npm run bench -- build --only dsh-make --jobs 10'],
    ),
  )
  .action((names, { json, quick = false, link, workload, limit, estimateBaseline, ...rest }) => {
    const selected = names.includes('all') ? Object.keys(benchmarks) : names;
    const linkOptions = { links: link, workloads: workload, limitSeconds: limit };
    const switches = { isQuick: quick, isBaselineEstimated: estimateBaseline };
    return runBenchmarks(selected, { ...switches, ...rest, ...linkOptions }, json);
  });

program
  .command('report')
  .description('store results in docs/benchmarks, and update the charts and tables')
  .argument('<file...>', 'files written by --json')
  .action((files) => writeReport(files));

async function runBenchmarks(
  names: readonly string[],
  options: BenchOptions,
  jsonFile?: string,
): Promise<void> {
  const flags = [
    ...(options.isQuick ? ['--quick'] : []),
    ...(options.only ? ['--only', options.only] : []),
    ...(options.jobs ? ['--jobs', String(options.jobs)] : []),
    ...(options.rounds ? ['--rounds', String(options.rounds)] : []),
    ...(options.isBaselineEstimated ? ['--estimate-baseline'] : []),
    ...(options.links ? ['--link', ...options.links] : []),
    ...(options.workloads ? ['--workload', ...options.workloads] : []),
    ...(options.limitSeconds ? ['--limit', String(options.limitSeconds)] : []),
  ];
  const runs = new Map<string, RecordedRun>();
  for (const name of names) {
    const run = describeRun([name, ...flags]);
    const saveRows = (rows: readonly ResultRow[]): void => {
      runs.set(name, { ...run, rows });
      const json = JSON.stringify([...runs.values()], null, 2);
      if (jsonFile !== undefined) writeFileSync(jsonFile, `${json}\n`);
    };
    const results = await runBenchmark(name, { ...options, saveRows }).catch((error: Error) => {
      // Continue, because the other benchmarks may still work.
      process.stderr.write(`bench: ${name}: ${error.message}\n`);
      process.exitCode = 1;
      return runs.get(name)?.rows ?? [];
    });
    if (results.length > 0) {
      process.stdout.write(`${formatTable(results)}\n${formatConditions(run)}\n`);
    }
    saveRows(results);
  }
}

async function runBenchmark(name: string, options: BenchOptions): Promise<readonly ResultRow[]> {
  // `bootstrap.mjs` sets this variable to a list of the requirements that this computer does not
  // meet.
  const missing = process.env['DSH_BENCH_MISSING']?.split(',').filter(Boolean) ?? [];
  const context = createContext(options, missing);
  const cleanup = cleanUpOnSignal(context.close);
  context.log(`${name}${options.isQuick ? ' (--quick: the results are meaningless)' : ''}`);
  try {
    const rows = await benchmarks[name]!(context);
    if (rows.length === 0) throw new Error('nothing was measured');
    return rows;
  } finally {
    await cleanup.finish();
  }
}

function describeRun(args: readonly string[]): Conditions {
  const processors = cpus();
  const memory = prettyBytes(totalmem(), { binary: true, maximumFractionDigits: 0 });
  const model = processors[0]?.model.trim() ?? 'unknown';
  return {
    command: `npm run bench -- ${args.join(' ')}`,
    date: new Date().toISOString().slice(0, 10),
    system: `${processors.length} x ${model}, ${memory}, Linux ${release()}, Node.js ${process.version}`,
  };
}

try {
  await program.parseAsync();
} catch (error) {
  process.stderr.write(`bench: ${(error as Error).message}\n`);
  process.exitCode = 1;
}
