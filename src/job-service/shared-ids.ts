/**
 * Keeps the IDs of batch jobs distinct among submitting nodes that share a home directory, because
 * two jobs with one ID would overwrite each other's `slurm-ID.out`. The counter is the name of an
 * empty file, since a rename is atomic on NFS and works on a full disk.
 */
import { mkdir, mkdtemp, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { getStateHome, HOME_STATE_DIRECTORY } from '../installation/private-directory.ts';

/**
 * Claims `count` consecutive IDs from `minimum` up, and returns the first. Returns `minimum` if the
 * home directory is not writable.
 */
export async function claimSharedIds(
  home: string,
  minimum: number,
  count: number,
): Promise<number> {
  const counter = `${getStateHome(home)}/${HOME_STATE_DIRECTORY}/next-job-id`;
  for (;;) {
    const next = await readCounter(counter);
    const first = Math.max(minimum, Number(next ?? 0));
    try {
      if (next) await rename(`${counter}/${next}`, `${counter}/${first + count}`);
      else await createCounter(counter, first + count);
      return first;
    } catch {
      // If the counter has changed, another process won the race.
      if ((await readCounter(counter)) === next) return minimum;
    }
  }
}

async function readCounter(path: string): Promise<string | undefined> {
  const names = await readdir(path).catch(() => []);
  return names.find((name) => /^\d{1,12}$/.test(name));
}

async function createCounter(path: string, value: number): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  const temporary = await mkdtemp(`${path}-`);
  try {
    await writeFile(`${temporary}/${value}`, '');
    await rename(temporary, path);
  } finally {
    await rm(temporary, { recursive: true, force: true });
  }
}
