/** Tests that a cached listing costs little traffic, and never differs from a full one. */
import * as fs from 'node:fs';
import { dirname } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { openProject } from '../../../src/project/copy/identity.ts';
import { readFileSet } from '../../../src/sync/compare/file-set.ts';
import { ListingCache } from '../../../src/sync/node/listing-cache.ts';
import { listWorkspace, startListing } from '../../../src/sync/node/remote-listing.ts';
import { type ShellSession, startShellSession } from '../../../src/sync/node/shell-session.ts';
import { reopenWorkspace } from '../../../src/sync/node/workspace.ts';
import { createFilter } from '../../fixtures/path-filter.ts';
import { LocalSync, type SyncOptions, useLocalSync } from '../../fixtures/local-sync.ts';

const RUNS = Number(process.env['DSH_TEST_SYNC_RUNS'] ?? 25);
const options = { tags: ['slow', 'rsync'], timeout: 60_000 + RUNS * 20_000 };

/** Creates enough files in the working directory for a listing to be cached. */
const PAD = 'touch $(seq -f pad%g 400)';

useLocalSync();

/** Runs a command, and returns how many characters the node's shell has printed and been sent. */
async function measure(sync: LocalSync, script: string, syncOptions: SyncOptions = {}) {
  const traffic = { received: 0, sent: 0 };
  const count = (run: ShellSession['run']) => async (text: string) => {
    const fields = await run(text);
    // dsh's functions are the same for any project.
    if (!text.includes('print_changes() {')) traffic.sent += text.length;
    traffic.received += fields.join(' ').length;
    return fields;
  };
  const wrapShell = (shell: ShellSession): ShellSession => ({
    ...shell,
    run: count((text) => shell.run(text)),
    runBinary: count((text) => shell.runBinary(text)),
  });
  await sync.run(script, { ...syncOptions, wrapShell });
  return traffic;
}

describe('the traffic follows the changes', options, () => {
  const FLAT = 'mkdir d; (cd d; touch $(seq 1000))';
  const NESTED = 'mkdir d; (cd d; mkdir $(seq 500); touch $(seq -f %g/a 500))';
  test.for([
    ['tracked files', `${NESTED}; git add .`, []],
    ['untracked files', NESTED, []],
    ['a project without git', `${NESTED}; rm -rf .git`, []],
    ['a flat data set', `${FLAT}; echo /d >.gitignore`, ['d']],
    ['a nested data set', `${NESTED}; echo /d >.gitignore`, ['d']],
    ['nested repositories', `${NESTED}; git init -q d; git init -q d/7; git -C d add 1 2`, []],
  ] as const)('in %s', async ([, setup, includedPaths]) => {
    const sync = new LocalSync();
    sync.shell(setup);
    expect((await measure(sync, ':', { includedPaths })).received).toBeGreaterThan(40_000);
    expect((await measure(sync, ':')).received).toBeLessThan(2000);
    expect((await measure(sync, ':')).sent).toBeLessThan(2000);

    sync.shell('echo 1 >d/edit');
    expect((await measure(sync, 'mkdir d/new; cp d/edit d/new')).received).toBeLessThan(4000);
    expect(sync.shell('cat d/new/edit')).toBe('1');
  });

  test('among ignored files, and names that are not UTF-8', async () => {
    const sync = new LocalSync();
    sync.shell('echo "*.o" >.gitignore');
    await sync.run(String.raw`touch $(seq -f %g.o 1000) "$(printf '\377\n\t.o')"`);
    expect((await measure(sync, 'touch 7.o new.o')).received).toBeLessThan(2000);
  });
});

describe('a failure on the node removes nothing', options, () => {
  test.for([
    ['find', '*-mindepth*'],
    ['git', '*" status "*'],
    ['sed', '*Q1*'],
  ] as const)('in %s', async ([program, pattern]) => {
    const sync = new LocalSync();
    sync.shell(`mkdir d; touch a d/b; ${PAD}`);
    await sync.run(':');
    const prepared = await sync.request();
    const failure = 'echo broken >&2; exit 2';
    sync.replaceProgram(program, `case "$*" in ${pattern}) ${failure} ;; esac; ${program} "$@"`);
    await expect(sync.request({ prepared })).rejects.toThrow(/^broken$/);
    expect(sync.shell('ls a d/b | xargs')).toBe('a d/b');
  });
});

