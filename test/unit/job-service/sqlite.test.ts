/** Tests that SQLite loads from the source tree and from a bundle without `node_modules`. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { machine, tmpdir } from 'node:os';
import { execa } from 'execa';
import { build } from 'rolldown';
import { expect, onTestFinished, test } from 'vitest';
import { openDatabase } from '../../../src/job-service/sqlite.ts';
import { copySqliteAddon } from '../../../tools/build/sqlite-addon.mjs';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';

test('opens a database from the source tree', () => {
  const database = openDatabase(':memory:');
  database.exec('CREATE TABLE jobs (id); INSERT INTO jobs VALUES (41)');
  expect(database.prepare('SELECT id FROM jobs').all()).toEqual([{ id: 41 }]);
  database.close();
});

test('without node:sqlite, a bundle loads the shipped addon or fails with one line', async () => {
  const directory = mkdtempSync(`${tmpdir()}/dsh-sqlite-`);
  onTestFinished(() => rmSync(directory, { recursive: true }));
  await build({
    input: `${projectDirectory}/src/job-service/sqlite.ts`,
    platform: 'node',
    output: { file: `${directory}/sqlite.mjs` },
  });
  writeFileSync(
    `${directory}/main.mjs`,
    `import { openDatabase } from './sqlite.mjs';
    process.getBuiltinModule = () => undefined;
    try {
      console.log(openDatabase(':memory:').prepare("SELECT 'loaded' AS state").get().state);
    } catch (error) {
      console.log(error.message);
    }`,
  );
  const run = async () => (await execa`${process.execPath} ${directory}/main.mjs`).stdout;
  expect(await run()).toMatch(/^cannot load SQLite: .*sqlite\.node.*; reinstall dsh with .*$/);
  for (const name of [machine(), 'licenses']) mkdirSync(`${directory}/${name}`);
  copySqliteAddon(`${directory}/${machine()}`);
  expect(await run()).toBe('loaded');
});
