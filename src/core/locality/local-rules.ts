/**
 * The rules that keep a command on the local node, because its result could differ on another. They
 * see only the facts in the request, so the agent opens none of the command's files to apply them.
 */
import type { LocalReason } from '../wire/build-log.ts';
import { decodeWords } from '../wire/command-facts.ts';
import { readCommandText } from '../wire/command.ts';
import type { Request } from '../wire/request.ts';
import { findNeededDescriptors } from './descriptors.ts';
import { findNamedPipes, findRuntimeFiles, hasPipeWord, isInRunOrDevShm } from './paths.ts';
import {
  hasNativeOption,
  needsPrivileges,
  type Recipe,
  refersToLocalhost,
  requestsLocalNode,
  startsBackgroundProcess,
  usesNodeLocalPath,
  withoutMacros,
  writesSystemDirectory,
} from './recipe-text.ts';

/** What the rules conclude about a command. It needs the listed resources, which dsh cannot forward. */
export interface Locality {
  /** Why a recipe command runs locally, without being placed. */
  readonly recipeReason: LocalReason | undefined;
  readonly directory: string | undefined;
  readonly namedPipes: readonly string[];
  readonly runtimeFiles: readonly string[];
  /** A descriptor that the command needs and no runner can provide, named like `3 (/tmp/a)`. */
  readonly descriptor: string | undefined;
}

/** A precaution that applies only to recipe commands, whose author never asked for another node. */
interface Rule {
  readonly reason: LocalReason;
  matches(recipe: Recipe, request: Request): boolean;
}

/**
 * The rules for recipe commands. The first reason that matches is the one in the build's summary.
 */
const rules: readonly Rule[] = [
  { reason: 'sccache', matches: (_, { historyState }) => historyState === 'sccache' },
  { reason: 'new', matches: (_, { historyState }) => historyState === 'new' },
  { reason: 'pinned', matches: (_, { historyState }) => historyState === 'pinned' },
  { reason: 'requested', matches: requestsLocalNode },
  { reason: 'privileges', matches: needsPrivileges },
  { reason: 'native', matches: hasNativeOption },
  { reason: 'native', matches: (_, { hasOmittedScripts }) => hasOmittedScripts },
  { reason: 'background', matches: startsBackgroundProcess },
  { reason: 'paths', matches: usesNodeLocalPath },
  { reason: 'paths', matches: writesSystemDirectory },
  { reason: 'paths', matches: (_, request) => hasPipeWord(request) },
  { reason: 'localhost', matches: refersToLocalhost },
  { reason: 'input', matches: ({ words }) => words.some(({ text }) => text === '-flto=jobserver') },
  // dsh would forward more input than the command reads, and the rest may be meant for another
  // process, as in `ls | while read directory; do dsh-make -C $directory; done`.
  { reason: 'input', matches: (_, { hasUnreadStdin }) => hasUnreadStdin },
];

/** Applies all rules to a command. */
export function applyLocalRules(request: Request): Locality {
  const recipe = request.isRecipe ? readRecipe(request) : undefined;
  return {
    recipeReason: recipe && rules.find((rule) => rule.matches(recipe, request))?.reason,
    directory: isInRunOrDevShm(request.directory) ? request.directory : undefined,
    namedPipes: findNamedPipes(request),
    runtimeFiles: findRuntimeFiles(request),
    descriptor: findNeededDescriptors(request).at(-1),
  };
}

function readRecipe({ command, words, scripts, directory }: Request): Recipe {
  const { argv, environment } = readCommandText(command);
  return { argv, environment, scripts, directory, words: withoutMacros(decodeWords(words)) };
}
