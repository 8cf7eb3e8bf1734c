/**
 * Opens the job database, migrates its schema, and reserves the space that a full disk would deny.
 *
 * To change the schema, append a migration. Then add a dump of a real database to
 * `test/fixtures/job-stores`, and never edit the older ones. A database of a later version is
 * refused.
 */
import {
  chmodSync,
  existsSync,
  globSync,
  rmSync,
  statfsSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { orUndefined } from '../core/result.ts';

/**
 * The schema migrations. Entry N upgrades version N, which `user_version` holds. Never edit an
 * entry: append one, and add a fixture to test/fixtures/job-stores. `record` and `launch` hold the
 * JSON of `Job`, `Task` and `Launch`.
 */
export const migrations = [
  `CREATE TABLE jobs (
     id INTEGER PRIMARY KEY, key TEXT NOT NULL UNIQUE, record TEXT NOT NULL, launch TEXT NOT NULL
   );
   CREATE TABLE tasks (
     number INTEGER PRIMARY KEY AUTOINCREMENT,
     job INTEGER NOT NULL REFERENCES jobs ON DELETE CASCADE,
     finished_ms INTEGER, log_bytes INTEGER, record TEXT NOT NULL
   );
   CREATE INDEX tasks_by_job ON tasks (job);
   CREATE INDEX tasks_by_finish ON tasks (finished_ms, job, log_bytes);
   CREATE TABLE reserve (bytes BLOB);`,
  'CREATE TABLE copies (id TEXT PRIMARY KEY, record TEXT NOT NULL)',
  `CREATE TABLE submitters (
     job TEXT NOT NULL, process TEXT NOT NULL, has_acknowledged INTEGER NOT NULL,
     PRIMARY KEY (job, process)
   ) WITHOUT ROWID;
   CREATE INDEX submitters_by_process ON submitters (process, has_acknowledged);`,
];

/**
 * The space that is reserved for a full disk. Half of this is enough to record the outcomes of
 * several thousand tasks.
 */
const RESERVE_BYTES = 4 * 1024 * 1024;
const PAGE_BYTES = 4096;
const STICKY_BIT = 0o1000;
const ERASURE_SUFFIX = '-erase';

/**
 * Opens or creates the database.
 *
 * @throws If it is damaged, or a newer version of dsh has written it.
 */
export function openJobDatabase(path: string): DatabaseSync {
  const database = new DatabaseSync(path);
  // In exclusive mode, SQLite needs no shared memory file, and so can read on a full disk.
  database.exec(`PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL;
    PRAGMA wal_autocheckpoint = 128; PRAGMA temp_store = MEMORY; PRAGMA foreign_keys = ON;
    PRAGMA secure_delete = ON`);
  const version = readPragma(database, 'user_version');
  if (version > migrations.length) {
    throw new Error('a newer version of dsh has written it; upgrade dsh');
  }
  for (let next = version; next < migrations.length; next += 1) {
    transact(database, () =>
      database.exec(`${migrations[next]}; PRAGMA user_version = ${next + 1}`),
    );
  }
  protectFromCleaners(path);
  return database;
}

/** Sets the sticky bit, for which systemd-tmpfiles spares a file. New logs get it when they are created. */
function protectFromCleaners(path: string): void {
  const isProtected = (statSync(path).mode & STICKY_BIT) !== 0;
  const logs = isProtected ? [] : globSync('logs/*/*', { cwd: dirname(path) });
  for (const each of [...logs.map((name) => join(dirname(path), name)), `${path}-wal`, path]) {
    orUndefined(() => chmodSync(each, STICKY_BIT | 0o600));
  }
}

/** Calls `write` in a transaction, which is durable when this function returns. */
export function transact(database: DatabaseSync, write: () => void): void {
  database.exec('BEGIN');
  try {
    write();
    database.exec('COMMIT');
  } catch (error) {
    // After some errors, SQLite has already rolled back.
    orUndefined(() => database.exec('ROLLBACK'));
    throw error;
  }
}

/**
 * Grows the database and its write-ahead log, so that later updates only overwrite existing blocks.
 *
 * @throws If the disk is full.
 */
export function reserveSpace(database: DatabaseSync, path: string): void {
  const freeBytes = readPragma(database, 'freelist_count') * PAGE_BYTES;
  if (freeBytes > RESERVE_BYTES / 2 && statSync(`${path}-wal`).size > RESERVE_BYTES) return;
  transact(database, () =>
    database.exec(`INSERT INTO reserve VALUES (zeroblob(${RESERVE_BYTES})); DELETE FROM reserve`),
  );
}

/**
 * Returns the JSON of a value that holds secrets. SQLite moves the first part of a row between pages,
 * and can leave copies that even `secure_delete` misses. So that part is filled with spaces.
 */
export function toErasableJson(value: unknown): string {
  return ' '.repeat(PAGE_BYTES) + JSON.stringify(value);
}

/**
 * Requests that `eraseIfRequested` erase deleted rows from the disk. Call it before deleting
 * secrets. The request is a sentinel file, so that it outlasts a crash.
 */
export function requestErasure(path: string): void {
  writeFileSync(path + ERASURE_SUFFIX, '');
}

/**
 * Discards the write-ahead log, whose old versions of pages hold deleted rows. In the database
 * itself, `secure_delete` has overwritten those. This waits while the disk is nearly full, because
 * the log's reserve could not be restored.
 */
export function eraseIfRequested(database: DatabaseSync, path: string): void {
  const { bsize, bavail, blocks } = statfsSync(path);
  const isNearlyFull = blocks > 0 && bavail * bsize < 3 * RESERVE_BYTES;
  if (isNearlyFull || !existsSync(path + ERASURE_SUFFIX)) return;
  database.exec('PRAGMA wal_checkpoint(TRUNCATE)');
  reserveSpace(database, path);
  rmSync(path + ERASURE_SUFFIX);
}

function readPragma(database: DatabaseSync, name: string): number {
  return (database.prepare(`PRAGMA ${name}`).get() as Record<string, number>)[name]!;
}
