/**
 * The job store: the database, and a cache that holds at least all unfinished jobs. Tasks change in
 * the cache, and `commit` writes all changes in one transaction.
 */
import type { DatabaseSync, StatementSync } from 'node:sqlite';
import { dirname } from 'node:path';
import {
  formatId,
  getTask,
  isTaskFinished,
  type Job,
  listTasks,
  type Task,
} from '../core/detached/job.ts';
import { Schedule } from '../core/detached/schedule.ts';
import type { JobServiceRequest, Launch } from '../core/wire/job-service.ts';
import { listNumericNames } from '../os/read-files.ts';
import {
  eraseIfRequested,
  openJobDatabase,
  requestErasure,
  reserveSpace,
  toErasableJson,
  transact,
} from './database.ts';

/** The jobs of one user on one submitting node. */
export class JobStore {
  /** The jobs that were handed over to other nodes, by `formatId`. */
  readonly copies: Map<string, Job>;
  /** The unfinished tasks. It learns of every change. */
  readonly schedule: Schedule;
  readonly #path: string;
  readonly #database: DatabaseSync;
  readonly #statements = new Map<string, StatementSync>();
  readonly #cache = new Map<number, Job>();
  /** The job of each task whose change is not committed, by task number. */
  readonly #dirty = new Map<number, Job>();

  /**
   * Opens or creates the store.
   *
   * @param sandbox The sandbox in which tasks would start, as in `Job`.
   */
  constructor(path: string, sandbox?: string) {
    this.#path = path;
    this.#database = openJobDatabase(path);
    this.schedule = new Schedule(this.find, sandbox);
    const jobs = this.#selectJobs('SELECT DISTINCT job FROM tasks WHERE finished_ms IS NULL');
    for (const each of listTasks(jobs)) this.schedule.noteChange(each);
    const copies = this.#select<string>('SELECT record FROM copies').map((row) => JSON.parse(row));
    this.copies = new Map(copies.map((job) => [formatId(job), job]));
  }

  /** Returns the job that has the given ID or task number. */
  readonly find = (number: number): Job | undefined =>
    this.#load(number) ?? this.#selectJobs('SELECT job FROM tasks WHERE number = ?', number)[0];

  /** Returns the job that the request with this key has submitted. */
  findByKey(key: string): Job | undefined {
    return this.#selectJobs('SELECT id FROM jobs WHERE key = ?', key)[0];
  }

  /** Returns the jobs and copies that have one of these names. */
  listNamed(names: readonly string[]): Job[] {
    const sql = `SELECT id FROM jobs WHERE record ->> 'name' IN (SELECT value FROM json_each(?))`;
    const copies = [...this.copies.values()].filter(({ name }) => name && names.includes(name));
    return [...this.#selectJobs(sql, JSON.stringify(names)), ...copies];
  }

  /** Returns the job that was submitted last, if there is one. */
  listLatest(): Job[] {
    return this.#selectJobs('SELECT id FROM jobs ORDER BY id DESC LIMIT 1');
  }

  /** Returns the jobs that have an unfinished task, oldest first. */
  listUnfinished(): Job[] {
    return [...this.schedule.unfinishedJobs].toSorted((a, b) => a.id - b.id);
  }

  /** Returns the jobs of the last `limit` tasks that have finished since a time. May return more. */
  listFinished(sinceMs: number, limit = -1): Job[] {
    const latest = 'SELECT job FROM tasks WHERE finished_ms >= ? ORDER BY finished_ms DESC LIMIT ?';
    return [
      ...this.#selectJobs(`SELECT DISTINCT job FROM (${latest})`, sinceMs, limit),
      ...this.#dirty.values(),
    ];
  }

  /** Returns the jobs whose last task has finished in a period. */
  listFinishedBetween(startMs: number, endMs: number): Job[] {
    const sql = 'SELECT DISTINCT job FROM tasks WHERE finished_ms >= ? AND finished_ms < ?';
    return this.#selectJobs(sql, startMs, endMs).filter(({ tasks }) =>
      tasks.every(({ finishedMs = endMs }) => finishedMs < endMs),
    );
  }

  readLaunch({ id }: Job): Launch {
    return JSON.parse(this.#select<string>('SELECT launch FROM jobs WHERE id = ?', id)[0]!);
  }

  /** Replaces a job's launch durably, or throws. */
  replaceLaunch({ id }: Job, launch: Launch): void {
    this.#prepare('UPDATE jobs SET launch = ? WHERE id = ?').run(toErasableJson(launch), id);
  }

  /** Returns the lowest ID above all that were ever used. */
  getNextId(): number {
    const [last] = this.#select<number>('SELECT seq FROM sqlite_sequence');
    if (last !== undefined) return last + 1;
    // A database that was damaged and removed has left its logs behind.
    const logs = listNumericNames(`${dirname(this.#path)}/logs`);
    return logs.reduce((next, name) => Math.max(next, Number(name) + 1), 1);
  }

  /** Stores a new job durably, or throws. */
  add(job: Job, launch: Launch, submitters: readonly string[] = []): void {
    const { tasks, ...record } = job;
    reserveSpace(this.#database, this.#path);
    transact(this.#database, () => {
      this.#prepare('INSERT INTO jobs VALUES (?, ?, ?, ?)').run(
        job.id,
        job.key,
        JSON.stringify(record),
        toErasableJson(launch),
      );
      for (const task of tasks) this.#write(job, task);
      this.#insertSubmitters(job, submitters);
    });
    this.#cache.set(job.id, job);
    for (const task of tasks) this.schedule.noteChange({ job, task });
  }

