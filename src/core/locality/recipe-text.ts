/** Searches the text of a recipe command for signs that it depends on the local node. */
import { parseBoolean } from '../text/boolean.ts';
import { type Word, wordRoles } from '../wire/command-facts.ts';
import { findVariable } from '../wire/command.ts';
import { isWithin } from '../text/path.ts';

/** The text of a recipe command. */
export interface Recipe {
  readonly argv: readonly string[];
  /** The command's environment, as `NAME=value` entries. */
  readonly environment: readonly string[];
  readonly words: readonly Word[];
  /** The contents of its scripts and response files. */
  readonly scripts: readonly string[];
  /** The physical working directory. */
  readonly directory: string;
}

/** Captures the value of a `DSH_LOCAL=` that starts a shell word. */
const localAssignment = /(?<![^\s;|&(){}<>'"`\\])DSH_LOCAL=([^\s;]*)/g;
const quotedValue = /^(["'])(.*)\1$/;
/**
 * Matches the options with which GCC, Clang, rustc, nvcc and icc tune code for the local hardware.
 */
const nativeOption = /(?:arch|tune|cpu|fpu)=native|-xHost/;
const backgroundOperator = /[^&|<>\\]&(?:[ \t\n)]|$)/;
const nodeLocalPath = /^\/(?:run|var\/run|var\/lock|sys|proc|dev)(?:\/|$)/;
const portablePath =
  /^\/(?:run\/media|proc\/self|dev\/(?:null|zero|full|u?random|stdin|stdout|stderr))(?:\/|$)/;
const systemPath = /^\/(?:usr|opt|etc|var\/lib|s?bin|lib|lib64|boot)(?:\/|$)/;
const writingProgram = /(?:^|\/)(?:install|cp|mv|ln|mkdir|rm|touch|tee)$/;
const loopbackHost = /(?:localhost|127\.0\.0\.1)(?![._-])/;

/** Removes the definitions of macros, whose values are not used during the build. */
export function withoutMacros(words: readonly Word[]): Word[] {
  return words.filter(
    ({ text }, index) => !text.startsWith('-D') && !/^-D.*=$/.test(words[index - 1]?.text ?? ''),
  );
}

/** Returns whether DSH_LOCAL is on. Only the shell can evaluate `$X`, so all but a literal "off" counts. */
export function requestsLocalNode({ argv, environment }: Recipe): boolean {
  const assigned = [...argv.join(' ').matchAll(localAssignment)].map(([, value]) =>
    value!.replace(quotedValue, '$2'),
  );
  const values = [findVariable(environment, 'DSH_LOCAL') ?? '', ...assigned];
  return values.some((value) => parseBoolean(value) !== false);
}

/** Returns whether the command runs under fakeroot, or starts a program such as sudo. */
export function needsPrivileges({ environment, words }: Recipe): boolean {
  const isUnderFakeroot = Boolean(findVariable(environment, 'FAKEROOTKEY'));
  return isUnderFakeroot || words.some(({ role }) => role === wordRoles.isolator);
}

/** Returns whether a compiler may tune its code for the CPU or GPU that it runs on. */
export function hasNativeOption({ argv, environment, scripts }: Recipe): boolean {
  return [...argv, ...environment, ...scripts].some((text) => nativeOption.test(text));
}

/** Returns whether the script has the operator `&`, and no `wait` after it. */
export function startsBackgroundProcess({ argv }: Recipe): boolean {
  const script = argv.at(-1) ?? '';
  return backgroundOperator.test(script.slice(Math.max(0, script.lastIndexOf('wait'))));
}

/** Returns whether a word names a file of which each node has its own. */
export function usesNodeLocalPath({ words }: Recipe): boolean {
  return words.map(getPath).some((path) => nodeLocalPath.test(path) && !portablePath.test(path));
}

/**
 * Returns whether the command seems to write to a system directory. The agent also reruns a command
 * whose write was refused, but not every command can be rolled back.
 */
export function writesSystemDirectory({ words, directory }: Recipe): boolean {
  let program = '';
  for (const [index, word] of words.entries()) {
    if (word.role === wordRoles.program) program = word.text;
    const path = getPath(word);
    if (!systemPath.test(path) || isWithin(path, directory)) continue;
    if (word.role === wordRoles.redirected || words[index - 1]?.text === '-o') return true;
    if (word.role === wordRoles.argument && writingProgram.test(program)) return true;
  }
  return false;
}

/** Returns whether a word names the loopback host, rather than a file such as localhost.c. */
export function refersToLocalhost({ words }: Recipe): boolean {
  return words.some(({ text }) => loopbackHost.test(text));
}

/** Returns the path in a word such as `--output=/x`, `-o/x` or `-Wp,-MD,/x`, and any other word as it is. */
function getPath({ text }: Word): string {
  return text.replace(/^(?:.*?[=,]|-\w+)(?=\/)/, '');
}
