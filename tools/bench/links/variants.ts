/** Adapts a standard workload to the options of dsh that keep files on the node. */
import { shellQuote } from '../../lab/configuration.ts';
import { type Workload, type WorkloadName, workloads } from '../../lab/workloads.ts';
import type { Method } from './results.ts';

/** A workload whose command includes dsh. It has its own directory, because it keeps remote state. */
export interface WorkloadVariant extends Workload {
  readonly method: Method;
  readonly directory: string;
}

const WRITE_HEAVY: readonly WorkloadName[] = ['tar', 'rm', 'configure', 'cargo', 'write'];

/** Returns the variants that make sense for a workload. */
export function listVariants(name: WorkloadName): WorkloadVariant[] {
  const variants: WorkloadVariant[] = [];
  if (WRITE_HEAVY.includes(name)) variants.push(withNodeDirectory(name));
  // --sync does not copy the repository.
  if (name !== 'git') variants.push(withSync(name));
  return variants;
}

/**
 * Returns the variant whose command runs in a node-local directory, and reads the caller's inputs
 * through links.
 */
function withNodeDirectory(name: WorkloadName): WorkloadVariant {
  const { setup = '', reset = '', command, check }: Workload = workloads[name];
  const dsh = 'dsh -q -H h2 --node-dir /tmp --node-dir .build env -C .build';
  return {
    method: 'node-dir',
    directory: `${name}-node-dir`,
    setup: `${setup}\nfor input in $(ls); do ${dsh} ln -s ../$input; done`,
    reset: `${dsh} bash -ec ${shellQuote(reset)}`,
    command: `${dsh} ${command}`,
    check: `${dsh} bash -c ${shellQuote(check)}`,
  };
}

/**
 * Returns the variant that uses `--sync`. Nothing is ignored, so all outputs are fetched. As for
 * rsync, the reset applies to both copies.
 */
function withSync(name: WorkloadName): WorkloadVariant {
  const workload: Workload = workloads[name];
  const dsh = 'dsh -q --sync -H h2';
  return {
    method: 'sync',
    directory: `${name}-sync`,
    // If the reset left no file, dsh would take the workspace for wiped, and upload the old output.
    setup: `touch README\n${workload.setup ?? ''}`,
    reset: `${dsh} bash -ec ${shellQuote(workload.reset ?? '')}`,
    command: `${dsh} ${workload.command}`,
    // Fetched files get the current time.
    check: name === 'tar' ? `! ${workload.check} 2>&1 | grep -v 'Mod time'` : workload.check,
  };
}
