/** The variables and files that a script or a step starts with. */
import { mkdirSync, openSync, constants } from 'node:fs';
import { hostname } from 'node:os';
import { dirname } from 'node:path';
import { readUser } from '../system/user.ts';
import { indexOf, type JobRun, numberOf, type Streams } from './job.ts';
import type { Given } from './options.ts';
import type { Resources } from './resources.ts';
import { spool } from './spool.ts';

type Variables = NodeJS.ProcessEnv;

/** The caller's variables for a new job. Those of a job around the caller are left out. */
export function variablesOfCall(name: string, resources: Resources): Variables {
  const ofJob = process.env['DSH_SLURM_SPOOL']
    ? /^SLURMD?_|_VISIBLE_DEVICES$|^DSH_HOLDS_CPUS$/
    : /^SLURM_JOB_?ID$/;
  return {
    ...Object.fromEntries(Object.entries(process.env).filter(([each]) => !ofJob.test(each))),
    ...resources.variables,
    DSH_SLURM: '1',
    DSH_SLURM_SPOOL: spool,
    SLURM_CLUSTER_NAME: 'dsh',
    SLURM_JOB_NAME: name,
    SLURM_JOB_USER: readUser().name,
    SLURM_SUBMIT_DIR: process.cwd(),
    SLURM_SUBMIT_HOST: hostname(),
  };
}

export function variablesOfRun(each: JobRun): Variables {
  const { id, array, name, partition } = each.job;
  const [first = 0, second = first + 1] = array?.indices ?? [];
  return withPrefix({
    JOB_ID: numberOf(each),
    JOBID: numberOf(each),
    JOB_NAME: name,
    JOB_PARTITION: partition,
    ...(each.run.restarts > 0 && { RESTART_COUNT: each.run.restarts }),
    ...(array && {
      ARRAY_JOB_ID: id,
      ARRAY_TASK_ID: indexOf(each)!,
      ARRAY_TASK_COUNT: array.indices.length,
      ARRAY_TASK_MIN: first,
      ARRAY_TASK_MAX: array.indices.at(-1)!,
      ARRAY_TASK_STEP: second - first,
    }),
  });
}

/** Call it on the node. */
export function variablesOfTask(rank: number): Variables {
  const node = hostname();
  const ofNode = { NODELIST: node, JOB_NODELIST: node, NNODES: 1, JOB_NUM_NODES: 1, NODEID: 0 };
  return { ...withPrefix({ ...ofNode, PROCID: rank, LOCALID: rank }), SLURMD_NODENAME: node };
}

export function withPrefix(values: Readonly<Record<string, string | number>>): Variables {
  return Object.fromEntries(
    Object.entries(values).map(([name, value]) => [`SLURM_${name}`, String(value)]),
  );
}

/** What --export leaves of the variables, and adds. Those of a login, of the job and of its GPUs always stay. */
export function exportVariables(variables: Variables, exported: string): Variables {
  const lasting =
    /^(SLURM|DSH_|(PATH|HOME|USER|LOGNAME|SHELL|CUDA_DEVICE_ORDER)$)|_VISIBLE_DEVICES$/;
  const items = [...exported.matchAll(/([^,=]+)(?:=(?:"([^"]*)"|'([^']*)'|([^,]*)))?/g)].map(
    ([, name, ...values]) =>
      [name!, values.find((each) => each !== undefined) ?? variables[name!]] as const,
  );
  const isAll = items.some(([name]) => name.toUpperCase() === 'ALL');
  return Object.fromEntries([
    ...Object.entries(variables).filter(([name]) => isAll || lasting.test(name)),
    ...items,
  ]);
}

export function readStreams(given: Given): Streams {
  const mode = given.read(
    'open-mode',
    (text) => /^(append|truncate)$/.exec(text)?.[0],
    'append or truncate',
  );
  const path = (name: string): string | undefined =>
    given.get(name)?.replace(/^none$/i, '/dev/null');
  return {
    input: path('input'),
    output: path('output'),
    error: path('error'),
    isAppended: mode === 'append',
  };
}

/** Returns the three descriptors; those of this process where no file is named. Errors go where the output goes. */
export function openStreams(
  { input, output, error, isAppended }: Streams,
  variables: Variables,
): [number, number, number] {
  const { O_WRONLY, O_CREAT, O_APPEND, O_TRUNC } = constants;
  function create(pattern: string): number {
    const path = fillPattern(pattern, variables);
    mkdirSync(dirname(path), { recursive: true });
    // Several tasks may write to one file.
    return openSync(path, O_WRONLY | O_CREAT | O_APPEND | (isAppended ? 0 : O_TRUNC));
  }
  const named = output ? create(output) : undefined;
  return [
    input ? openSync(fillPattern(input, variables), 'r') : 0,
    named ?? 1,
    error ? create(error) : (named ?? 2),
  ];
}

/** `slurm-%A_%3a.out`. A backslash turns all patterns off. */
export function fillPattern(pattern: string, variables: Variables): string {
  if (pattern.includes('\\')) return pattern.replace(/\\(.?)/gs, '$1');
  const { SLURM_JOB_ID: id, SLURM_STEP_ID: step } = variables;
  const values: Variables = {
    '%': '%',
    A: variables['SLURM_ARRAY_JOB_ID'] ?? id,
    a: variables['SLURM_ARRAY_TASK_ID'] ?? String(2 ** 32 - 2),
    J: step === undefined ? id : `${id}.${step}`,
    j: id,
    N: variables['SLURMD_NODENAME'],
    n: '0',
    s: step ?? 'batch',
    t: variables['SLURM_PROCID'],
    u: readUser().name,
    x: variables['SLURM_JOB_NAME'],
  };
  return pattern.replace(/%(\d{0,2})(.)/g, (whole, width: string, letter: string) => {
    const value = values[letter] ?? whole;
    return /^\d+$/.test(value) ? value.padStart(Number(width), '0') : value;
  });
}
