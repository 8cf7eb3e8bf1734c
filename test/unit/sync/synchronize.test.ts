/**
 * Checks the rules of `dsh --sync` against random histories, with real files, and the real shell, git
 * and rsync. Every written text is unique, so the test can follow each version wherever it goes.
 */
import * as fs from 'node:fs';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { PreparedWorkspace } from '../../../src/sync/protocol.ts';
import type { ShellSession } from '../../../src/sync/node/shell-session.ts';
import { LocalSync, useLocalSync } from '../../fixtures/local-sync.ts';
import {
  applyEdit,
  type Edit,
  edits,
  type Files,
  readFiles,
  subtract,
} from '../../fixtures/random-edits.ts';
import { crash, useSimulatedKills } from '../../fixtures/simulated-kill.ts';

useSimulatedKills();

/** The number of histories. Fewer than 25 may lack an outcome that the test requires. */
const RUNS = Math.max(25, Number(process.env['DSH_TEST_SYNC_RUNS'] ?? 0));

interface Sync {
  readonly type: 'prepare' | 'collect';
  readonly changesLeft?: number;
}
type Event =
  Sync | { readonly type: 'ignore' | 'wipe' } | (Edit & { readonly side: 'node' | 'local' });
type Outcome = 'complete' | 'conflict' | 'killed';

const phases = fc.constantFrom<Sync['type']>('prepare', 'prepare', 'collect');
const events: fc.Arbitrary<Event> = fc.oneof(
  { arbitrary: edits.map((edit) => ({ ...edit, side: 'node' as const })), weight: 8 },
  { arbitrary: edits.map((edit) => ({ ...edit, side: 'local' as const })), weight: 8 },
  { arbitrary: fc.record({ type: phases }), weight: 5 },
  {
    arbitrary: fc.record({ type: phases, changesLeft: fc.integer({ min: 4, max: 22 }) }),
    weight: 4,
  },
  fc.record({ type: fc.constantFrom('ignore' as const, 'ignore' as const, 'wipe' as const) }),
);

/** A project and its workspace, and where each version of a file has been. */
class World extends LocalSync {
  #prepared: PreparedWorkspace | undefined;
  node = '';
  /** `NAME CONTENTS` of each file that the node has written, and of each that it has ever had. */
  readonly results = new Set<string>();
  readonly seenOnNode = new Set<string>();
  readonly seenLocally = new Set<string>();
  /** Whether git ignores `d`, and whether it ever has. */
  isIgnoring = false;
  hasIgnored = false;
  #edits = 0;

