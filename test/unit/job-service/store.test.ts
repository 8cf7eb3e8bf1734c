/** Tests the job store on real databases: stored schema versions, IDs and retention. */
import { execFileSync } from 'node:child_process';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import * as fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { listTasks } from '../../../src/core/detached/job.ts';
import { validate } from '../../../src/core/schema.ts';
import { requestSchema } from '../../../src/core/wire/job-service.ts';
import { migrations } from '../../../src/job-service/database.ts';
import { removeExpired } from '../../../src/job-service/retention.ts';
import { JobStore } from '../../../src/job-service/store.ts';
import { getLogDirectory } from '../../../src/clients/jobs/job-log.ts';
import { toJobReport } from '../../../src/clients/jobs/job-reports.ts';
import { privatePaths } from '../../../src/installation/private-directory.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { createJob } from '../../fixtures/fake-jobs.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

const directory = createTemporaryDirectory();
const launch = { arguments: [], environment: [], directory: '/', umask: 0, nice: 0, limits: [] };

function openStore(name: string, sql = ''): JobStore {
  const database = new DatabaseSync(`${directory}/${name}`);
  database.exec(sql);
  database.close();
  return new JobStore(`${directory}/${name}`);
}

test.each(migrations.map((_, index) => `v${index + 1}.sql`))('reads the stored %s', (name) => {
  const store = openStore(
    name,
    readFileSync(`${projectDirectory}/test/fixtures/job-stores/${name}`, 'utf8'),
  );
  const jobs = [...store.listFinished(0), ...store.listUnfinished()];
  expect(listTasks(jobs).map((row) => toJobReport(row, 0))).toMatchObject([
    { id: '1_1', state: 'succeeded', name: 'sweep', peakMemoryBytes: 1_634_304 },
    { id: '1_2', state: 'failed', outcome: '1', attempts: 2 },
    { id: '4', state: 'pending', command: 'echo batch', cpus: 2 },
    { id: '5', state: 'pending', command: 'echo é' },
    { id: '6', state: 'running', node: 'h1' },
  ]);
  for (const job of jobs) {
    const request = {
      op: 'submit',
      caller: { pid: 1, pidNamespace: 1 },
      submission: job,
      launch: store.readLaunch(job),
    };
    expect(validate(requestSchema, request)).toMatchObject({ ok: true });
  }
  expect(store.getNextId()).toBe(7);
  expect([...store.copies.keys()]).toEqual(name === 'v1.sql' ? [] : ['h2:6']);
});

test('refuses a database of a later version', () => {
  expect(() => openStore('later', `PRAGMA user_version = ${migrations.length + 1}`)).toThrow(
    'newer version',
  );
});

test('after a crash, has exactly the committed changes, and reuses no ID', () => {
  const store = openStore('crash');
  const [kept, removed] = [createJob(1, ['pending', 'pending']), createJob(4, ['pending'])];
  for (const job of [kept, removed]) store.add(job, launch);
  store.remove([removed]);
  store.update(kept, { ...kept.tasks[0]!, state: 'running' });
  store.commit();
  store.update(kept, { ...kept.tasks[1]!, state: 'running' });
  for (const suffix of ['', '-wal']) {
    copyFileSync(`${directory}/crash${suffix}`, `${directory}/copy${suffix}`);
  }
  const recovered = new JobStore(`${directory}/copy`);
  expect(listTasks(recovered.listUnfinished()).map(({ task }) => task.state)).toEqual([
    'running',
    'pending',
  ]);
  expect(recovered.getNextId()).toBe(5);
});

test('after 30 days, keeps only the jobs with logs or dependents, and no environment', () => {
  vi.spyOn(privatePaths, 'jobs').mockReturnValue(directory);
  const store = openStore('retention');
  const ids = [1, 2, 3, 4];
  for (const job of ids.map((id) => createJob(id, ['succeeded']))) {
    const logBytes = job.id === 1 ? 2 ** 40 : 0;
    store.add({ ...job, tasks: [{ ...job.tasks[0]!, logBytes }] }, launch);
  }
  mkdirSync(getLogDirectory(1), { recursive: true });
  store.add(createJob(5, ['pending'], { dependency: 'afterok:2' }), launch);
  const listErased = () =>
    ids.map((id) => store.find(id) && !!store.readLaunch(store.find(id)!).isErased);

  removeExpired(store, 30 * 86_400_000 + 4);
  expect(listErased()).toEqual([true, true, undefined, false]);
  removeExpired(store, 3000 * 86_400_000);
  expect(listErased()).toEqual([true, true, undefined, undefined]);
  expect(existsSync(getLogDirectory(1))).toBe(true);
});

