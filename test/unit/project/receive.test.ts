/**
 * Checks the rules of a fetch against random histories, with real files and the real rsync. The
 * expected results come from a twin project, which gets the same local edits but no fetches.
 */
import * as fs from 'node:fs';
import fc from 'fast-check';
import { beforeAll, expect, test, vi } from 'vitest';
import type { Delivery } from '../../../src/project/history.ts';
import { listAncestors, listTree, readDigest, readDigests } from '../../../src/project/listing.ts';
import { receiveResults } from '../../../src/project/receive.ts';
import { preloadAddon } from '../../fixtures/addon.ts';
import {
  applyEdit,
  type Edit,
  edits,
  type Files,
  names,
  readFiles,
  simpleEdits,
  subtract,
} from '../../fixtures/random-edits.ts';
import { crash } from '../../fixtures/simulated-kill.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

vi.mock('node:fs', async (importOriginal) => {
  const { guardChanges } = await import('../../fixtures/simulated-kill.ts');
  return guardChanges(await importOriginal<typeof fs>());
});

const RUNS = Number(process.env['DSH_TEST_FETCH_RUNS'] ?? 100);
/** If `LIMIT` is set, only that many files arrive, and the transfer fails. */
const RSYNC = `#!/bin/sh
PATH=\${PATH#*:}
[ "$LIMIT" ] || exec rsync "$@"
head -z -n $LIMIT | rsync "$@"; exit 12`;
const programs = createTemporaryDirectory();

interface Fetch {
  readonly type: 'fetch';
  readonly changesLeft?: number;
  readonly filesMax?: number;
}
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

/** A job's snapshot, and its project with the fetch's state. */
class World {
  readonly root = fs.realpathSync(createTemporaryDirectory());
  readonly job = `${this.root}/job`;
  readonly project = `${this.root}/project`;
  readonly trash = `${this.root}/trash`;
  readonly #sent;
  readonly #deliveries = new Map<string, readonly Delivery[]>();
  #edits = 0;

