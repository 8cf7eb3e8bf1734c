/** Tests `dsh --sync` without a network: the order of modification times, with the real make. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { useLocalSync } from '../../../fixtures/local-sync.ts';
import {
  createProject,
  options,
  runDuring,
  takeMessages,
} from '../../../fixtures/sync-scenarios.ts';
import { parseLabels } from '../../../fixtures/labels.ts';

useLocalSync();

const MAKEFILE = String.raw`printf 'o: i\n\t@cp i o\n' >Makefile`;

describe('times', options, () => {
  test('an edit during a command is newer than its results, on both sides', async () => {
    const sync = createProject(`${MAKEFILE}; echo 1 >i; touch log linked`);
    const outputFiles = [sync.shell('stat -c "%d %i" log')];
    const prepared = await sync.request();
    sync.shell('make', prepared.directory);
    sync.shell('sleep 0.02; echo 2 | tee i >>log; chmod 600 linked');
    await sync.request({ prepared, outputFiles });
    expect(sync.shell('ls -t i o linked log | xargs')).toBe('i o log linked');
    expect(sync.shell('make -q || echo outdated')).toBe('outdated');
    expect(await sync.run(':').then(() => sync.run('make -s; cat o'))).toBe('2');
  });

  test('a file that is created during a command is newer than its results', async () => {
    const sync = createProject('mkdir d; touch d/a');
    await runDuring(sync, 'touch result', 'mkdir e; touch new d/new e/new');
    expect(sync.shell('find * -newer result | sort | xargs')).toBe('d d/new e e/new new');
  });

  test('an edit of a file that is no longer copied keeps its time', async () => {
    const sync = createProject('echo 1 >input');
    await sync.run(':');
    sync.uninclude('input');
    await runDuring(sync, 'touch result', 'echo 2 >input; touch -d 2001-01-01 input');
    expect(sync.shell('date -r input +%Y')).toBe('2001');
  });

  test('a directory works as a target, wherever make runs', async () => {
    const rule = String.raw`site: in\n\t@mkdir -p site; cp in site/x; touch site; echo built\n`;
    const history = fc.array(fc.tuple(fc.boolean(), fc.constantFrom('local', 'one', 'two')), {
      minLength: 6,
      maxLength: 10,
    });
    const property = fc.property(history, async (steps) => {
      const sync = createProject(`printf '${rule}' >Makefile`);
      for (const [at, [edits, node]] of steps.entries()) {
        const isEdited = edits || at === 0;
        if (isEdited) sync.shell(`sleep 0.02; echo ${at} >in; sleep 0.02`);
        const output =
          node === 'local' ? sync.shell('make -s') : await sync.run('make -s', { node });
        expect(output).toBe(isEdited ? 'built' : '');
        expect(sync.shell('cat site/x')).toBe(sync.shell('cat in'));
      }
    });
    await fc.assert(property, { numRuns: 4, endOnFailure: true });
  });

  test('copying into a directory does not change its time', async () => {
    const sync = createProject('mkdir d e; echo 1 >d/a; sleep 0.02; touch b');
    const before = sync.shell('stat -c %y d e');
    expect(await sync.run('echo 2 >>d/a; ls -dt b d | xargs')).toBe('b d');
    expect(sync.shell('stat -c %y d e')).toBe(before);
    sync.shell('echo 3 >>d/a');
    expect(await sync.run('ls -dt b d | xargs; test e -ot b')).toBe('b d');
  });

  test('a new directory keeps its time', async () => {
    const sync = createProject('mkdir d; touch d/a; sleep 0.02; touch b');
    expect(await sync.run('ls -dt b d | xargs')).toBe('b d');
  });

  test('an edit during a command stays newer on other nodes after the next one', async () => {
    const sync = createProject(`${MAKEFILE}; echo 1 | tee i >notes`);
    await runDuring(sync, 'make', 'echo 2 >i');
    await runDuring(sync, 'touch log', 'echo 2 >notes');
    expect(await sync.run('make -s; cat o', { node: 'two' })).toBe('2');
  });

  test('a file that is touched on the node is touched locally, and no other', async () => {
    const sync = createProject('touch a; sleep 0.02; touch b');
    const before = sync.shell('stat -c %i a; stat -c "%y %z" b');
    await sync.run('touch a; ln b c; rm c');
    expect(sync.shell('ls -t | xargs')).toBe('a b');
    expect(sync.shell('stat -c %i a; stat -c "%y %z" b')).toBe(before);
  });

  test.for(['two', 'new'])('that edit is also newer on the node %s', async (node) => {
    const sync = createProject(`${MAKEFILE}; echo 1 >i`);
    await sync.run(':', { node: 'two' });
    await runDuring(sync, 'make', 'echo 2 >i');
    expect(await sync.run('make -s; cat o', { node })).toBe('2');
    expect(await sync.run('make -q; cat o')).toBe('2');
  });

  test.for([
    ['an old source', 'make -s; touch -d -1hour i'],
    ["an output in the node's future", 'make -s; touch -d +1hour o'],
  ] as const)('make on the node rebuilds once, despite %s', async ([, command]) => {
    const sync = createProject(`${MAKEFILE}; echo 1 >i`);
    await sync.run(command);
    sync.shell('echo 2 >i; touch -d -2hour i');
    expect(await sync.run('make -s; make -q; cat o')).toBe('2');
  });

  test('a result is newer than a local output from the future, which keeps its time', async () => {
    const sync = createProject(`${MAKEFILE}; echo 1 >i; make -s; touch -d 2100-01-01 o`);
    await sync.run('echo 2 >i');
    const local = sync.shell('label year date -r o +%Y; make -s 2>/dev/null; label built cat o');
    expect(parseLabels(local)).toEqual({ year: '2100', built: '2' });
    expect(takeMessages(sync)).toContain('in the future, because they must be newer than o;');
  });

  test('after a conflict, the reverted files are in order, and newer than ignored outputs', async () => {
    const sync = createProject('for each in a b c; do echo 1 >$each; sleep 0.02; done');
    await runDuring(sync, 'echo 2 | tee b >e; mkdir out; touch out/o', 'echo mine >e');
    const times = sync.shell('stat -c %y a b c e');
    expect(await sync.run('ls -t a b c e out/o | xargs')).toBe('e c b out/o a');
    expect(sync.shell('stat -c %y a b c e')).toBe(times);
  });
});
