/** How many functions and files of the agent one warm command runs: what a reader must follow. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { projectDirectory } from '../lab/project-paths.ts';
import { waitUntil } from '../lab/wait.ts';
import { findAgents, startBenchLab, warmUp } from './bench-lab.ts';
import { single } from './statistics.ts';
import { makeRow, type Row } from './result-row.ts';
import type { Setting } from './context.ts';

/** At each SIGUSR2, the agent writes which functions have run since the last one. */
const recorder = `
const session = new (require('node:inspector').Session)();
session.connect();
session.post('Profiler.enable');
session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: false });
process.on('SIGUSR2', () => session.post('Profiler.takePreciseCoverage', (_, { result }) => {
  const own = result.filter(({ url }) => url.endsWith('/dist/agent.cjs'));
  const ran = own.flatMap((each) => each.functions).filter((each) => each.ranges[0].count > 0);
  require('node:fs').writeFileSync(__filename + '.json', JSON.stringify(ran));
}));`;

/** The least of these counts, since the agent's timers may run as well. */
const RUNS = 10;

type RanFunction = { readonly ranges: readonly [{ readonly startOffset: number }] };

export async function benchWay(setting: Setting): Promise<readonly Row[]> {
  const lab = await startBenchLab(setting, { hosts: 2 });
  const hook = `${setting.directory}/recorder.cjs`;
  writeFileSync(hook, recorder);
  const program = `${projectDirectory}/dist/agent.cjs`;
  const socket = `${lab.host('h1').directory}/agent.sock`;
  void lab.runFrom('h1', [process.execPath, '-r', hook, program, '--agent', socket]);
  await waitUntil('the agent', () => existsSync(socket));

  async function takeFunctions(): Promise<readonly RanFunction[]> {
    writeFileSync(`${hook}.json`, '');
    for (const { pid } of findAgents(lab.host('h1'))) process.kill(pid, 'SIGUSR2');
    await waitUntil('the record', () => readFileSync(`${hook}.json`, 'utf8').endsWith(']'));
    return JSON.parse(readFileSync(`${hook}.json`, 'utf8')) as readonly RanFunction[];
  }

  await warmUp(lab, 'h1', ['h2', 'h2', 'h2']);
  const runs: (readonly RanFunction[])[] = [];
  while (runs.length < RUNS) {
    await takeFunctions();
    await warmUp(lab, 'h1', ['h2']);
    runs.push(await takeFunctions());
  }
  const functions = runs.toSorted((a, b) => a.length - b.length)[0]!;
  // The bundle has the name of each source file above its code.
  const files = [...readFileSync(program, 'utf8').matchAll(/^\/\/ (src\/.*\.ts)$/gm)];
  const ran = functions.map(
    ({ ranges: [{ startOffset }] }) => files.findLast(({ index }) => index < startOffset)?.[1],
  );
  return [
    makeRow(['way', 'functions of a warm command'], single(functions.length), ''),
    makeRow(['way', 'their files'], single(new Set(ran).size), ''),
  ];
}
