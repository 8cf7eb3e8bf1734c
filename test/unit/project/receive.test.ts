/**
 * Checks the rules of a fetch against random histories, with real files and the real rsync. The
 * expected results are the difference between the job's files and the submitted ones.
 */
import * as fs from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import * as fc from 'fast-check';
import { beforeAll, expect, test } from 'vitest';
import { readDigests } from '../../../src/project/files/digest.ts';
import { preloadAddon } from '../../fixtures/addon.ts';
import { type Fetch, hideOtherProcesses, World } from '../../fixtures/fetch-world.ts';
import {
  type Edit,
  edits,
  names,
  readFiles,
  simpleEdits,
  subtract,
} from '../../fixtures/random-edits.ts';
import { crash, useSimulatedKills } from '../../fixtures/simulated-kill.ts';

useSimulatedKills();
hideOtherProcesses();
beforeAll(() => void preloadAddon());

const RUNS = Number(process.env['DSH_TEST_FETCH_RUNS'] ?? 100);
type Event = Fetch | (Edit & { readonly side: 'job' | 'local' });
const fetches: fc.Arbitrary<Fetch> = fc.oneof(
  fc.constant({ type: 'fetch' as const }),
  fc.record({ type: fc.constant('fetch' as const), changesLeft: fc.nat(8) }),
  fc.record({ type: fc.constant('fetch' as const), filesMax: fc.nat(2) }),
);
const jobEdits = edits.map((edit) => ({ ...edit, side: 'job' as const }));
const localEdits = simpleEdits('write', 'remove').map((edit) => ({
  ...edit,
  side: 'local' as const,
}));

/** Fetches the results, and checks what must hold after any fetch. */
async function fetchSafely(world: World, fetch: Omit<Fetch, 'type'>, userContents: Set<string>) {
  const [before, trashBefore] = [readFiles(world.results), readFiles(world.trash)];
  const result = await world.fetch(world.results, fetch);
  const [after, trash, job] = [world.results, world.trash, world.job].map((each) =>
    readFiles(each),
  );
  if (result === 'conflict') expect(after).toEqual(before);
  expect(subtract(trashBefore, trash!)).toEqual(new Map());

  for (const [name, content] of subtract(before, after!)) {
    expect(userContents, `the user's ${name}`).not.toContain(content);
    const isSuperseded = after!.has(name) && after!.get(name) === job!.get(name);
    if (!isSuperseded && !content.startsWith('->')) expect([...trash!.values()]).toContain(content);
  }
  return result;
}

/** Fetches into a new directory, as with `--into`, and returns its path. */
async function fetchOnce(world: World): Promise<string> {
  const path = `${world.root}/once`;
  fs.mkdirSync(path);
  expect(await world.fetch(path)).toBe('complete');
  expect(readFiles(path)).toEqual(world.readExpected());
  return path;
}

const setups = fc.array(names, { maxLength: 3 });
const listOf = (...events: fc.Arbitrary<Event>[]) =>
  fc.array(fc.oneof(...events), { maxLength: 20, size: 'max' });

const options = { tags: ['slow', 'rsync'], timeout: 60_000 + RUNS * 2000 };

test('a simulated kill reaches the modules that have imported node:fs', ({ onTestFinished }) => {
  const { root } = new World([]);
  crash.changesLeft = 0;
  onTestFinished(() => {
    crash.changesLeft = Infinity;
  });
  expect(() => fs.mkdirSync(`${root}/new`)).toThrow('killed');
});

test('several fetches equal one at the end', options, async () => {
  let removedCount = 0;
  const events = listOf(jobEdits, jobEdits, fetches);
  const property = fc.property(setups, events, async (submitted, history) => {
    const world = new World(submitted);
    for (const event of history) {
      if (event.type === 'fetch') await fetchSafely(world, event, new Set());
      else world.edit(world.job, event);
    }

    expect(await fetchSafely(world, {}, new Set())).toBe('complete');
    expect(readFiles(world.results)).toEqual(world.readExpected());
    const listAll = (path: string) => new Set<unknown>(fs.readdirSync(path, { recursive: true }));
    expect(listAll(world.results)).toEqual(listAll(await fetchOnce(world)));
    removedCount += readFiles(world.trash).size;
  });
  await fc.assert(property, { numRuns: RUNS });
  expect(removedCount).toBeGreaterThan(0);
});

