/**
 * The entry point of the Slurm-compatible commands, which translate between Slurm's syntax and the
 * job service (docs/internals/jobs.md). `step` is internal, and runs on the job's node.
 */
import { restoreHiddenVariables } from '../os/processes/hidden-variables.ts';
import { printLine } from '../os/streams/print.ts';
import { sacct } from './commands/sacct.ts';
import { sbatch } from './commands/sbatch.ts';
import { scancel } from './commands/scancel.ts';
import { scontrol } from './commands/scontrol.ts';
import { sinfo } from './commands/sinfo.ts';
import { squeue } from './commands/squeue.ts';
import { runAllocationStep, srun } from './commands/srun.ts';

/**
 * A Slurm command, which returns its exit status or the lines to print. The message of a thrown
 * error is shown to the user.
 */
type Program = (args: readonly string[]) => Promise<number | readonly string[]>;

const programs: Readonly<Record<string, Program>> = {
  sbatch,
  srun,
  squeue,
  scancel,
  sacct,
  sinfo,
  scontrol,
  step: runAllocationStep,
};

/**
 * The output of --version. It names the Slurm release that dsh's tests compare against. Workflow
 * tools read the version to decide which options to use.
 */
const VERSION = 'slurm 22.05.8';

function main(name: string, args: readonly string[]): ReturnType<Program> {
  if (!Object.hasOwn(programs, name)) throw new Error('dsh does not provide this Slurm command');
  if (args[0] === '--version' || args[0] === '-V') return Promise.resolve([VERSION]);
  if (name === 'sbatch' || name === 'srun') checkUtf8(args);
  return programs[name]!(args);
}

/**
 * Rejects arguments and environment variables that are not valid UTF-8. Node.js has already
 * replaced the invalid bytes with U+FFFD, so the job would receive altered values.
 */
function checkUtf8(args: readonly string[]): void {
  const isAltered = (text = ''): boolean => text.includes('\uFFFD');
  const found =
    args.find((arg) => isAltered(arg)) ??
    Object.keys(process.env).find((each) => isAltered(process.env[each]));
  if (found) throw new Error(`${found}: expected UTF-8 in arguments and environment variables`);
}

restoreHiddenVariables();
const [name = '', ...args] = process.argv.slice(2);
process.on('uncaughtException', (error) => {
  printLine(2, `${name}: error: ${error.message}`);
  process.exit(1);
});
void Promise.try(main, name, args).then((result) => {
  if (typeof result === 'number') process.exitCode = result;
  else if (result.length > 0) printLine(1, result.join('\n'));
});
