/** Tests that nothing leaves dsh's interface without an upgrade step. See "Upgrades" in CONTRIBUTING.md. */
import { readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { listPublicInterface } from '../../fixtures/releases/public-interface.ts';

const path = `${projectDirectory}/test/fixtures/releases/public-interface.txt`;
const current = listPublicInterface(projectDirectory);
const changelog = readFileSync(`${projectDirectory}/CHANGELOG.md`, 'utf8');

function readStored(): string[] {
  return readFileSync(path, 'utf8').trimEnd().split('\n');
}

/** Returns the list items of the changelog's sections on upgrading. */
function listUpgradeSteps(text: string): string[] {
  const sections = text.split(/^(?=#)/m).filter((section) => /^#+ Upgrading/.test(section));
  return sections.flatMap((section) => section.split(/^- /m).slice(1));
}

/** Returns the stored items that are gone, although no upgrade step says that they were removed. */
function listUnannounced(stored: readonly string[], text: string): string[] {
  const removals = listUpgradeSteps(text).filter((step) => step.startsWith('**Removed'));
  const isAnnounced = (item: string): boolean =>
    removals.some((step) => step.includes(`\`${item.split(' ')[1]}\``));
  return stored.filter((item) => !current.includes(item) && !isAnnounced(item));
}

if (process.env['STORE_FIXTURES']) {
  writeFileSync(path, `${[...new Set([...readStored(), ...current])].sort().join('\n')}\n`);
}

test('the snapshot has all of the interface', () => {
  expect([...new Set(current).difference(new Set(readStored()))], 'run npm run generate').toEqual(
    [],
  );
});

test('the changelog has an upgrade step for everything that was removed', () => {
  expect(listUnannounced(readStored(), changelog)).toEqual([]);
});

test('a removal counts only if an upgrade step announces it', () => {
  const stored = ['option --gone of dsh', 'option --sync of dsh'];
  expect(listUnannounced(stored, '### Upgrading\n\n- **Removed:** `--gone`.')).toEqual([]);
  for (const text of ['### Upgrading\n\n- Use `--gone`.', '### New\n\n- **Removed:** `--gone`.']) {
    expect(listUnannounced(stored, text)).toEqual(['option --gone of dsh']);
  }
});

test.each([
  'option -H of dsh',
  'option --into of dshctl fetch',
  'choice local of dsh --fallback',
  'variable DSH_RSH',
  'export submit',
  'member timeout of CommandOptions: number',
  'route /api/v1/nodes',
  'field freeBytes of NodeStatus',
  'value cannot-mount of NodeStatus.state',
  'field webPage of dshctl up',
  'metric dsh_node_up',
])('the interface has the %s', (item) => {
  expect(current).toContain(item);
});

test.each([
  'dsh-results',
  '--into',
  'background',
  '--exclude',
  'jobs --all',
  '--sync rm',
  '--include',
  'wait --all',
  '--gpus',
  'DSH_GRACE',
  'maxrss',
  '--after',
  'Node.js 26',
])('the changed behavior of %s since 0b923713 has an upgrade step', (topic) => {
  expect(listUpgradeSteps(changelog)).toContainEqual(expect.stringContaining(topic));
});
