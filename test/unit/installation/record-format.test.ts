/** Tests every kind of record against the files that releases have written, and against spoiled ones. */
import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { recordFormats } from '../../fixtures/releases/formats.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

const directory = `${projectDirectory}/test/fixtures/releases/records`;
const fixtures = readdirSync(directory).flatMap((release) =>
  readdirSync(`${directory}/${release}`).map((kind) => {
    const path = `${directory}/${release}/${kind}`;
    const { format = 0, ...stored } = JSON.parse(readFileSync(path, 'utf8'));
    return { release, kind, path, format, stored };
  }),
);

/** The fixtures that change their shape. The tests of `sync` and `handover` cover them. */
const converted = ['0b923713/workspace', '0b923713/handover'];

// oxlint-disable-next-line typescript/no-explicit-any -- the fixtures have many shapes
type Stored = Record<string, any>;

/** What the migration of each kind makes of the formats before those of 0.5.0. */
const migrated: Record<string, (stored: Stored) => Stored> = {
  conflict: ({ root, ...rest }) => ({ ...rest, projectId: root }),
  // The project's decisions say what a later job of the chain includes.
  handover: (stored) => ({ ...stored, includedPaths: undefined, projectId: stored['root'] }),
  project: ({ root, includes, droppedNames, conflicts, lateEdits, grants = [] }) => ({
    id: root,
    root,
    isClaimed: false,
    decisions: {
      included: includes.map(({ name }: Stored) => ({ name })),
      leftOut: droppedNames.map((name: string) => ({ name })),
      leftOutRules: [],
      grants,
    },
    conflicts,
    buildHosts: [],
    unfetched: [],
    untouchedEdits: lateEdits,
  }),
  // The project's record has the includes too, and the other members only prevented repeated notices.
  workspace({ reportedSeconds, ...rest }) {
    const dropped = ['includes', 'announcedIncludes', 'everIncludedNames', 'reportedPaths'];
    const kept = Object.entries(rest).filter(([name]) => !dropped.includes(name));
    return { ...Object.fromEntries(kept), searchedSeconds: reportedSeconds };
  },
};

test('every kind of record is listed', () => {
  const args = ['-rhoE', '= defineRecordFormat[<(]', `${projectDirectory}/src`];
  const definitions = execFileSync('grep', args, { encoding: 'utf8' }).trim().split('\n');
  expect(Object.keys(recordFormats)).toHaveLength(definitions.length);
});

test.each(fixtures.filter(({ release, kind }) => !converted.includes(`${release}/${kind}`)))(
  'the $kind of $release opens whole, and is written in the current format',
  ({ kind, path, stored, format: storedFormat }) => {
    const { read, write, format } = recordFormats[kind]!;
    const copy = `${createTemporaryDirectory()}/record`;
    copyFileSync(path, copy);
    write(copy, read(copy)!);
    const expected = storedFormat === format ? stored : (migrated[kind]?.(stored) ?? stored);
    expect(JSON.parse(readFileSync(copy, 'utf8'))).toEqual({ ...expected, format });
  },
);

describe.each(Object.entries(recordFormats))('a record of the kind %s', (kind, recordFormat) => {
  const { format, migrations, read, readRequired, write, writeAsync } = recordFormat;
  const own = fixtures.filter((each) => each.kind === kind);
  const current = own.find((each) => each.format === format)!;

  test('has a fixture of each format', () => {
    const formats = [...Object.keys(migrations).map(Number), format];
    expect(new Set(own.map((each) => each.format))).toEqual(new Set(formats));
  });

  test('is absent only if its file is missing', () => {
    const path = `${createTemporaryDirectory()}/record`;
    expect(read(path)).toBeUndefined();
    expect(() => readRequired(path)).toThrow(`${path} is missing; restore it from a backup, or `);
    mkdirSync(path);
    expect(() => read(path)).toThrow(`cannot read ${path}: `);
  });

  test.each([
    ['', 'is damaged or in an unknown format (invalid JSON); restore it from a backup, or '],
    ['null', 'is damaged'],
    ['{}', 'is damaged'],
    ['{"base":{"entries":[]}}', 'is damaged'],
    [`{"format":${format}}`, 'is damaged'],
    [`{"format":${format + 1}}`, 'was written by a newer dsh'],
  ])("with the text '%s' is refused, and never overwritten", async (text, reason) => {
    const path = `${createTemporaryDirectory()}/record`;
    writeFileSync(path, text);
    expect(() => read(path)).toThrow(`${path} ${reason}`);
    expect(() => write(path, current.stored)).toThrow(`${path} ${reason}`);
    await expect(writeAsync(path, current.stored)).rejects.toThrow(`${path} ${reason}`);
    expect(readFileSync(path, 'utf8')).toBe(text);
  });

  test('is refused in one line wherever it is cut off', async () => {
    const path = `${createTemporaryDirectory()}/record`;
    const property = fc.property(fc.constantFrom(...own), fc.nat(), (fixture, length) => {
      const text = readFileSync(fixture.path, 'utf8').trimEnd();
      writeFileSync(path, text.slice(0, length % text.length));
      expect(() => read(path)).toThrow(/^[^\n]+ is damaged [^\n]+$/);
    });
    await fc.assert(property, { numRuns: 20 });
  });
});
