/** Moves a container's job store to its volume (`src/installation/job-home.ts`). */
import { cpSync, existsSync, mkdirSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { resolve } from 'node:path';
import { jobFiles } from '../clients/jobs/job-service-startup.ts';
import { findJobHome } from '../installation/job-home.ts';
import { syncFilesystem } from '../os/blocking-calls.ts';
import { readLink } from '../os/read-files.ts';
import { removeTree } from '../os/write-files.ts';
import { openJobDatabase } from './database.ts';

/**
 * Links the database and the logs of the current directory to the volume, if there is one. A store that
 * is already here moves, unless a job is unfinished or the volume has another store.
 */
export function moveStoreToVolume(): void {
  const home = findJobHome();
  if (home === undefined || readLink(jobFiles.database)) return;
  mkdirSync(`${home}/${jobFiles.logs}`, { recursive: true, mode: 0o700 });

  const { total, unfinished } = countTasks();
  const isTaken = existsSync(`${home}/${jobFiles.database}`);
  if (unfinished > 0 || (total > 0 && isTaken)) return;
  if (existsSync(jobFiles.database) && !isTaken) copyStore(home);

  // The link to the database comes last, because it marks the move as complete.
  removeTree(jobFiles.logs);
  symlinkSync(`${home}/${jobFiles.logs}`, jobFiles.logs);
  rmSync(jobFiles.database, { force: true });
  symlinkSync(`${home}/${jobFiles.database}`, jobFiles.database);
}

/** Counts the tasks here. Closing the database also merges its write-ahead log into it. */
function countTasks(): { total: number; unfinished: number } {
  if (!existsSync(jobFiles.database)) return { total: 0, unfinished: 0 };
  using database = openJobDatabase(resolve(jobFiles.database));
  const sql = 'SELECT count(*) AS total, count(*) - count(finished_ms) AS unfinished FROM tasks';
  return database.prepare(sql).get() as { total: number; unfinished: number };
}

function copyStore(home: string): void {
  const database = `${home}/${jobFiles.database}`;
  if (existsSync(jobFiles.logs)) {
    cpSync(jobFiles.logs, `${home}/${jobFiles.logs}`, { recursive: true });
  }
  cpSync(jobFiles.database, `${database}.new`);
  syncFilesystem(home);
  renameSync(`${database}.new`, database);
  syncFilesystem(home);
}