test('the temporary files of a killed listing are removed', options, async () => {
  const sync = new LocalSync();
  const storage = dirname((await sync.request()).lockPath);
  sync.shell('touch sortAbC123 incoming.listing', storage);
  await sync.run(':');
  expect(fs.readdirSync(storage).join(' ')).not.toMatch(/sort|incoming/);
});

/** git ignores `out` and `*.o`, and `data` is included. */
const NAMES = ['a', 'a/x', 'a/x/y', 'b/x.o', 'out/m', 'data/s/n', '\\t\\nz', 'b/\\377/é'];

/** The changes to the workspace, each for the name in `$name`. */
const CHANGES = [
  'mkdir -p "${name%/*}"; echo 1 >>"$name"',
  'mkdir -p "$name"',
  'rm -rf "$name"',
  'rm -rf "${name%%/*}"',
  'ln -sfn "$(printf ".//\\n\\t\\376//i")" "$name"',
  'mv "${name%%/*}" moved; ln -s moved "${name%%/*}"',
  'git init -q "${name%%/*}"',
  'echo "/${name%%/*}" >>.gitignore',
  'echo "*.o" >.gitignore',
];

/** The accidents, each for one of the caches' files in `$file`. */
const ACCIDENTS = [
  ':',
  'rm "$file"',
  'truncate -s -9 "$file"',
  'sed -i "s/a/b/" "$file"',
  'cp "$file" ~/backup',
  'cp ~/backup "$file"',
];

/** What may go wrong with the node's programs, as on a full disk or after a kill. */
const FAULTS = {
  sort: 'sort "$@" | head -z -n 2; exit 2',
  comm: 'comm "$@" | tail -z -n +2',
  mv: 'exit 1',
};

const steps = fc.record({
  changes: fc.array(fc.tuple(fc.constantFrom(...CHANGES), fc.constantFrom(...NAMES))),
  accident: fc.constantFrom(':', ':', ...ACCIDENTS),
  fileIndex: fc.nat(),
  fault: fc.option(fc.constantFrom('sort', 'comm', 'mv'), { freq: 2 }),
  caller: fc.constantFrom('first', 'first', 'first', 'second'),
});

/** Lists a workspace through a caller's cache. Without a caller, each script runs as it is. */
async function list(sync: LocalSync, lockPath: string, caller?: string) {
  const peer = sync.createPeer('one');
  using shell = await startShellSession(peer);
  const cache = new ListingCache(shell, `${sync.home}/caches/${caller}`);
  if (!caller) cache.run = (_name, script) => shell.run(script);
  const workspace = await reopenWorkspace(
    { peer, shell, cache },
    openProject(sync.project),
    lockPath,
  );
  const scope = readFileSet(sync.project, createFilter('data'), ['.']);
  return await listWorkspace(workspace, scope, caller ? startListing(cache) : undefined);
}

test('a listing through the cache equals a full one', options, async () => {
  const histories = fc.array(steps, { minLength: 3, maxLength: 8, size: 'max' });
  const property = fc.property(histories, async (history) => {
    const sync = new LocalSync();
    sync.shell('mkdir ~/caches; printf "%s\\n" /out /data "*.o" >.gitignore');
    const { directory, lockPath } = await sync.request();
    sync.shell(`${PAD}; mkdir data; cd data; ${PAD}`, directory);
    for (const caller of ['first', 'first', 'second']) await list(sync, lockPath, caller);
    for (const { changes, accident, fileIndex, fault, caller } of history) {
      const lines = changes.map(([change, name]) => `name=$(printf '${name}'); ${change}`);
      const files = sync.shell(`find ~/caches ${dirname(lockPath)}/listing.* -type f`).split('\n');
      lines.push(`file=${files[fileIndex % files.length]}; ${accident}`);
      sync.shell(`set +e; exec 2>/dev/null\n${lines.join('\n')}\n:`, directory);

      if (fault) sync.replaceProgram(fault, FAULTS[fault]);
      const cached = await list(sync, lockPath, caller);
      if (fault) fs.rmSync(`${sync.nodePrograms}/${fault}`);
      expect(cached).toEqual(await list(sync, lockPath));
    }
  });
  await fc.assert(property, { numRuns: RUNS, endOnFailure: true });
});
