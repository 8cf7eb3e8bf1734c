/** Tests which updates wait while a file is being written. */
import { expect, test } from 'vitest';
import { type FileUpdate, selectDeferred } from '../../../src/project/receive/deferral.ts';

test.each([
  { effect: 'create', isChanging: false, alone: false, besideTorn: false },
  { effect: 'create', isChanging: true, alone: false, besideTorn: true },
  { effect: 'extend', isChanging: true, alone: false, besideTorn: false },
  { effect: 'replace', isChanging: false, alone: false, besideTorn: false },
  { effect: 'replace', isChanging: true, alone: true, besideTorn: true },
  { effect: 'remove', isChanging: false, alone: false, besideTorn: true },
] as const)('$effect, changing: $isChanging', ({ effect, isChanging, alone, besideTorn }) => {
  const isDeferredWith = (name: string): boolean => {
    const torn: FileUpdate = { name, effect: 'replace', isChanging: true };
    return selectDeferred([torn, { name: 'out/file', effect, isChanging }]).has('out/file');
  };
  expect(isDeferredWith('elsewhere')).toBe(alone);
  expect(isDeferredWith('out/below/db')).toBe(alone);
  expect(isDeferredWith('out/db')).toBe(besideTorn);
});
