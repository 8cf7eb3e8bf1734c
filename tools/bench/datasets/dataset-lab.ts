/** The lab of the `datasets` benchmark: h1 has the data in `~/work/disk`, and h2 reads it. */
import { mkdirSync, readFileSync, statfsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { execaSync } from 'execa';
import { attachDirectory } from '../../lab/attach-directory.ts';
import { projectDirectory } from '../../lab/project-paths.ts';
import { runOn } from '../bench-lab.ts';
import type { BenchContext } from '../context.ts';
import { prepareAlternatives } from '../links/commands.ts';
import { WORKING_DIRECTORY } from '../user-session.ts';
import { startWorkloadLab, type WorkloadLab } from '../workload-lab.ts';

/** Distinct files of equal size. The same name with fewer files stands for the first ones. */
export interface Dataset {
  readonly name: string;
  readonly files: number;
  /** The size of each file, a multiple of 4 KiB. */
  readonly fileBytes: number;
  /** Whether each read evicts the file's pages, as if the data did not fit in the node's memory. */
  readonly isDroppingPages?: boolean;
}

const SCRIPT_TIMEOUT_MS = 3_600_000;
/**
 * How long new files must age, because dsh does not rely on the timestamps of a file that has just
 * changed.
 */
const FILE_AGE_MS = 5_000;
const COUNTER_FILE = '/run/content-bytes';
/** The size of a disk image, which is sparse. Each has about eight million inodes. */
const DISK_SIZE = '128G';
const TMPFS_MAGIC = 0x01021994;

/** Starts the lab. The lab and its data are removed when the context closes. */
export async function startDatasetLab(context: BenchContext): Promise<WorkloadLab> {
  if (!context.isQuick && statfsSync(context.directory).type === TMPFS_MAGIC) {
    throw new Error(`${context.directory} is in memory: set TMPDIR to a directory on a disk`);
  }
  // The quota is only there to measure CPU time.
  const options = { hosts: 2, quotaPercent: 200, isBare: true, scriptTimeoutMs: SCRIPT_TIMEOUT_MS };
  const lab = await startWorkloadLab(context, options);
  await attachDisk(context, lab, 'h1', `${WORKING_DIRECTORY}/disk`);
  await attachDisk(context, lab, 'h2', '/var/tmp');
  await installContentCounter(lab);
  await lab.run(`cat >disk/loader.py <<'END'\n${readSource('loader.py')}END`);
  for (const { name } of lab.lab.hosts) await lab.run('echo Compression no >>~/.ssh/config', name);
  await lab.run('dshctl trust h2');
  await prepareAlternatives(lab);
  await lab.lab.host('h1').setLink('lan');
  return lab;
}

/** Writes a data set to the caller's disk. */
export async function createDataset(
  context: BenchContext,
  lab: WorkloadLab,
  { name, files, fileBytes }: Dataset,
): Promise<void> {
  context.log(`creating ${files} files of ${fileBytes / 1024} KiB`);
  await lab.run(`cd disk; python3 loader.py create ${name} ${files} ${fileBytes}`);
  await settleFiles(lab);
}

/** Waits until the caller's new files are on its disk, and old enough to be cached as usual. */
export async function settleFiles(lab: WorkloadLab): Promise<void> {
  await Promise.all([lab.run('sync -f disk'), sleep(FILE_AGE_MS)]);
}

/** Returns how much content of the data sets the node has received so far, with dsh or sshfs. */
export function countContentBytes({ lab }: WorkloadLab): number {
  const counter = readFileSync(`/proc/${lab.host('h2').pid('sshd')}/root${COUNTER_FILE}`);
  return Number(counter.readBigUInt64LE());
}

/**
 * Gives a host a disk, because its root filesystem is in memory. An image is removed at once, whereas
 * a million files can take half an hour on a filesystem that is mounted with `discard`.
 */
async function attachDisk(
  context: BenchContext,
  { lab }: WorkloadLab,
  host: string,
  target: string,
): Promise<void> {
  const directory = `${context.directory}/${host}-disk`;
  const image = `${directory}.img`;
  mkdirSync(directory);
  // These calls are synchronous, so that the cleanup after a signal never finds the image mounted.
  execaSync('mkfs.ext4', ['-q', '-E', 'lazy_itable_init,lazy_journal_init', image, DISK_SIZE]);
  execaSync('mount', ['-o', 'loop,noinit_itable', image, directory]);
  try {
    const { stdout: device } = execaSync('findmnt', ['-no', 'SOURCE', directory]);
    // Otherwise, the page cache would hold everything twice.
    execaSync('losetup', ['--direct-io=on', device]);
    attachDirectory(lab.host(host), directory, target);
  } finally {
    execaSync('umount', [directory]);
  }
  await runOn(lab, host, ['sh', '-ec', 'mount -o remount,bind,rw $0; chmod 1777 $0', target]);
}

async function installContentCounter({ lab }: WorkloadLab): Promise<void> {
  const script = `gcc -O2 -shared -fPIC -DCOUNTER_FILE='"${COUNTER_FILE}"' -o /run/counter.so -xc -
    truncate -s 8 ${COUNTER_FILE}; chmod 666 ${COUNTER_FILE}
    echo /run/counter.so >/etc/ld.so.preload`;
  await runOn(lab, 'h2', ['sh', '-ec', script], { input: readSource('content-counter.c') });
}

function readSource(name: string): string {
  return readFileSync(`${projectDirectory}/tools/bench/datasets/${name}`, 'utf8');
}
