/** `npm run bench -- …`: compares dsh with other tools that do the same. See `docs/benchmarks.md`. */
import { writeFileSync } from 'node:fs';
import { cpus, release, totalmem } from 'node:os';
import { parseArgs } from 'node:util';
import { cleanUpOnSignal } from '../lab/signals.ts';
import { benchApart } from './apart.ts';
import { benchBuild } from './build.ts';
import { benchCold } from './cold.ts';
import { benchUsage } from './command-usage.ts';
import { benchDaemon } from './daemon.ts';
import { benchDispatch } from './dispatch.ts';
import { benchEndurance } from './endurance.ts';
import { benchFiles } from './files.ts';
import { benchGate } from './gate.ts';
import { benchGrowth } from './growth.ts';
import { benchKernel } from './kernel.ts';
import { benchTable } from './large-table.ts';
import { benchMemory } from './memory.ts';
import { formatTable, type RecordedRow, type Row } from './row.ts';
import { type Extent, openSetting, type Setting } from './setting.ts';
import { benchNfs } from './nfs.ts';
import { benchOnce } from './once.ts';
import { benchOwner } from './owner.ts';
import { benchSame } from './same-builds.ts';
import { benchStream } from './stream.ts';
import { benchTerminal } from './terminal.ts';
import { benchThroughput } from './throughput.ts';
import { benchTunnels } from './tunnels.ts';
import { benchView } from './view.ts';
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

const usage = `usage: npm run bench -- BENCH… [--json FILE] [--quick] [--minutes N] [--only NAME] [--jobs N]
       BENCH is one of ${Object.keys(benches).join(' ')}, or all
       --minutes is how long endurance takes: 30
       --only and --jobs: in kernel and build, just this contender, and with this -j: --only dsh-make --jobs 10`;

async function main(words: readonly string[]): Promise<void> {
  const { names, json, ...extent } = parseWords(words);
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
  process.stdout.write(`${describeRun(words)}\n`);
}

function parseWords(words: readonly string[]): Extent & {
  readonly names: readonly string[];
  readonly json: string | undefined;
} {
  const { values, positionals } = parseArgs({
    args: [...words],
    options: {
      json: { type: 'string' },
      quick: { type: 'boolean', default: false },
      minutes: { type: 'string' },
      only: { type: 'string' },
      jobs: { type: 'string' },
    },
    allowPositionals: true,
  });
  const names = positionals.includes('all') ? Object.keys(benches) : positionals;
  const unknown = names.find((name) => !Object.hasOwn(benches, name));
  if (unknown !== undefined || names.length === 0) {
    throw new Error(
      `${unknown === undefined ? 'no bench named' : `no bench ${unknown}`}\n${usage}`,
    );
  }
  return {
    names,
    json: values.json,
    isQuick: values.quick,
    minutes: readNumber('--minutes', values.minutes),
    only: values.only,
    jobs: readNumber('--jobs', values.jobs),
  };
}

function readNumber(option: string, text: string | undefined): number | undefined {
  const number = text === undefined ? undefined : Number(text);
  if (number === undefined || number > 0) return number;
  throw new Error(`${option} takes a number above 0, not ${text}`);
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
  const memory = `${Math.round(totalmem() / 2 ** 30)} GiB`;
  const model = processors[0]?.model.trim() ?? 'unknown';
  return [
    `npm run bench -- ${words.join(' ')}`,
    new Date().toISOString().slice(0, 10),
    `${processors.length} x ${model}, ${memory}, Linux ${release()}, Node.js ${process.version}`,
  ].join('; ');
}

try {
  await main(process.argv.slice(2));
} catch (error) {
  process.stderr.write(`bench: ${(error as Error).message}\n`);
  process.exitCode = 1;
}
