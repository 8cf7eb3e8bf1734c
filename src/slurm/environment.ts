/** Builds the environment and opens the standard streams of a batch script or job step. */
import { mkdirSync, openSync, constants } from 'node:fs';
import { hostname } from 'node:os';
import { dirname } from 'node:path';
import { parseArray } from '../core/detached/array-indices.ts';
import type { JobTask } from '../core/detached/job.ts';
import { isWithin } from '../core/text/path.ts';
import { readUser } from '../os/user.ts';
import { findJobDirectory, getBatchOptions, type Streams } from './job.ts';
import type { ParsedOptions } from './options.ts';
import { jobVariables } from './job-variables.ts';
import type { Resources } from './resources.ts';

type Environment = NodeJS.ProcessEnv;

/** What Slurm substitutes for the array index of a job that is not an array. */
const NO_ARRAY_INDEX = 2 ** 32 - 2;
/** Captures an item of --export: a name, and a value in double quotes, single quotes or none. */
const EXPORT_ITEM = /([^,=]+)(?:=(?:"([^"]*)"|'([^']*)'|([^,]*)))?/g;

const user = readUser().name;

/**
 * Returns the environment for a new job, based on the current one. If sbatch runs inside a job, the
 * variables that describe that outer job are omitted.
 */
export function submissionEnvironment(resources: Resources): Environment {
  const omitted = process.env['DSH_SLURM_JOB'] ? jobVariables : ['SLURM_JOB_ID', 'SLURM_JOBID'];
  const inherited = Object.entries(process.env).filter(
    ([name, value]) => !omitted.includes(name) && !(name === 'TMPDIR' && isJobScratch(value!)),
  );
  return {
    ...Object.fromEntries(inherited),
    ...resources.allocationEnvironment,
    SLURM_CLUSTER_NAME: 'dsh',
    SLURM_JOB_USER: user,
    SLURM_SUBMIT_DIR: process.cwd(),
    SLURM_SUBMIT_HOST: hostname(),
  };
}

/** Returns whether a path is in the TMPDIR of the job in which this process runs, which ends with it. */
function isJobScratch(path: string): boolean {
  const directory = findJobDirectory();
  return directory !== undefined && isWithin(path, directory);
}

/** What a job's runner has found on its node. */
export interface NodeFacts {
  readonly host: string;
  readonly uid: string;
  readonly gid: string;
  /** The job's node-local directory. */
  readonly jobDirectory: string;
  readonly environment: Environment;
}

/** Returns the environment of a batch script. */
export function jobEnvironment({ job, task }: JobTask, node: NodeFacts): Environment {
  const { cpus } = task.grant ?? job.constraints;
  const { exported, partition, account, qos } = getBatchOptions(job);
  const { indices } = parseArray(job.array ?? '') ?? {};
  const [first = 0, second = first + 1] = indices ?? [];
  const inherited = applyExport(withoutThreadCount(node.environment), exported);
  const gpus = inherited['SLURM_GPUS_ON_NODE'] && listGrantedGpus(inherited).join();
  return {
    ...withThreadCount(inherited, cpus),
    // Scripts use the variable unguarded, because Slurm always sets it.
    TMPDIR: inherited['TMPDIR'] || `${node.jobDirectory}/tmp`,
    HOSTNAME: node.host,
    ...jobIdentityEnvironment({ job, task }),
    ...taskEnvironment(0, node.host),
    ...withSlurmPrefix({
      JOBID: task.number,
      JOB_PARTITION: partition,
      JOB_UID: node.uid,
      JOB_GID: node.gid,
      GTIDS: 0,
      ...(account && { JOB_ACCOUNT: account }),
      ...(qos && { JOB_QOS: qos }),
      ...(gpus && { JOB_GPUS: gpus }),
      ...(job.dependency && { JOB_DEPENDENCY: job.dependency }),
      CPUS_ON_NODE: cpus,
      JOB_CPUS_PER_NODE: cpus,
      ...(task.earlierAttempts.length > 0 && { RESTART_COUNT: task.earlierAttempts.length }),
      ...(indices && {
        ARRAY_TASK_COUNT: indices.length,
        ARRAY_TASK_MIN: first,
        ARRAY_TASK_MAX: indices.at(-1)!,
        ARRAY_TASK_STEP: second - first,
      }),
    }),
  };
}

/** Returns the node's numbers of the GPUs that dsh has granted. AMD's runtime counts anew for CUDA. */
export function listGrantedGpus(environment: Environment): string[] {
  const devices = environment['AMD_VISIBLE_DEVICES'] ?? environment['CUDA_VISIBLE_DEVICES'];
  return devices?.split(',') ?? [];
}

/**
 * Sets OMP_NUM_THREADS, which nproc and most numerical libraries obey, unless the user has set it.
 * DSH_THREADS tells steps and nested jobs which value is dsh's own.
 */
export function withThreadCount(environment: Environment, cpus: number): Environment {
  const { OMP_NUM_THREADS: current, DSH_THREADS: own } = environment;
  if (current && current !== own) return environment;
  return { ...environment, OMP_NUM_THREADS: String(cpus), DSH_THREADS: String(cpus) };
}

