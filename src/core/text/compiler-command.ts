/** Recognizes C and C++ compilers, and derives the command that lists a compilation's headers. */

/**
 * Matches the compiler names that distcc also wraps, with an optional version (gcc-12) or target
 * (x86_64-linux-gnu-gcc).
 */
export const compilerNamePattern = /^(cc|c\+\+|c89|c99|((.+-)?(gcc|g\+\+)|clang(\+\+)?)(-\d.*)?)$/;

const sourcePattern = /^[\w./][\w./+-]*\.(?:c|cc|cpp|cxx|C)$/;
/** The options that select headers or code, and that neither write a file nor run a program. */
const harmlessOptionPattern =
  /^-(?:[DIU][\w./+=-]+|O\w*|g|std=[\w+]+|m(?:32|64|arch=[\w.+-]+)|nostdinc|pthread)$/;
const optionWithPathPattern = /^-(?:I|isystem|iquote|idirafter|include)$/;
const plainPathPattern = /^[\w./][\w./+-]*$/;

/**
 * Finds a compiler call in a command, and returns the arguments of one that only prints its input
 * files as a make rule. Returns undefined if the command compiles no source file.
 *
 * @param argv The command itself, or a shell with the command as its last argument.
 */
export function deriveDependencyListing(argv: readonly string[]): string[] | undefined {
  const words = argv.flatMap((argument) => argument.split(/[\s;&|()]+/));
  const start = words.findIndex((word) =>
    compilerNamePattern.test(word.slice(word.lastIndexOf('/') + 1)),
  );
  const rest = words.slice(start + 1);
  const source = rest.find((word) => sourcePattern.test(word));
  if (start < 0 || source === undefined) return undefined;
  const options = rest.flatMap((word, index) => {
    const next = rest[index + 1] ?? '';
    if (optionWithPathPattern.test(word)) return plainPathPattern.test(next) ? [word, next] : [];
    return harmlessOptionPattern.test(word) ? [word] : [];
  });
  return [words[start]!, ...options, '-pipe', '-c', source, '-M'];
}

/** Returns the prerequisites in a compiler's make rule, except those with escaped characters. */
export function parseDependencies(rule: string): string[] {
  const words = rule.slice(rule.indexOf(':') + 1).match(/(?:\\.|\S)+/g) ?? [];
  return words.filter((word) => !/[\\$]/.test(word));
}