  apply(event: Exclude<Event, Sync>): void {
    this.#edits += 1;
    if ('side' in event) {
      const before = readFiles(this.node);
      applyEdit(event.side === 'node' ? this.node : this.project, event, this.#edits);
      for (const each of listPairs(subtract(readFiles(this.node), before))) this.results.add(each);
    } else if (event.type === 'ignore') {
      this.isIgnoring = !this.isIgnoring;
      this.hasIgnored = true;
      fs.writeFileSync(`${this.project}/.gitignore`, this.isIgnoring ? '/d/' : '');
    } else {
      fs.rmSync(this.node, { recursive: true });
      fs.mkdirSync(this.node);
    }
  }

  async sync({ type, changesLeft = Infinity }: Sync): Promise<Outcome> {
    this.failures.length = 0;
    const prepared = type === 'collect' ? this.#prepared : undefined;
    try {
      crash.changesLeft = changesLeft;
      // A job's task runs whatever git has come to ignore.
      this.#prepared = await this.request({ prepared, jobId: '1', wrapShell: countScripts });
      this.node = this.#prepared.directory;
    } catch (error) {
      if (crash.changesLeft < 0) return 'killed';
      if (this.failures.length === 0) throw error;
    } finally {
      crash.changesLeft = Infinity;
    }
    return this.failures.some((each) => each.startsWith('the results')) ? 'conflict' : 'complete';
  }

  /** Returns the contents that dsh has put aside. */
  readKept(kind: 'conflicts' | 'trash'): string[] {
    const path = `${this.state}/${kind}`;
    return fs.existsSync(path) ? [...readFiles(path).values()] : [];
  }

  /** Returns the files that are in the set. */
  read(root: string): Files {
    return new Map(
      [...readFiles(root)].filter(([name]) => !(this.isIgnoring && name.startsWith('d/'))),
    );
  }
}

/** A kill may also come after a script has taken effect, and before its response has arrived. */
function countScripts(shell: ShellSession): ShellSession {
  return {
    ...shell,
    run: (script) => shell.run(script).finally(crash.check),
    runBinary: (script) => shell.runBinary(script).finally(crash.check),
  };
}

function listPairs(files: Files): string[] {
  return [...files].map((pair) => pair.join(' '));
}

/** Synchronizes, and checks what must hold however that ends. */
async function syncSafely(world: World, sync: Sync): Promise<Outcome> {
  const [localBefore, nodeBefore] = [readFiles(world.project), readFiles(world.node)];
  const outcome = await world.sync(sync);
  const [local, node] = [readFiles(world.project), readFiles(world.node)];
  for (const each of listPairs(nodeBefore).concat(listPairs(node))) world.seenOnNode.add(each);
  for (const each of listPairs(localBefore).concat(listPairs(local))) world.seenLocally.add(each);

  if (outcome === 'conflict') expect(local).toEqual(localBefore);
  if (sync.type === 'collect') expect(node).toEqual(nodeBefore);
  const setAside = world.readKept('conflicts');
  for (const [name, content] of subtract(nodeBefore, node)) {
    const hasReached = world.seenLocally.has(`${name} ${content}`) || setAside.includes(content);
    expect(hasReached, `the node's ${name} has reached the caller`).toBe(true);
  }
  for (const [name, content] of subtract(localBefore, local)) {
    expect(world.seenOnNode, `the local ${name} was on the node`).toContain(`${name} ${content}`);
    if (!local.has(name)) expect(world.readKept('trash'), `the removed ${name}`).toContain(content);
  }
  // Nothing but a result arrives, and so never an earlier version of the user's own.
  for (const each of listPairs(subtract(local, localBefore))) expect(world.results).toContain(each);
  if (outcome === 'complete') checkComplete(world, sync);
  return outcome;
}

function checkComplete(world: World, { type }: Sync): void {
  const [local, node] = [world.read(world.project), world.read(world.node)];
  const setAside = world.readKept('conflicts');
  if (type === 'prepare') expect(subtract(local, node), 'not sent').toEqual(new Map());
  for (const [name, content] of subtract(node, local)) {
    // The node's .gitignore is that of the last upload.
    if (setAside.includes(content) || (world.hasIgnored && name.startsWith('d/'))) continue;
    expect(type, `the deletion of ${name} was sent`).toBe('collect');
    expect(world.seenLocally, `${name} was fetched`).toContain(`${name} ${content}`);
  }
}

useLocalSync();

const options = { tags: ['slow', 'rsync'], timeout: 60_000 + RUNS * 20_000 };

test('neither side loses work, and the next command works', options, async () => {
  const counts = { complete: 0, conflict: 0, killed: 0 };
  const histories = fc.array(events, { minLength: 10, maxLength: 40, size: 'max' });
  const property = fc.property(histories, async (history) => {
    const world = new World();
    await world.sync({ type: 'prepare' });
    world.damageListings();
    for (const event of history) {
      if (event.type === 'prepare' || event.type === 'collect') {
        counts[await syncSafely(world, event)] += 1;
      } else {
        world.apply(event as Exclude<Event, Sync>);
      }
    }
    await syncSafely(world, { type: 'prepare' });
    await syncSafely(world, { type: 'prepare' });
    expect(await syncSafely(world, { type: 'prepare' })).toBe('complete');
  });
  await fc.assert(property, { numRuns: RUNS });
  expect(Math.min(...Object.values(counts))).toBeGreaterThan(0);
});
