/** Opens SQLite databases with `node:sqlite`, or with a compatible addon before Node.js 22.13. */
import { createRequire } from 'node:module';
import type { DatabaseSyncInstance, SqliteModule } from '@photostructure/sqlite';
import { findNativeProgram } from '../os/native-programs.ts';

/** An open database, limited to the methods that every supported Node.js has. */
export type Database = Pick<DatabaseSyncInstance, 'exec' | 'prepare' | 'close'>;

/**
 * Opens the database at `path`, and creates it if necessary.
 *
 * @throws A one-line error if SQLite cannot be loaded or the file cannot be opened.
 */
export function openDatabase(path: string): Database {
  const { DatabaseSync } = (process.getBuiltinModule('node:sqlite') ?? loadAddon()) as SqliteModule;
  return new DatabaseSync(path);
}

function loadAddon(): unknown {
  const isBundled = !import.meta.url.endsWith('.ts');
  const addon = isBundled ? findNativeProgram('sqlite.node') : '@photostructure/sqlite';
  try {
    return createRequire(import.meta.url)(addon);
  } catch (cause) {
    const [reason] = (cause as Error).message.split('\n');
    const fix = 'reinstall dsh with Node.js 22.13 or later';
    throw new Error(`cannot load SQLite: ${reason}; ${fix}`, { cause });
  }
}
