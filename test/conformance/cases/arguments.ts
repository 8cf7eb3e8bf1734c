/** Conformance cases for command-line arguments. */
import type { Case } from '../case.ts';

const printArgs = String.raw`exec $dsh printf '<%s>\n'`;

/** The kernel's MAX_ARG_STRLEN (32 pages), minus the terminating NUL. */
const ARGUMENT_BYTES_MAX = 131_071;

/** Cases in which unusual, long or numerous arguments must reach the command unchanged. */
export const argumentCases: readonly Case[] = [
  { name: 'runs a command without arguments', run: 'exec $dsh hostname' },
  { name: 'passes a plain argument', run: `${printArgs} word`, expected: { stdout: '<word>\n' } },
  { name: 'preserves spaces and tabs', run: `${printArgs} 'two  words' ' ' $'\\t' ' x '` },
  { name: 'preserves newlines', run: `${printArgs} $'a\\nb' $'\\n' $'x\\n\\n'` },
  {
    name: 'preserves carriage returns and control characters',
    run: `${printArgs} $'a\\rb' $'\\e[1m\\a\\b\\x7f'`,
  },
  {
    name: 'preserves quotes',
    run: `${printArgs} \\' '"' "it's" '"a" b' '\`' "'\\''"`,
    expected: { stdout: "<'>\n<\">\n<it's>\n<\"a\" b>\n<`>\n<'\\''>\n" },
  },
  { name: 'preserves backslashes', run: String.raw`${printArgs} '\' '\\' 'a\nb' 'c\' '\0'` },
  {
    name: 'does not perform shell expansions',
    run: `${printArgs} '$HOME' '*' '~' '{a,b}' '?' '[a-z]' '!!' '$(id)'`,
  },
  {
    name: 'does not interpret shell operators',
    run: `${printArgs} ';' '|' '&' '&&' '>x' '<x' '(' ')' '#' '^' '%s'`,
  },
  { name: 'preserves equals signs', run: `${printArgs} A=1 = == =x 'B=two words'` },
  {
    name: 'preserves empty arguments',
    run: `${printArgs} '' a '' '' b ''`,
    expected: { stdout: '<>\n<a>\n<>\n<>\n<b>\n<>\n' },
  },
  { name: 'preserves a single empty argument', run: `${printArgs} ''` },
  {
    name: 'does not parse arguments with leading dashes',
    run: 'exec $dsh echo - -n -- --help -H h9 --version -x',
  },
  {
    name: 'preserves a leading double dash',
    run: "exec $dsh printf -- '<%s>' -- -v --",
    expected: { stdout: '<--><-v><-->' },
  },
  { name: 'preserves UTF-8', run: `${printArgs} 'é' '日本語' '👩‍👩‍👧' $'e\\u0301' $'\\ufeff'` },
  {
    name: 'preserves invalid UTF-8',
    run: `${printArgs} $'\\xff' $'a\\x80b' $'\\xc3' $'\\xed\\xa0\\x80' $'\\xf8\\x88'`,
  },
  {
    name: 'preserves every byte except NUL in one argument',
    run: `word=$(printf '\\\\x%02x' {1..255}); printf -v word "$word"; ${printArgs} "$word"`,
    expected: {
      stdout: `<${Array.from({ length: 255 }, (_, index) => String.fromCharCode(index + 1)).join('')}>\n`,
    },
  },
  {
    name: 'passes the longest argument that the kernel accepts',
    run: `printf -v word %${ARGUMENT_BYTES_MAX}s; exec $dsh expr length "$word"`,
    expected: { stdout: `${ARGUMENT_BYTES_MAX}\n` },
  },
  {
    name: 'fails with status 126 if an argument exceeds the kernel limit',
    run: `printf -v word %${ARGUMENT_BYTES_MAX + 1}s; $dsh echo "$word" 2>&1 | sed 's/.*: //'; echo $PIPESTATUS`,
    expected: { stdout: 'Argument list too long\n126\n' },
  },
  {
    name: 'passes 100,000 arguments',
    run: "exec $dsh sh -c 'echo $#; eval echo \\${$#}' sh {1..100000}",
    expected: { stdout: '100000\n100000\n' },
  },
  {
    name: 'passes 100,000 arguments that are not UTF-8',
    run: "printf -v words '\\xff%d ' {1..100000}; exec $dsh sh -c 'echo $#; printf %s \"$*\" | sha256sum' sh $words",
    expected: { stdout: /^100000\n/ },
  },
  {
    name: 'passes more arguments than the default limit if the stack limit is raised',
    run: 'ulimit -s 65536; exec $dsh true {1..300000}',
    expected: { stdout: '' },
  },
  {
    name: 'fails with status 126 if the argument list exceeds every limit',
    run: '$dsh true {1..600000} 2>&1 | sed "s/.*: //"; echo $PIPESTATUS',
    expected: { stdout: 'Argument list too long\n126\n' },
  },
  {
    name: 'applies the argument limit to children of the command',
    run: `exec $dsh sh -c 'ulimit -s 256; /bin/echo $(seq 100000)'`,
    expected: { exit: 126, stderr: 'sh: 1: /bin/echo: Argument list too long\n' },
  },
  {
    name: 'passes the program name as argv[0]',
    run: "exec $dsh sh -c 'echo $0'",
    expected: { stdout: 'sh\n' },
  },
];
