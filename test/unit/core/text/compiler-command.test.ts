/** Tests that a warm-up reads a compilation's files, but has none of its effects. */
import { expect, test } from 'vitest';
import { deriveDryCompilation } from '../../../../src/core/text/compiler-command.ts';

const derive = (command: string) => deriveDryCompilation(['/bin/sh', '-c', command])?.join(' ');

test('keeps only the options that select headers or code', () => {
  const effects = '-MD -MF a.d -Wp,-MMD,b.d -save-temps --coverage -fplugin=p.so -wrapper w @more';
  expect(derive(`echo CC; /usr/bin/gcc-12 -O2 -I inc -DA=1 ${effects} -c -o a.o a.c && rm b`)).toBe(
    '/usr/bin/gcc-12 -O2 -I inc -DA=1 -pipe -c a.c -o /dev/null',
  );
});

test.for(['gcc -o program a.o b.o', 'cp a.c b.c', './gcc.sh a.c'])('ignores %s', (command) => {
  expect(derive(command)).toBeUndefined();
});
