/** Runs Python libraries that submit Slurm jobs against dsh's Slurm commands. */
import { describe, test } from 'vitest';
import { condaPrefix } from '../../../tools/provision/conda-environments.mjs';
import { batchTags, useBatchLab } from '../../fixtures/batch-lab.ts';

const submitit = `import submitit, time, pathlib
class Training(submitit.helpers.Checkpointable):
    runs = 0
    def __call__(self):
        self.runs += 1
        pathlib.Path("begun").touch()
        while self.runs == 1: time.sleep(0.1)
        return self.runs
executor = submitit.AutoExecutor("logs")
executor.update_parameters(timeout_min=60, gpus_per_node=1, slurm_partition="dev", slurm_array_parallelism=2)
print(executor.cluster, [job.result() for job in executor.map_array(pow, [2, 3, 4], [2, 2, 2])])
job = executor.submit(Training())
while not pathlib.Path("begun").exists(): time.sleep(0.1)
job._interrupt()
print(job.result())
executor.update_parameters(tasks_per_node=2)
print(executor.submit(lambda: submitit.JobEnvironment().global_rank).results())`;

// SLURMCluster has no defaults for the cores and the memory.
const dask = `import os
from dask_jobqueue import SLURMCluster
from distributed import Client
with SLURMCluster(cores=1, memory="500MB") as cluster, Client(cluster) as client:
    cluster.scale(jobs=2)
    client.wait_for_workers(2)
    print(sorted(client.run(os.getenv, "SLURM_JOB_ID").values()), sum(client.gather(client.map(abs, range(20)))))`;

// Without an address, Parsl would ask a web service for the host's public address.
const parsl = `import parsl, socket
from parsl.providers import SlurmProvider
@parsl.python_app
def get_job_id():
    import os
    return os.environ["SLURM_JOB_ID"]
executor = parsl.HighThroughputExecutor(address=socket.gethostbyname("h1"), max_workers_per_node=1, provider=SlurmProvider())
with parsl.load(parsl.Config(executors=[executor])):
    print(get_job_id().result())`;

const prefix = condaPrefix('slurm-clients');

describe('Python clients of Slurm', { tags: [...batchTags, 'conda:slurm-clients'] }, () => {
  const { sh } = useBatchLab();

  test.for([
    [
      'submitit runs arrays and multi-task jobs, and resumes from a checkpoint',
      submitit,
      'slurm [4, 9, 16]\n2\n[0, 1]\n',
    ],
    ['dask-jobqueue starts, uses and cancels two workers', dask, "['1', '2'] 190\n"],
    ['Parsl runs a task in an exclusive job, and cancels the job', parsl, '1\n'],
  ])('%s', async ([, program, expected], { expect }) => {
    const { stdout, stderr } = await sh(`cat >example.py <<'END'\n${program}\nEND
      PATH=$PATH:${prefix}/bin ${prefix}/bin/python example.py && await '[ -z "$(squeue -h)" ]' && echo done`);
    expect(stdout, stderr).toBe(`${expected}done\n`);
  });
});
