/** Lists the environment variables that dsh sets to describe a Slurm job, by their exact names. */
import { ORIGIN_VARIABLE } from '../core/gpu-visibility.ts';

const suffixes = [
  ['JOB_ID', 'JOBID', 'JOB_NAME', 'JOB_PARTITION', 'RESTART_COUNT'],
  ['JOB_ACCOUNT', 'JOB_QOS', 'JOB_DEPENDENCY', 'JOB_UID', 'JOB_GID'],
  ['GTIDS', 'TASK_PID', 'LAUNCH_NODE_IPADDR'],
  ['ARRAY_JOB_ID', 'ARRAY_TASK_ID', 'ARRAY_TASK_COUNT'],
  ['ARRAY_TASK_MIN', 'ARRAY_TASK_MAX', 'ARRAY_TASK_STEP'],
  ['NODELIST', 'JOB_NODELIST', 'NNODES', 'JOB_NUM_NODES', 'NODEID'],
  ['NTASKS', 'NPROCS', 'NTASKS_PER_NODE', 'TASKS_PER_NODE', 'PROCID', 'LOCALID'],
  ['CPUS_ON_NODE', 'JOB_CPUS_PER_NODE', 'CPUS_PER_TASK', 'CPUS_PER_GPU'],
  ['MEM_PER_NODE', 'MEM_PER_CPU', 'MEM_PER_GPU'],
  [
    'GPUS',
    'GPUS_ON_NODE',
    'GPUS_PER_NODE',
    'GPUS_PER_TASK',
    'NTASKS_PER_GPU',
    'JOB_GPUS',
    'STEP_GPUS',
  ],
  ['STEP_ID', 'STEPID', 'STEP_NODELIST', 'STEP_NUM_NODES', 'STEP_NUM_TASKS', 'STEP_TASKS_PER_NODE'],
].flat();

/** What a nested job does not inherit. Similar names, such as SLURM_TMPDIR, are the user's. */
export const jobVariables: readonly string[] = [
  'SLURMD_NODENAME',
  ...suffixes.map((suffix) => `SLURM_${suffix}`),
  ...['AMD', 'CUDA', 'HIP', 'NVIDIA', 'ROCR'].map((prefix) => `${prefix}_VISIBLE_DEVICES`),
  ORIGIN_VARIABLE,
];
