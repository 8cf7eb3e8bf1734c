/** Conformance cases for finding and executing the program. */
import type { Case } from '../case.ts';

/** Returns shell code that writes `lines` to an executable file named `tool`. */
const script = (...lines: readonly string[]): string =>
  `printf '%s\\n' ${lines.map((line) => `'${line}'`).join(' ')} >tool; chmod +x tool;`;

/**
 * Returns the expectations for a program that cannot be executed. The exit status and the system
 * error are the same in both runs, but the message comes from nice(1) in the direct run and from
 * dsh otherwise.
 *
 * @param dshError A regular expression for the error text in dsh's message.
 */
function execFailure(
  exit: 126 | 127,
  program: string,
  systemError: string,
  dshError = systemError,
): Partial<Case> {
  const name = program.replaceAll('.', String.raw`\.`);
  const reason = 'exec error messages';
  const stderr = new RegExp(`^dsh: (h2: )?${name}: (${dshError})\n$`);
  return {
    expected: { exit, stderr: new RegExp(`: ${systemError}\n$`) },
    difference: { stderr, reason },
  };
}

/** Cases for PATH lookup, interpreters, unusual program names, and exit statuses 126 and 127. */
export const programCases: readonly Case[] = [
  {
    name: 'runs a program by its absolute path',
    run: 'exec $dsh /bin/echo x',
    expected: { stdout: 'x\n' },
  },
  { name: 'finds a program in PATH', run: 'exec $dsh echo x', expected: { stdout: 'x\n' } },
  {
    name: 'runs a program by a relative path',
    run: `${script('#!/bin/sh', 'echo "$0"')} exec $dsh ./tool`,
    expected: { stdout: './tool\n' },
  },
  {
    name: 'runs a program by a path through the parent directory',
    run: `${script('#!/bin/sh', 'echo "$0"')} mkdir a; cd a; exec $dsh ../tool`,
    expected: { stdout: '../tool\n' },
  },
  {
    name: 'passes the argument of a #! line to the interpreter',
    run: `${script('#!/bin/sh -e', 'false', 'echo unreachable')} exec $dsh ./tool`,
    expected: { exit: 1 },
  },
  {
    name: 'passes the full path to a script found in PATH',
    run: `${script('#!/bin/sh', 'echo "$0" "$@"')} PATH=$PWD:$PATH; exec $dsh tool a 'b c'`,
    expected: { stdout: '@/tool a b c\n' },
  },
  {
    name: 'runs a script without a #! line',
    run: `${script('echo "$0 $# $1"')} exec $dsh ./tool 'a b'`,
    expected: { stdout: './tool 1 a b\n' },
  },
  {
    name: 'runs a script without a #! line that is found in PATH',
    run: `${script('echo "$0" "$@"')} PATH=$PWD:$PATH; exec $dsh tool x`,
    expected: { stdout: '@/tool x\n' },
  },
  { name: 'runs an empty executable file', run: '>tool; chmod +x tool; exec $dsh ./tool' },
  {
    name: 'fails with status 127 if the interpreter is missing',
    run: `${script('#!/nowhere/sh')} exec $dsh ./tool`,
    ...execFailure(
      127,
      './tool',
      'No such file or directory',
      'cannot execute: required file not found',
    ),
  },
  {
    name: 'runs a script whose interpreter is a script',
    run: `${script('#!@/inner')} sed -i "s|@|$PWD|" tool; printf '#!/bin/sh\\necho inner "$1"\\n' >inner; chmod +x inner; exec $dsh ./tool`,
    expected: { stdout: 'inner ./tool\n' },
  },
  {
    name: 'fails with status 127 if the program is not in PATH',
    run: 'exec $dsh no-such-program x',
    ...execFailure(127, 'no-such-program', 'No such file or directory', 'command not found'),
  },
  {
    name: 'fails with status 127 if the path does not exist',
    run: 'exec $dsh ./nowhere',
    ...execFailure(127, './nowhere', 'No such file or directory'),
  },
  {
    name: 'fails with status 127 for an empty program name',
    run: "exec $dsh ''",
    ...execFailure(127, '', 'No such file or directory', 'command not found'),
  },
  {
    name: 'fails with status 126 for a file that is not executable',
    run: '>tool; exec $dsh ./tool',
    ...execFailure(126, './tool', 'Permission denied'),
  },
  {
    name: 'fails with status 126 for a directory',
    run: 'mkdir tool; exec $dsh ./tool',
    ...execFailure(126, './tool', 'Permission denied', 'Is a directory|Permission denied'),
  },
  {
    name: 'fails with status 126 if a path component is a file',
    run: '>file; exec $dsh ./file/tool',
    ...execFailure(126, './file/tool', 'Not a directory'),
  },
  {
    name: 'fails with status 126 if the name is too long',
    run: 'exec $dsh ./$(printf %0300d)',
    ...execFailure(126, `./${'0'.repeat(300)}`, 'File name too long', '(File ?n|N)ame too long'),
  },
  {
    name: 'fails with status 126 for a symlink loop',
    run: 'ln -s tool tool; exec $dsh ./tool',
    ...execFailure(
      126,
      './tool',
      'Too many levels of symbolic links',
      'Too many .*|Symbolic link loop',
    ),
  },
  {
    name: 'passes the name of a symlink as argv[0]',
    run: 'ln -s /bin/bash rbash; exec $dsh ./rbash -c "echo $0; cd /"',
    expected: { exit: 1, stderr: /restricted/ },
  },
  {
    name: 'skips a non-executable file earlier in PATH',
    run: `mkdir a b; >a/tool; printf '#!/bin/sh\\necho b\\n' >b/tool; chmod +x b/tool; PATH=$PWD/a:$PWD/b:$PATH; exec $dsh tool`,
    expected: { stdout: 'b\n' },
  },
  {
    name: 'runs a program whose name contains an equals sign',
    run: `${script('#!/bin/sh', 'echo "$0 $1"')} mv tool a=b; exec $dsh ./a=b c=d`,
    expected: { stdout: './a=b c=d\n' },
  },
  {
    name: 'runs a program whose name contains spaces, quotes and a newline',
    run: `${script('#!/bin/sh', 'echo ran')} mv tool $'it\\'s a "tool"\\n'; exec $dsh $'./it\\'s a "tool"\\n'`,
    expected: { stdout: 'ran\n' },
  },
  {
    name: 'runs a program whose name starts with a dash',
    run: `${script('#!/bin/sh', 'echo ran')} mv tool ./-v; PATH=$PWD:$PATH; exec $dsh -v`,
    expected: { stdout: 'ran\n' },
  },
  {
    name: 'runs a program whose name is not UTF-8',
    run: `${script('#!/bin/sh', 'echo ran')} mv tool $'\\xff'; exec $dsh $'./\\xff'`,
    expected: { stdout: 'ran\n' },
  },
  {
    name: 'runs a program that was just created',
    run: `cp /bin/echo tool; exec $dsh ./tool x; `,
    expected: { stdout: 'x\n' },
  },
];