test('no local edit is lost, and every result arrives or conflicts', options, async () => {
  const events = listOf(jobEdits, jobEdits, fetches, fetches, localEdits);
  const property = fc.property(setups, events, async (submitted, history) => {
    const world = new World(submitted);
    const userContents = new Set<string>();
    const editedNames = new Set<string>();
    for (const event of history) {
      if (event.type === 'fetch') await fetchSafely(world, event, userContents);
      else world.edit(event.side === 'job' ? world.job : world.results, event);
      if (event.type !== 'write' || event.side === 'job') continue;
      userContents.add(readFiles(world.results).get(event.name)!);
      editedNames.add(event.name);
    }

    const result = await fetchSafely(world, {}, userContents);
    if (result === 'conflict') return void (await fetchOnce(world));
    expect(result).toBe('complete');
    const missing = subtract(world.readExpected(), readFiles(world.results));
    expect([...missing.keys()].filter((name) => !editedNames.has(name))).toEqual([]);
  });
  await fc.assert(property, { numRuns: RUNS });
});

const INSERT = 'insert into t select randomblob(2000) from (values (1), (2), (3), (4), (5))';
const CHECKPOINT = 'pragma wal_checkpoint(truncate)';
/** What a job does with its database before each fetch. */
const databaseSteps = fc.array(
  fc.record({
    reopens: fc.boolean(),
    statements: fc.constantFrom<string[]>(
      [],
      [INSERT],
      [INSERT, CHECKPOINT],
      [INSERT, CHECKPOINT, INSERT],
    ),
    fetch: fc.constantFrom<Omit<Fetch, 'type'>>({}, {}, { filesMax: 1 }, { filesMax: 3 }),
  }),
  { maxLength: 4 },
);

/** Counts the rows in a copy of the results, because opening a database can change it. */
function countRows({ root, results }: World): number {
  const copy = fs.mkdtempSync(`${root}/copy-`);
  fs.cpSync(results, copy, { recursive: true });
  const database = new DatabaseSync(`${copy}/db`);
  expect(database.prepare('pragma integrity_check').all()).toEqual([{ integrity_check: 'ok' }]);
  const rows = database.prepare('select rowid from t').all();
  database.close();
  return rows.length;
}

test('no fetch corrupts a fetched SQLite database, or takes rows from it', options, async () => {
  const property = fc.property(fc.boolean(), databaseSteps, async (startsCheckpointed, steps) => {
    const world = new World([]);
    let database = new DatabaseSync(`${world.job}/db`);
    database.exec('pragma journal_mode=wal; create table t(x)');
    if (startsCheckpointed) database.exec(CHECKPOINT);
    await world.fetch(world.results);

    for (const { reopens, statements, fetch } of steps) {
      if (reopens) {
        database.close();
        database = new DatabaseSync(`${world.job}/db`);
      }
      for (const statement of statements) database.exec(statement);
      const before = countRows(world);
      await world.fetch(world.results, fetch);
      expect(countRows(world)).toBeGreaterThanOrEqual(before);
    }

    database.close();
    await world.fetch(world.results);
    const inserts = steps.flatMap(({ statements }) => statements).filter((each) => each === INSERT);
    expect(countRows(world)).toBe(5 * inserts.length);
  });
  await fc.assert(property, { numRuns: RUNS });
});

test.for([
  ['is closed', 'new', false, 'new'],
  ['is open', 'new', true, 'old'],
  ['is open and shorter', 'ol', true, 'old'],
  ['is open and extended', 'older', true, 'older'],
] as const)('a rewritten file that %s', { tags: ['rsync'] }, async ([, text, isOpen, expected]) => {
  const world = new World([]);
  fs.writeFileSync(`${world.job}/a`, 'old');
  await world.fetch(world.results);

  const file = fs.openSync(`${world.job}/a`, 'w');
  fs.writeSync(file, text);
  fs.futimesSync(file, 1, 1);
  if (!isOpen) fs.closeSync(file);
  await world.fetch(world.results);
  expect(fs.readFileSync(`${world.results}/a`, 'utf8')).toBe(expected);

  if (isOpen) fs.closeSync(file);
  await world.fetch(world.results);
  expect(fs.readFileSync(`${world.results}/a`, 'utf8')).toBe(text);
});