  /** Replaces the task that has the same number. */
  update(job: Job, task: Task): void {
    job.tasks[task.number - job.tasks[0]!.number] = task;
    this.#dirty.set(task.number, job);
    this.schedule.noteChange({ job, task });
  }

  /** Stores all updates durably. If it throws, the next call tries again. */
  commit(): void {
    if (this.#dirty.size === 0) return;
    transact(this.#database, () => {
      for (const [number, job] of this.#dirty) this.#write(job, getTask(job, number));
    });
    this.#dirty.clear();
  }

  /** Deletes jobs with their tasks. */
  remove(jobs: readonly Job[]): void {
    this.commit();
    if (jobs.length > 0) this.requestErasure();
    transact(this.#database, () => {
      for (const job of jobs) {
        this.#prepare('DELETE FROM jobs WHERE id = ?').run(job.id);
        this.#deleteSubmitters(job);
      }
    });
    for (const job of jobs) this.#cache.delete(job.id);
    for (const each of listTasks(jobs)) this.schedule.noteChange(each, true);
  }

  /** Adds or replaces the copy of another node's job durably, or throws. */
  saveCopy(job: Job): void {
    this.copies.set(formatId(job), job);
    this.#prepare('REPLACE INTO copies VALUES (?, ?)').run(formatId(job), toErasableJson(job));
  }

  removeCopy(job: Job): void {
    this.requestErasure();
    this.copies.delete(formatId(job));
    this.#prepare('DELETE FROM copies WHERE id = ?').run(formatId(job));
    this.#deleteSubmitters(job);
  }

  /** Records that jobs or copies are about to run, so that none of their submitters knows the outcome. */
  addSubmitters(jobs: Iterable<Job>, submitters: readonly string[] = []): void {
    const reset = this.#prepare('UPDATE submitters SET has_acknowledged = 0 WHERE job = ?');
    transact(this.#database, () => {
      for (const job of jobs) {
        reset.run(formatId(job));
        this.#insertSubmitters(job, submitters);
      }
    });
  }

  /** Returns the unacknowledged jobs and copies of the first of `shells` that has submitted any. */
  listUnacknowledged(shells: readonly string[]): Job[] {
    const shell = shells.find(
      (each) => this.#select('SELECT 1 FROM submitters WHERE process = ? LIMIT 1', each).length > 0,
    );
    const sql = 'SELECT job FROM submitters WHERE process = ? AND has_acknowledged = 0';
    const ids = this.#select<string>(sql, shell ?? '');
    return ids.flatMap((id) => this.copies.get(id) ?? this.#load(Number(id)) ?? []);
  }

  /** Handles an `acknowledge` request durably, or throws. */
  acknowledge({ ids, shells, lineage }: JobServiceRequest<'acknowledge'>): void {
    const update = 'UPDATE submitters SET has_acknowledged = 1 WHERE job = ? AND process = ?';
    transact(this.#database, () => {
      for (const id of ids) {
        const submitters = this.#select<string>('SELECT process FROM submitters WHERE job = ?', id);
        if (!shells.some((each) => submitters.includes(each))) continue;
        for (const each of lineage) this.#prepare(update).run(id, each);
      }
    });
  }

  /** Makes `eraseDeleted` act, even after a crash. Call it before deleting or replacing secrets. */
  requestErasure(): void {
    requestErasure(this.#path);
  }

  /** Erases what remains on disk of the deleted jobs, because their environments may hold secrets. */
  eraseDeleted(): void {
    eraseIfRequested(this.#database, this.#path);
  }

  /** Evicts finished jobs from the cache. So do not hold a `Job` across an `await`. */
  evictFinished(): void {
    this.commit();
    for (const { id, tasks } of this.#cache.values()) {
      if (tasks.every(isTaskFinished)) this.#cache.delete(id);
    }
  }

  #load(id: number): Job | undefined {
    if (this.#cache.has(id)) return this.#cache.get(id);
    const [record] = this.#select<string>('SELECT record FROM jobs WHERE id = ?', id);
    if (record === undefined) return undefined;
    const tasks = this.#select<string>(
      'SELECT record FROM tasks WHERE job = ? ORDER BY number',
      id,
    );
    this.#cache.set(id, { ...JSON.parse(record), tasks: tasks.map((each) => JSON.parse(each)) });
    return this.#cache.get(id);
  }

  #write(job: Job, task: Task): void {
    const { number, finishedMs = null, logBytes = null } = task;
    this.#prepare('REPLACE INTO tasks VALUES (?, ?, ?, ?, ?)').run(
      number,
      job.id,
      finishedMs,
      logBytes,
      JSON.stringify(task),
    );
  }

  #insertSubmitters(job: Job, submitters: readonly string[]): void {
    const insert = this.#prepare('REPLACE INTO submitters VALUES (?, ?, 0)');
    for (const each of submitters) insert.run(formatId(job), each);
  }

  #deleteSubmitters(job: Job): void {
    this.#prepare('DELETE FROM submitters WHERE job = ?').run(formatId(job));
  }

  #selectJobs(sql: string, ...parameters: (number | string)[]): Job[] {
    return this.#select<number>(sql, ...parameters).map((id) => this.#load(id)!);
  }

  /** Returns the first column of each row. */
  #select<Value>(sql: string, ...parameters: (number | string)[]): Value[] {
    return this.#prepare(sql)
      .all(...parameters)
      .map((row) => Object.values(row as object)[0]);
  }

  #prepare(sql: string) {
    if (!this.#statements.has(sql)) this.#statements.set(sql, this.#database.prepare(sql));
    return this.#statements.get(sql)!;
  }
}