/** Removes dsh's own thread count, so that an equal one from --export counts as the user's. */
function withoutThreadCount(environment: Environment): Environment {
  const { OMP_NUM_THREADS: current, DSH_THREADS: own, ...others } = environment;
  return current === own ? others : environment;
}

/** Returns the variables that identify a job in filename patterns. */
export function jobIdentityEnvironment({ job, task: { number, index } }: JobTask): Environment {
  return {
    SLURM_JOB_ID: String(number),
    SLURM_JOB_NAME: job.name,
    ...(index !== undefined && {
      SLURM_ARRAY_JOB_ID: String(job.id),
      SLURM_ARRAY_TASK_ID: String(index),
    }),
  };
}

/** Returns the SLURM_* environment variables of one task on a host. */
export function taskEnvironment(rank: number, node = hostname()): Environment {
  const nodeVariables = {
    NODELIST: node,
    JOB_NODELIST: node,
    NNODES: 1,
    JOB_NUM_NODES: 1,
    NODEID: 0,
  };
  return {
    ...withSlurmPrefix({ ...nodeVariables, PROCID: rank, LOCALID: rank }),
    SLURMD_NODENAME: node,
  };
}

/** Converts `values` to environment variables whose names start with `SLURM_`. */
export function withSlurmPrefix(values: Readonly<Record<string, string | number>>): Environment {
  return Object.fromEntries(
    Object.entries(values).map(([name, value]) => [`SLURM_${name}`, String(value)]),
  );
}

/**
 * Applies the value of --export (`exportOption`) to an environment: keeps the variables that the
 * option selects, and adds those that it defines. Login variables such as PATH and HOME, and the
 * Slurm, dsh and GPU variables, are always kept.
 */
export function applyExport(environment: Environment, exportOption: string): Environment {
  const alwaysExportedPattern =
    /^(SLURM|DSH_|(PATH|HOME|USER|LOGNAME|SHELL|CUDA_DEVICE_ORDER)$)|_VISIBLE_DEVICES$/;
  const items = [...exportOption.matchAll(EXPORT_ITEM)].map(([, name = '', ...values]) => {
    const assigned = values.find((each) => each !== undefined);
    return [name, assigned ?? environment[name]] as const;
  });
  const isAll = items.some(([name]) => name.toUpperCase() === 'ALL');
  return Object.fromEntries([
    ...Object.entries(environment).filter(([name]) => isAll || alwaysExportedPattern.test(name)),
    ...items,
  ]);
}

/** Returns the files that --input, --output, --error and --open-mode specify. */
export function parseStreams(options: ParsedOptions): Streams {
  const mode = options.match('open-mode', /^(append|truncate)$/, 'append or truncate');
  const path = (name: string): string | undefined =>
    options.get(name)?.replace(/^none$/i, '/dev/null');
  return {
    input: path('input'),
    output: path('output'),
    error: path('error'),
    isAppended: mode === 'append',
  };
}

/**
 * Opens stdin, stdout and stderr and returns their descriptors. If no file is specified for a
 * stream, this process's own stream is used. The exception is stderr, which goes to stdout's file
 * if there is one.
 */
export function openStreams(
  { input, output, error, isAppended }: Streams,
  environment: Environment,
): [number, number, number] {
  const { O_WRONLY, O_CREAT, O_APPEND, O_TRUNC } = constants;
  function openOutputFile(pattern: string): number {
    const path = expandFilenamePattern(pattern, environment);
    mkdirSync(dirname(path), { recursive: true });
    // Several tasks may write to one file.
    return openSync(path, O_WRONLY | O_CREAT | O_APPEND | (isAppended ? 0 : O_TRUNC));
  }

  const outputDescriptor = output ? openOutputFile(output) : undefined;
  return [
    input ? openSync(expandFilenamePattern(input, environment), 'r') : 0,
    outputDescriptor ?? 1,
    error ? openOutputFile(error) : (outputDescriptor ?? 2),
  ];
}

/**
 * Expands a filename pattern such as `slurm-%A_%3a.out`. A backslash anywhere disables all
 * substitution.
 *
 * @see sbatch(1), "filename pattern"
 */
export function expandFilenamePattern(pattern: string, environment: Environment): string {
  if (pattern.includes('\\')) return pattern.replace(/\\(.?)/gs, '$1');
  const { SLURM_JOB_ID: id, SLURM_STEP_ID: step } = environment;
  const values: Environment = {
    '%': '%',
    A: environment['SLURM_ARRAY_JOB_ID'] ?? id,
    a: environment['SLURM_ARRAY_TASK_ID'] ?? String(NO_ARRAY_INDEX),
    J: step === undefined ? id : `${id}.${step}`,
    j: id,
    N: environment['SLURMD_NODENAME'],
    n: '0',
    s: step ?? 'batch',
    t: environment['SLURM_PROCID'],
    u: user,
    x: environment['SLURM_JOB_NAME'],
  };
  return pattern.replace(/%(\d{0,2})(.)/g, (whole, width: string, letter: string) => {
    const value = values[letter] ?? whole;
    return /^\d+$/.test(value) ? value.padStart(Number(width), '0') : value;
  });
}
