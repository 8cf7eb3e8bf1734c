/**
 * Generates the small C program that the demo builds: a Makefile, and one source file for each word
 * that the program prints.
 */
import { mkdirSync, writeFileSync } from 'node:fs';

const words = ['eight', 'small', 'files', 'were', 'compiled', 'and', 'linked', 'together'];

/** Options for the generated program. */
export interface DemoProgramOptions {
  /**
   * The number of extra functions in each file. They are never called, and only make the file
   * slower to compile.
   */
  readonly paddingFunctions?: number;
  /**
   * Whether each compile prints a line such as `beta compiled main.c`, with the node name from
   * SSH_CONNECTION.
   */
  readonly printsNodeNames?: boolean;
}

/** Creates `directory` with the sources and the Makefile. */
export function writeProgram(directory: string, options: DemoProgramOptions = {}): void {
  mkdirSync(directory);
  for (const [name, text] of Object.entries(programFiles(options))) {
    writeFileSync(`${directory}/${name}`, text);
  }
}

function programFiles({
  paddingFunctions = 0,
  printsNodeNames = false,
}: DemoProgramOptions): Readonly<Record<string, string>> {
  const sources = words.map((word) => [
    `${word}.c`,
    `const char *word_${word}(void) { return "${word}"; }\n${formatPaddingFunctions(word, paddingFunctions)}`,
  ]);
  return {
    ...Object.fromEntries(sources),
    'main.c': mainFile(),
    Makefile: makefile(printsNodeNames),
  };
}

function formatPaddingFunctions(word: string, count: number): string {
  const numbers = Array.from({ length: count }, (_, index) => index + 2);
  return numbers.map((n) => `int ${word}_${n}(int x) { return x * ${n} + x % ${n}; }\n`).join('');
}

function mainFile(): string {
  return [
    '#include <stdio.h>',
    ...words.map((word) => `const char *word_${word}(void);`),
    'int main(void) {',
    ...words.map((word) => `  printf("%s ", word_${word}());`),
    '  return printf("\\n") < 0;',
    '}\n',
  ].join('\n');
}

function makefile(printsNodeNames: boolean): string {
  // main.c comes last, because it compiles very fast. If dsh-make saw it first, it would predict
  // that the other files also compile too fast to be worth distributing.
  const objects = [...words, 'main'].map((name) => `${name}.o`).join(' ');
  return [
    `program: ${objects}`,
    `\t$(CC) -o $@ ${objects}`,
    '%.o: %.c',
    `\t$(CC) -O2 -c $<${printsNodeNames ? ' && set -- $$SSH_CONNECTION && echo "$$3 compiled $<"' : ''}`,
    'clean:',
    '\trm -f program *.o\n',
  ].join('\n');
}
