/** Tests the rules that keep a command local. `recipe-client.test.ts` feeds them from real Makefiles. */
import { expect, test } from 'vitest';
import { applyLocalRules, type Locality } from '../../../../src/core/locality/local-rules.ts';
import {
  descriptorFields,
  pathFields,
  pathSources,
  wordRoles,
} from '../../../../src/core/wire/command-facts.ts';
import { commandFields } from '../../../../src/core/wire/command.ts';
import { encodeFields, type FieldInputs } from '../../../../src/core/wire/field-list.ts';
import { decodeRequest, requestFields } from '../../../../src/core/wire/request.ts';

type Facts = FieldInputs<typeof requestFields>;

function apply(text: string, facts: Facts): Locality {
  const argv = text.split(' ');
  const getRole = (index: number) => (index === 0 ? wordRoles.program : wordRoles.argument);
  const words = argv
    .map((word, index) => `${String.fromCharCode(getRole(index))}${word} `)
    .join('');
  const command = encodeFields(commandFields, { arguments: argv });
  const request = decodeRequest(
    encodeFields(requestFields, { command, words, directory: '/src', ...facts }),
  );
  if (!request.ok) throw new Error(request.reason);
  return applyLocalRules(request.value);
}

function path(facts: FieldInputs<typeof pathFields>): Facts {
  const inRun = { text: '/run/a', entry: '/run/a', target: '/run/a' };
  return { paths: [encodeFields(pathFields, { ...inRun, ...facts })] };
}

function descriptor(facts: FieldInputs<typeof descriptorFields>): Facts {
  return { descriptors: [encodeFields(descriptorFields, { number: 3, target: '/f', ...facts })] };
}

test.each<[string | undefined, string, Facts]>([
  ['new', 'cc -march=native', { historyState: 'new' }],
  ['pinned', 'cc', { historyState: 'pinned' }],
  ['sccache', 'cc', { historyState: 'sccache' }],
  ['requested', 'env DSH_LOCAL=$X cc -xHost', {}],
  [undefined, "env DSH_LOCAL='off' MY_DSH_LOCAL=1 cc -DDSH_LOCAL=1", {}],
  ['native', 'cc', { scripts: ['gcc -mtune=native'] }],
  ['native', 'cc', { hasOmittedScripts: true }],
  ['background', 'sh -c wait;a&', {}],
  [undefined, 'sh -c a&&b>&2', {}],
  ['paths', 'cat /proc/cpuinfo', {}],
  [undefined, 'cat /proc/self/stat /dev/urandom /system -DA= /run/a', {}],
  ['paths', 'cc -MF/dev/shm/a.d', {}],
  ['paths', 'cc -Wp,-MD,/dev/shm/a.d', {}],
  ['paths', 'cc -o /opt/a', {}],
  [undefined, '/bin/cp a /opt/src/b', { directory: '/opt/src' }],
  ['paths', '/bin/cp a /opt/src2/b', { directory: '/opt/src' }],
  ['paths', 'cat p', path({ source: pathSources.word, isPipe: true })],
  ['localhost', 'curl 127.0.0.1:80', {}],
  ['input', 'cc', { hasUnreadStdin: true }],
])(
  '%#: the reason is %s for the recipe %s, and none for an explicit command',
  (reason, text, facts) => {
    expect(apply(text, { ...facts, isRecipe: true }).recipeReason).toBe(reason);
    expect(apply(text, facts)).toEqual({ namedPipes: [], runtimeFiles: [] });
  },
);

const writable = descriptor({ isPlaceholder: true, isWritableFile: true });

test.each<[string, string, Facts]>([
  ['directory /dev/shm', 'ls', { directory: '/dev/shm', ...path({ text: 'a' }) }],
  ['', 'ls', { directory: '/run/media/disk' }],
  ['runtimeFiles /run/a', 'ls', path({ target: '/home/a' })],
  ['runtimeFiles /run/a', 'a', path({ source: pathSources.program })],
  ['', 'a', path({ source: pathSources.program, target: '/bin/a' })],
  ['', 'cargo run', path({ text: 'run' })],
  ['', 'ls', path({ isSocket: true })],
  ['', 'psql', path({ hasDatabaseSocket: true })],
  ['runtimeFiles /run/a', 'cp', path({ hasDatabaseSocket: true, target: '/dev/shm' })],
  ['namedPipes /p', 'cat', path({ isPipe: true, entry: '', target: '/p' })],
  ['', 'cat', path({ isPipe: true, entry: '', target: '/proc' })],
  ['descriptor 3 (/f)', 'ls', writable],
  ['', 'ls', { ...writable, only: ['h2'] }],
  ['', 'ls', { ...writable, isRecipe: true }],
  ['', 'ls', { ...writable, waitMs: 0, gpuMemoryBytes: 1 }],
  ['', 'ls', descriptor({ isPlaceholder: true, isWritableFile: true, holdsLock: true })],
  ['descriptor 3 (/f)', 'cat --in=/dev/fd/3', descriptor({ isPlaceholder: true })],
  ['descriptor 3 (/f)', 'cat /proc/self/fd/3', descriptor({ isTwoWayPipe: true })],
  ['', 'cat /dev/fd/30', descriptor({ isPlaceholder: true })],
  ['', 'cat /dev/fd/3', descriptor({})],
  ['descriptor 3 (/f)', 'ls', descriptor({ isOmitted: true })],
])('%#: finds the local resource "%s" for %s', (expected, text, facts) => {
  const resources = Object.entries(apply(text, facts)).filter(([, names]) => names?.length);
  expect(resources.map((entry) => entry.join(' ')).join()).toBe(expected);
});