  /** `ignored` are files that exist in the project, but are not sent. */
  constructor(submitted: readonly string[], ignored: readonly string[]) {
    for (const path of [this.job, this.project, this.trash]) fs.mkdirSync(path);
    for (const name of submitted) this.edit(this.job, { type: 'write', name });
    fs.cpSync(this.job, this.project, { recursive: true });
    this.#sent = listTree(this.job, '.').map((entry) => ({
      ...entry,
      digest: readDigest(this.job, entry),
    }));
    for (const name of ignored) {
      const isFree = [...listAncestors(name), name].every(
        (each) => !readFiles(this.project).has(each),
      );
      if (!isFree || fs.existsSync(`${this.project}/${name}`)) continue;
      this.edit(this.project, { type: 'write', name });
    }
  }

  edit(root: string, edit: Edit): void {
    this.#edits += 1;
    applyEdit(root, edit, this.#edits);
  }

  async fetch(path: string, { changesLeft = Infinity, filesMax }: Omit<Fetch, 'type'> = {}) {
    const host = { name: 'node', destination: 'node', isLocal: true };
    const PATH = `${programs}:${process.env['PATH']}`;
    const env = { PATH, DSH_LOGIN: 'sh -c', LIMIT: String(filesMax ?? '') };
    const source = {
      peer: { host, env, showsProgress: false },
      root: this.job,
      entries: listTree(this.job, '.'),
      readDigests: async (wanted: readonly string[]) => readDigests(this.job, wanted),
    };
    const state = {
      history: { sent: this.#sent, delivered: this.#deliveries.get(path) ?? [] },
      trash: this.trash,
      lockPath: this.root,
      save: (deliveries: readonly Delivery[]) => {
        crash.check();
        this.#deliveries.set(path, deliveries);
      },
    };

    crash.changesLeft = changesLeft;
    try {
      const target = { path, isProject: path === this.project, policy: () => true };
      const { steps, error } = await receiveResults(source, target, state);
      if (steps.some(({ action }) => action === 'conflict')) return 'conflict';
      return error ? 'failed' : 'complete';
    } catch (error) {
      if (crash.changesLeft >= 0) throw error;
      return 'failed';
    } finally {
      crash.changesLeft = Infinity;
    }
  }
}

/** Fetches into the project, and checks what must hold after any fetch. */
async function fetchSafely(world: World, fetch: Omit<Fetch, 'type'>, userContents: Set<string>) {
  const [before, trashBefore] = [readFiles(world.project), readFiles(world.trash)];
  const result = await world.fetch(world.project, fetch);
  const [after, trash, job] = [world.project, world.trash, world.job].map((each) =>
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

/** The directory of `--into` gets exactly what the job has changed. */
async function checkInto(world: World, submitted: Files): Promise<void> {
  const into = `${world.root}/into`;
  fs.mkdirSync(into);
  expect(await world.fetch(into)).toBe('complete');
  expect(readFiles(into)).toEqual(subtract(readFiles(world.job), submitted));
}

const setups = fc.record({
  submitted: fc.array(names, { maxLength: 2 }),
  ignored: fc.array(names, { maxLength: 1 }),
});
const listOf = (...events: fc.Arbitrary<Event>[]) =>
  fc.array(fc.oneof(...events), { maxLength: 20, size: 'max' });

beforeAll(() => {
  preloadAddon();
  fs.writeFileSync(`${programs}/rsync`, RSYNC, { mode: 0o755 });
});

const options = { tags: ['slow', 'rsync'], timeout: 60_000 + RUNS * 2000 };

test('without conflicts, several fetches equal one at the end', options, async () => {
  const counts = { compared: 0, removed: 0 };
  const events = listOf(jobEdits, jobEdits, fetches);
  const property = fc.asyncProperty(setups, events, async ({ submitted, ignored }, history) => {
    const [world, twin] = [new World(submitted, ignored), new World(submitted, ignored)];
    const sent = readFiles(world.job);
    const userContents = new Set(subtract(readFiles(world.project), sent).values());
    for (const event of history) {
      if (event.type === 'fetch') await fetchSafely(world, event, userContents);
      else for (const each of [world, twin]) each.edit(each.job, event);
    }

    const job = readFiles(world.job);
    const expected = new Map([...readFiles(twin.project), ...job]);
    const result = await fetchSafely(world, {}, userContents);
    expect(result).toBe(await twin.fetch(twin.project));
    if (result === 'conflict') return checkInto(world, sent);

    // A submitted file that the job has removed stays, with the contents of the last fetch.
    const actual = readFiles(world.project);
    for (const name of sent.keys()) {
      if (!job.has(name) && actual.has(name)) actual.set(name, sent.get(name)!);
    }
    expect([actual, readFiles(twin.project)]).toEqual([expected, expected]);
    const listAll = ({ project }: World) =>
      new Set<unknown>(fs.readdirSync(project, { recursive: true }));
    expect(listAll(world)).toEqual(listAll(twin));
    counts.compared += 1;
    counts.removed += readFiles(world.trash).size;
  });
  await fc.assert(property, { numRuns: RUNS });
  expect(Math.min(counts.compared, counts.removed)).toBeGreaterThan(0);
});

test('no local edit is lost, and every result arrives or conflicts', options, async () => {
  const events = listOf(jobEdits, jobEdits, fetches, fetches, localEdits);
  const property = fc.asyncProperty(setups, events, async ({ submitted, ignored }, history) => {
    const world = new World(submitted, ignored);
    const sent = readFiles(world.job);
    const userContents = new Set(subtract(readFiles(world.project), sent).values());
    const editedNames = new Set<string>();
    for (const event of history) {
      if (event.type === 'fetch') await fetchSafely(world, event, userContents);
      else world.edit(event.side === 'job' ? world.job : world.project, event);
      if (event.type !== 'write' || event.side === 'job') continue;
      userContents.add(readFiles(world.project).get(event.name)!);
      editedNames.add(event.name);
    }

    const result = await fetchSafely(world, {}, userContents);
    if (result === 'conflict') return checkInto(world, sent);
    expect(result).toBe('complete');
    const missing = subtract(subtract(readFiles(world.job), sent), readFiles(world.project));
    expect([...missing.keys()].filter((name) => !editedNames.has(name))).toEqual([]);
  });
  await fc.assert(property, { numRuns: RUNS });
});
