/** The small C program that the demo builds: one file per word of what it prints, and a Makefile. */
import { mkdirSync, writeFileSync } from 'node:fs';

const words = ['eight', 'small', 'files', 'were', 'compiled', 'and', 'linked', 'together'];

export interface ProgramOptions {
  /** Extra functions in each file. They are never called, but take time to compile. */
  readonly functions?: number;
  /** Whether each compile prints a line such as `beta compiled main.c`, taking the name from HOSTNAME. */
  readonly reportsNodes?: boolean;
}

/** Creates `directory` with the sources and the Makefile. */
export function writeProgram(directory: string, options: ProgramOptions = {}): void {
  mkdirSync(directory);
  for (const [name, text] of Object.entries(programFiles(options))) {
    writeFileSync(`${directory}/${name}`, text);
  }
}

function programFiles({
  functions = 0,
  reportsNodes = false,
}: ProgramOptions): Readonly<Record<string, string>> {
  const sources = words.map((word) => [
    `${word}.c`,
    `const char *word_${word}(void) { return "${word}"; }\n${listFunctions(word, functions)}`,
  ]);
  return { ...Object.fromEntries(sources), 'main.c': mainFile(), Makefile: makefile(reportsNodes) };
}

function listFunctions(word: string, count: number): string {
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

function makefile(reportsNodes: boolean): string {
  // main.c comes last: it compiles so fast that dsh-make would expect the same of the other files.
  const objects = [...words, 'main'].map((name) => `${name}.o`).join(' ');
  return [
    `program: ${objects}`,
    `\t$(CC) -o $@ ${objects}`,
    '%.o: %.c',
    `\t$(CC) -O2 -c $<${reportsNodes ? ' && echo "$$HOSTNAME compiled $<"' : ''}`,
    'clean:',
    '\trm -f program *.o\n',
  ].join('\n');
}
