/** Tests that listing a compilation's files has none of its effects. */
import { expect, test } from 'vitest';
import {
  deriveDependencyListing,
  parseDependencies,
} from '../../../../src/core/text/compiler-command.ts';

const derive = (command: string) => deriveDependencyListing(['/bin/sh', '-c', command])?.join(' ');

test('keeps only the options that select headers or code', () => {
  const effects = '-MD -MF a.d -Wp,-MMD,b.d -save-temps --coverage -fplugin=p.so -wrapper w @more';
  expect(derive(`echo CC; /usr/bin/gcc-12 -O2 -I inc -DA=1 ${effects} -c -o a.o a.c && rm b`)).toBe(
    '/usr/bin/gcc-12 -O2 -I inc -DA=1 -pipe -c a.c -M',
  );
});

test.for(['gcc -o program a.o b.o', 'cp a.c b.c', './gcc.sh a.c'])('ignores %s', (command) => {
  expect(derive(command)).toBeUndefined();
});

test('parses a listing, and skips the names that make would have to unescape', () => {
  const rule = 'a.o: a.c /usr/include/stdio.h \\\n my\\ file.h b$$.h ../c.h\n';
  expect(parseDependencies(rule)).toEqual(['a.c', '/usr/include/stdio.h', '../c.h']);
});