test('erases the environment of a deleted job, wherever SQLite has moved it', {
  tags: ['slow'],
}, async () => {
  const jobs = fc.array(
    fc.record({ bytes: fc.oneof(fc.nat(600), fc.nat(6000)), round: fc.nat(5) }),
    {
      minLength: 100,
      maxLength: 200,
    },
  );
  let run = 0;
  const property = fc.property(jobs, (all) => {
    run += 1;
    const path = `${directory}/erased-${run}`;
    const store = new JobStore(path);
    for (const [index, { bytes }] of all.entries()) {
      const environment = [
        `TOKEN=secret-${index}.`,
        `PADDING=${'x'.repeat(bytes)}`,
        `KEY=secret-${index}.`,
      ];
      store.add(createJob(index + 1, ['succeeded']), { ...launch, environment });
    }
    for (let round = 0; round <= 5; round += 1) {
      store.remove(
        all.flatMap((job, index) => (job.round === round ? store.find(index + 1)! : [])),
      );
      store.eraseDeleted();
      const text = readFileSync(path, 'latin1') + readFileSync(`${path}-wal`, 'latin1');
      const found = [...text.matchAll(/secret-(\d+)\./g)].map(([, index]) => Number(index));
      expect(found.filter((index) => all[index]!.round <= round)).toEqual([]);
    }
  });
  await fc.assert(property, { numRuns: 30, endOnFailure: true });
});

test('the next service erases what a killed one has deleted', () => {
  const store = openStore('killed');
  store.add(createJob(1, ['succeeded']), { ...launch, environment: ['TOKEN=secret'] });
  store.remove([store.find(1)!]);
  for (const name of readdirSync(directory).filter((each) => each.startsWith('killed'))) {
    copyFileSync(`${directory}/${name}`, `${directory}/next-${name}`);
  }
  const hasSecret = () =>
    ['', '-wal'].some((suffix) =>
      readFileSync(`${directory}/next-killed${suffix}`).includes('secret'),
    );
  expect(hasSecret()).toBe(true);
  new JobStore(`${directory}/next-killed`).eraseDeleted();
  expect(hasSecret()).toBe(false);
});

test('erasing on a full disk keeps the reserve', {
  tags: ['root', 'privileged-namespaces', 'slow'],
}, () => {
  const disk = `${directory}/disk`;
  mkdirSync(disk);
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=16M', 'none', disk]);
  onTestFinished(() => void execFileSync('umount', ['--lazy', disk]));
  const store = new JobStore(`${disk}/jobs.db`);
  for (let id = 1; id <= 100; id += 1) store.add(createJob(id, ['running']), launch);
  expect(() => writeFileSync(`${disk}/filler`, Buffer.alloc(16 << 20))).toThrow('ENOSPC');
  store.remove([store.find(1)!]);
  store.eraseDeleted();
  for (const job of store.listUnfinished()) {
    store.update(job, { ...job.tasks[0]!, state: 'succeeded', finishedMs: 1 });
    store.commit();
  }
  expect(store.listFinished(0)).toHaveLength(99);
});

test('a job counts for the nearest shell that has submitted any, until that shell knows its outcome', () => {
  const store = openStore('submitters');
  const list = (...shells: string[]) => store.listUnacknowledged(shells).map(({ id }) => id);
  const acknowledge = (id: string, shells: string[], ...ancestors: string[]) =>
    store.acknowledge({ op: 'acknowledge', ids: [id], shells, lineage: [...shells, ...ancestors] });
  store.add(createJob(1, ['failed']), launch, ['script', 'login']);
  store.add(createJob(2, ['failed']), launch, ['login']);
  expect([list('wrapper', 'script', 'login'), list('login'), list('other')]).toEqual([
    [1],
    [1, 2],
    [],
  ]);

  acknowledge('1', ['other'], 'login');
  expect(list('login')).toEqual([1, 2]);
  acknowledge('1', ['login']);
  expect([list('script'), list('login')]).toEqual([[1], [2]]);
  acknowledge('1', ['script'], 'login');
  expect(list('script', 'login')).toEqual([]);

  store.addSubmitters([store.find(1)!], ['other']);
  expect([list('script'), list('other')]).toEqual([[1], [1]]);
  store.remove([store.find(1)!]);
  expect(list('script', 'login')).toEqual([2]);
});
