/** Tests that an installation stays safe when the target changes after it was listed. */
import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { parseBase } from '../../../src/project/files/base.ts';
import { readDigest, readDigests } from '../../../src/project/files/digest.ts';
import { createLinkEntry, type Entry, parseEntry } from '../../../src/project/files/entry.ts';
import { performSteps } from '../../../src/project/receive/install.ts';
import { planInstallation } from '../../../src/project/receive/install-plan.ts';
import { listTree } from '../../../src/project/files/listing.ts';
import { locateStaging } from '../../../src/project/receive/staging.ts';
import { listTarget } from '../../../src/project/receive/target.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

const files: Entry[] = ['d/a', 'd/b'].map((name) =>
  parseEntry('node', { name, kind: 'file', size: 4, version: '' }),
);

/** Installs `new` as d/a and d/b, and returns the names of the performed steps and the target's files. */
function install(setup: string, afterListing: string, changes = files): string[] {
  const target = createTemporaryDirectory();
  const run = (script: string) =>
    execFileSync('sh', ['-ec', script], { cwd: target, encoding: 'utf8' });
  run(setup);
  const common = listTree(target, '.').map(
    (each) => [each.name, { digest: readDigest(target, each) }] as const,
  );
  const base = parseBase({ common, rejected: [], pending: [] });
  const staging = locateStaging(target, 'h2:1');
  run(`mkdir -p ${staging.files}/d; cd ${staging.files}/d; echo new | tee a b`);

  const remoteDigests = new Map(readDigests(staging.files, ['d/a', 'd/b']));
  const results = { remoteRoot: '/jobs/app', changes, removals: [], base, remoteDigests };
  const listing = listTarget({ path: target, policy: () => true }, results);
  const { steps } = planInstallation({ ...results, ...listing, deferredNames: new Set() });
  run(afterListing);
  const installation = { staging, trash: '', base, local: listing.local };
  const names = performSteps(installation, steps).steps.map(({ entry }) => entry.name);
  return [names.join(' '), run('grep -r --exclude-dir=".dsh-*" . | sort | xargs').trim()];
}

const OLD_FILE = 'mkdir d; echo old >d/a';

test.each([
  ['an edit', OLD_FILE, 'echo mine >d/a', '', 'd/a:mine'],
  ['a deletion', OLD_FILE, 'rm d/a', '', ''],
  ['a new file', OLD_FILE, 'echo mine >d/b', 'd/a', 'd/a:new d/b:mine'],
  ['a new link', 'mkdir other', 'ln -s other d', '', ''],
  // The pause lets the kernel's coarse clock advance, so that the first rename changes the ctime.
  ['a replaced hard link', `${OLD_FILE}; ln d/a d/b`, 'sleep 0.02', 'd/a d/b', 'd/a:new d/b:new'],
])('%s after the listing', (_, setup, afterListing, ...expected) => {
  expect(install(setup, afterListing)).toEqual(expected);
});

test('a node cannot write through a link that it has sent', () => {
  const link: Entry = createLinkEntry('d', 'other');
  expect(install('mkdir other', ':', [link, ...files])).toEqual(['d', '']);
});
