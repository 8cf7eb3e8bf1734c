/** Replays the fuzzing corpus of the file server (`native/fuzz/server`) under sanitizers. */
import { test } from 'vitest';
import { readCorpus, replayInputs } from '../../fixtures/fuzz-target.ts';

test('the file server survives its fuzzing corpus', { tags: ['namespaces'] }, () => {
  replayInputs('server', readCorpus('server'));
});
