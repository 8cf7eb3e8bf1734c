/** Times a standard workload locally, with dsh, and with the usual ways to do without dsh. */
import { shellQuote } from '../../lab/configuration.ts';
import { type Workload, type WorkloadName, workloads } from '../../lab/workloads.ts';
import { runOn } from '../bench-lab.ts';
import type { WorkloadLab } from '../workload-lab.ts';
import type { Recorder } from './recorder.ts';
import type { Cell } from './results.ts';
import { listVariants } from './variants.ts';

/** ssh through a connection that is already open, as it is for a warm dsh. */
const SSH = 'ssh -o ControlPath=/tmp/master';
const RSYNC = `rsync -a --delete -e '${SSH}'`;

/** Prepares h2 for rsync and sshfs, and opens their connection. */
export async function prepareAlternatives({ lab, run }: WorkloadLab): Promise<void> {
  // fusermount needs this link, which an init system would have created.
  await runOn(lab, 'h2', ['ln', '-s', '/proc/self/mounts', '/etc/mtab']);
  await run(`${SSH} -M -N -f h2 >/dev/null 2>&1; ${SSH} h2 mkdir copy sshfs`);
}

/** Creates a workload's files on h1, and the copies on h2 that rsync and dsh keep up to date. */
export async function addCommand(lab: WorkloadLab, name: WorkloadName): Promise<void> {
  await lab.add(name, workloads[name]);
  // The first run leaves caches behind, such as Python's bytecode.
  await lab.time(name, workloads[name].command);
  await lab.run(`${RSYNC} ${name} h2:copy/`);
  for (const variant of listVariants(name)) {
    await lab.add(variant.directory, variant);
    await lab.time(variant.directory, variant.command);
  }
}

/** Records the cells of a workload on the current link. */
export async function measureCommand(
  lab: WorkloadLab,
  recorder: Recorder,
  link: Cell['link'],
  workload: WorkloadName,
): Promise<void> {
  const { command, reset = '' }: Workload = workloads[workload];
  const { limit } = recorder;
  const cell = (method: Cell['method']): Cell => ({ link, workload, method });
  const time = (script: string) => () => lab.time(workload, script);

  await lab.clearCaches();
  // This run has no limit, because the following ones are to be the second and later runs.
  await recorder.once(cell('cold'), time(`dsh -H h2 ${command}`));
  // With `env`, bash does not use its built-in `true`.
  await recorder.median(cell('local'), time(`env ${command}`));
  await recorder.median(cell('warm'), time(`${limit} dsh -H h2 ${command}`));
  for (const variant of listVariants(workload)) {
    const run = () => lab.time(variant.directory, `${limit} ${variant.command}`);
    // --node-dir has its own mount, which is still cold.
    if (variant.method === 'node-dir') await run();
    await recorder.median(cell(variant.method), run);
  }
  // A command that was stopped may still be writing.
  await lab.stopAgent();

  await recorder.median(cell('rsync'), async () => {
    await lab.run(`cd ~/copy/${workload}; ${reset}`, 'h2');
    const copy = `h2:copy/${workload}/`;
    const remote = `${SSH} h2 ${shellQuote(`cd copy/${workload} && ${command}`)}`;
    const script = `${RSYNC} ./ ${copy} && ${remote} && ${RSYNC} ${copy} ./`;
    return lab.time(workload, `${limit} sh -c ${shellQuote(script)}`);
  });
  // Each run gets a new mount, because sshfs would not notice the workload's reset for a while.
  const onSshfs = time(`${SSH} h2 ${shellQuote(`cd sshfs && ${limit} ${command}`)}`);
  await recorder.once(cell('sshfs'), () => withSshfs(lab, workload, onSshfs));
}

/** Runs `task` while `~/work/DIRECTORY` of h1 is mounted at `~/sshfs` on h2. */
export async function withSshfs<T>(
  lab: WorkloadLab,
  directory: string,
  task: () => Promise<T>,
): Promise<T> {
  const mount = `sshfs -o sftp_server=/usr/lib/openssh/sftp-server h1:work/${directory} ~/sshfs`;
  // The background process would keep a pipe open.
  await lab.run(`${mount} >log 2>&1 || { cat log; false; }`, 'h2');
  try {
    return await task();
  } finally {
    await lab.run('fusermount3 -uz ~/sshfs', 'h2');
  }
}
