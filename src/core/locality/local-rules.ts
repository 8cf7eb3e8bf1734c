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

/** What the rules conclude about a command. */
export interface Locality {
  /** Why a recipe command runs locally, without being placed. */
  readonly recipeReason: LocalReason | undefined;
  /** What the command needs and dsh cannot forward. */
  readonly resources: readonly LocalResource[];
}

/** A path, or a descriptor with a name like `3 (/tmp/a)`. */
export interface LocalResource {
  readonly kind: 'directory' | 'runtime-file' | 'named-pipe' | 'descriptor';
  readonly name: string;
}

/**
 * A rule with a `kind` finds resources, and applies to every command. A rule with a `reason` is a
 * precaution, and applies only to recipe commands, whose author never asked for another node.
 */
type Rule =
  | { readonly kind: LocalResource['kind']; find(request: Request): readonly string[] }
  | { readonly reason: LocalReason; matches(recipe: Recipe, request: Request): boolean };

/** The first reason that matches is the one in the build's summary. */
const rules: readonly Rule[] = [
  { kind: 'directory', find: ({ directory }) => [directory].filter(isInRunOrDevShm) },
  { kind: 'named-pipe', find: findNamedPipes },
  { kind: 'runtime-file', find: findRuntimeFiles },
  { kind: 'descriptor', find: findNeededDescriptors },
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
  const resources: LocalResource[] = [];
  for (const rule of rules) {
    if ('kind' in rule) {
      for (const name of rule.find(request)) resources.push({ kind: rule.kind, name });
    } else if (recipe && rule.matches(recipe, request))
      return { recipeReason: rule.reason, resources };
  }
  return { recipeReason: undefined, resources };
}

function readRecipe({ command, words, scripts, directory }: Request): Recipe {
  const { argv, environment } = readCommandText(command);
  return { argv, environment, scripts, directory, words: withoutMacros(decodeWords(words)) };
}