test('a new file waits only if it is being written beside a torn one', {
  tags: ['rsync'],
}, async () => {
  const world = new World([]);
  fs.writeFileSync(`${world.job}/db`, 'old');
  await world.fetch(world.results);

  fs.mkdirSync(`${world.job}/logs`);
  fs.writeFileSync(`${world.job}/closed`, '');
  const files = ['db', 'db-wal', 'logs/open'].map((name) =>
    fs.openSync(`${world.job}/${name}`, 'w'),
  );
  await world.fetch(world.results);
  for (const file of files) fs.closeSync(file);
  expect(Object.fromEntries(readFiles(world.results))).toEqual({
    db: '3',
    closed: '0',
    'logs/open': '0',
  });
});

test.for([
  ['fills an empty one', '', 'new'],
  ['removes it', 'old', undefined],
] as const)(
  'a database that is being written keeps its journal if the job %s',
  { tags: ['rsync'] },
  async ([, before, after]) => {
    const world = new World([]);
    fs.writeFileSync(`${world.job}/db`, 'old');
    fs.writeFileSync(`${world.job}/db-wal`, before);
    await world.fetch(world.results);
    const intact = readFiles(world.results);

    const files = ['db', 'db-wal'].map((name) => fs.openSync(`${world.job}/${name}`, 'w'));
    if (after) fs.writeSync(files[1]!, after);
    else fs.rmSync(`${world.job}/db-wal`);
    await world.fetch(world.results);
    expect(readFiles(world.results)).toEqual(intact);

    for (const file of files) fs.closeSync(file);
    await world.fetch(world.results);
    expect(readFiles(world.results)).toEqual(world.readExpected());
  },
);

test('a failed download adds no journal beside an outdated database', {
  tags: ['rsync'],
}, async () => {
  const world = new World([]);
  fs.mkdirSync(`${world.job}/a`);
  fs.writeFileSync(`${world.job}/db`, 'old');
  await world.fetch(world.results);

  for (const name of ['a/model', 'db', 'db-wal']) fs.writeFileSync(`${world.job}/${name}`, 'newer');
  expect(await world.fetch(world.results, { filesMax: 3 })).toBe('failed');
  expect(Object.fromEntries(readFiles(world.results))).toEqual({ 'a/model': '5', db: '3' });
});

test("a digest that was not requested does not replace a file's download", {
  tags: ['rsync'],
}, async () => {
  const world = new World([]);
  for (const name of ['a', 'b']) fs.writeFileSync(`${world.job}/${name}`, 'old');
  await world.fetch(world.results);

  // Both sides make the same change to `a`, so the node is asked for its digest.
  for (const root of [world.job, world.results]) fs.writeFileSync(`${root}/a`, 'same');
  fs.writeFileSync(`${world.job}/b`, 'newer');
  world.forgedDigests = readDigests(world.results, ['b']);
  expect(await world.fetch(world.results)).toBe('complete');
  expect(fs.readFileSync(`${world.results}/b`, 'utf8')).toBe('newer');
});

test('a file that is truncated during its download is deferred, with its journal', {
  tags: ['rsync'],
}, async () => {
  const world = new World([]);
  for (const name of ['db', 'db-wal']) fs.writeFileSync(`${world.job}/${name}`, 'old');
  await world.fetch(world.results);

  for (const name of ['db', 'other']) fs.writeFileSync(`${world.job}/${name}`, 'newer');
  fs.rmSync(`${world.job}/db-wal`);
  expect(await world.fetch(world.results, { shrunkName: 'db' })).toBe('complete');
  expect(Object.fromEntries(readFiles(world.results))).toEqual({
    db: '3',
    'db-wal': '3',
    other: '5',
  });
});

test('any other read error fails the fetch', { tags: ['rsync'] }, async () => {
  const world = new World([]);
  fs.writeFileSync(`${world.job}/a`, 'new');
  const readError = 'Input/output error (5)';
  expect(await world.fetch(world.results, { shrunkName: 'a', readError })).toBe('failed');
});

test('an edited result outlives its removal, and a deleted one returns', {
  tags: ['rsync'],
}, async () => {
  const world = new World([]);
  for (const name of ['edited', 'deleted']) fs.writeFileSync(`${world.job}/${name}`, 'old');
  await world.fetch(world.results);

  fs.writeFileSync(`${world.results}/edited`, 'mine');
  for (const path of [`${world.job}/edited`, `${world.results}/deleted`]) fs.rmSync(path);
  expect(await world.fetch(world.results)).toBe('complete');
  expect(Object.fromEntries(readFiles(world.results))).toEqual({ edited: '4', deleted: '3' });
});
