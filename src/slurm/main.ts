/**
 * The commands of Slurm, on top of `dsh --detach` (docs/internals/decisions/0025-slurm-commands.md).
 *
 *     sbatch ──▶ spool ◀──▶ scheduler ──▶ dsh --detach ══▶ batch ──▶ the script ──▶ srun ──▶ step
 *                  └──▶ squeue, sacct                      (on the node)
 */
import { openOwnDirectory } from '../system/private-directory.ts';
import { printLine } from '../system/print.ts';
import { runBatch } from './batch-script.ts';
import { sacct } from './commands/sacct.ts';
import { sbatch } from './commands/sbatch.ts';
import { scancel } from './commands/scancel.ts';
import { scontrol } from './commands/scontrol.ts';
import { sinfo } from './commands/sinfo.ts';
import { squeue } from './commands/squeue.ts';
import { srun } from './commands/srun.ts';
import { runScheduler } from './scheduler.ts';
import { spool } from './spool.ts';

/** Returns the exit status, or the lines to print. A thrown Error is one line for the user. */
type Program = (words: readonly string[]) => Promise<number | readonly string[]>;

const programs: Readonly<Record<string, Program>> = {
  sbatch,
  srun,
  squeue,
  scancel,
  sacct,
  sinfo,
  scontrol,
  scheduler: runScheduler,
  batch: runBatch,
};

/** Tools choose their options by it. The tests compare with this release. */
const VERSION = 'slurm 22.05.8';

function main(name: string, words: readonly string[]): ReturnType<Program> {
  if (!Object.hasOwn(programs, name)) throw new Error('dsh has no such command of Slurm');
  if (words[0] === '--version' || words[0] === '-V') return Promise.resolve([VERSION]);
  if (name === 'sbatch' || name === 'srun') expectText(words);
  openOwnDirectory(spool);
  return programs[name]!(words);
}

/** Node.js has replaced other bytes, so the job would get something else. */
function expectText(words: readonly string[]): void {
  const isChanged = (text = ''): boolean => text.includes('\uFFFD');
  const found =
    words.find((word) => isChanged(word)) ??
    Object.keys(process.env).find((each) => isChanged(process.env[each]));
  if (found) throw new Error(`${found}: expected UTF-8 in arguments and variables`);
}

const [name = '', ...words] = process.argv.slice(2);
process.on('uncaughtException', ({ message }) => {
  printLine(2, `${name}: error: ${message}`);
  process.exit(1);
});
const result = await main(name, words);
if (typeof result === 'number') process.exitCode = result;
else if (result.length > 0) printLine(1, result.join('\n'));
