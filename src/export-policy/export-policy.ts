/**
 * Decides which rules a file server enforces for a command. The
 * rules come from the defaults (`export-rules.ts`), a scan of the home directory
 * (`home-survey.ts`) and the command itself (`command-grants.ts`).
 */
import { lstat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { type CommandContext, listGrants } from './command-grants.ts';
import { covers, relocations, type Rule, shellFiles, toolState, toRules } from './export-rules.ts';
import {
  isDeniedByOtherUser,
  type Probe,
  probeFile,
  resolveLinks,
  SHORT_TIMEOUT_MS,
} from './file-probes.ts';
import { type Survey, Surveyor, toRefusal } from './home-survey.ts';
import { applyAliases, isRestriction } from './path-aliases.ts';
import type { Alias } from './protected-paths.ts';
import { isWithin } from '../core/text/path.ts';

/** A command's rules, each as `KIND PATTERN`. Similar commands usually get the same array. */
export type CommandRules = readonly string[];

/**
 * Returns a command's rules.
 *
 * @param allowedPaths The paths given with --allow.
 * @param mountState Any object that is replaced when the local mounts change.
 * @throws A one-line error if the protected files cannot be located.
 */
export type RuleFinder = (
  context: CommandContext,
  allowedPaths: readonly string[],
  mountState: object,
) => Promise<CommandRules>;

interface CacheEntry {
  readonly surveyor: Surveyor;
  survey?: Survey;
  /** The `ResolvedPaths` that the rules were derived from, as JSON. */
  pathsKey?: string;
  rules?: CommandRules;
}

/** The inputs that come from the filesystem. Nothing watches them, so each command resolves them. */
interface ResolvedPaths {
  readonly workingTree: string;
  readonly restrictions: readonly Rule[];
  readonly allowRules: CommandRules;
}

const CACHED_CONTEXTS_MAX = 200;
const FILE_TIMEOUT_MS = 30_000;
const RULE_BYTES_MAX = 4096;
/** Matches an absolute path without wildcards, other than `/`. */
const LITERAL_PATH = /^\/[^*]+$/;

/**
 * Creates the finder for a home directory, whose path must be free of symbolic links.
 *
 * @param timeoutMs How long a filesystem that may hold protected files can take to respond.
 */
export function createRuleFinder(home: string, timeoutMs = FILE_TIMEOUT_MS): RuleFinder {
  const surveyors = new Map<string, Surveyor>();
  const cache = new Map<string, CacheEntry>();

  function getSurveyor(context: CommandContext): Surveyor {
    const relocated = listRelocations(context, home);
    const key = JSON.stringify(relocated);
    if (!surveyors.has(key)) surveyors.set(key, new Surveyor({ home, relocated, timeoutMs }));
    return surveyors.get(key)!;
  }

  return async (context, allowedPaths, mountState) => {
    // The commands of a build differ only in their arguments, on which no rule depends.
    const key = JSON.stringify([{ ...context, argv: undefined }, allowedPaths]);
    if (cache.size > CACHED_CONTEXTS_MAX) cache.clear();
    const entry = cache.get(key) ?? { surveyor: getSurveyor(context) };
    cache.set(key, entry);

    const survey = await entry.surveyor.getSurvey(mountState);
    const paths: ResolvedPaths = {
      workingTree: await findWorkingTree(context.directory, survey),
      restrictions: await listNamedRestrictions(context, timeoutMs),
      allowRules: await findAllowRules(allowedPaths, home),
    };

    const pathsKey = JSON.stringify(paths);
    if (entry.survey !== survey || entry.pathsKey !== pathsKey) {
      entry.rules = deriveRules(context, home, survey, paths);
      entry.survey = survey;
      entry.pathsKey = pathsKey;
    }
    return entry.rules!;
  };
}

/**
 * Returns the places to which the environment moves parts of the home directory. Places in the
 * working directory or in /tmp do not count: tests set these variables to get a scratch home.
 */
function listRelocations({ variables, directory }: CommandContext, home: string): Alias[] {
  const aliases = Object.entries(relocations)
    .map(([name, usual]) => ({ from: join(home, usual), to: join(variables[name] ?? '', '.') }))
    .filter(({ to }) => LITERAL_PATH.test(to) && !isScratch(to, directory, home));

  // Root may be working in another user's home directory.
  const otherHome = /^\/home\/[^/]+/.exec(directory)?.[0];
  if (otherHome && process.getuid!() === 0) aliases.push({ from: home, to: otherHome });
  return aliases.filter(({ from, to }) => from !== to);
}

function isScratch(path: string, workingDirectory: string, home: string): boolean {
  const isTemporary = isWithin(path, '/tmp') || isWithin(path, '/var/tmp');
  if (isTemporary && !isWithin(path, home)) return true;

  const isBelowWorkingDirectory = isWithin(path, workingDirectory) && path !== workingDirectory;
  return isBelowWorkingDirectory && !isWithin(home, workingDirectory);
}

function isPrivate({ rules }: Survey, path: string): boolean {
  return rules.some((rule) => rule.kind === 'private' && covers(rule.path, path));
}

function deriveRules(
  context: CommandContext,
  home: string,
  survey: Survey,
  { workingTree, restrictions, allowRules }: ResolvedPaths,
): CommandRules {
  const readable = context.hasPrivateUmask
    ? [...toRules('readable', shellFiles, home), ...toRules('usable', toolState, home)]
    : [];
  const wanted = [...listGrants(context, home, workingTree), ...readable];
  const grants = applyAliases(wanted, survey.aliases, home).filter(({ path }) =>
    isPrivate(survey, path),
  );
  return formatRules([...survey.rules, ...restrictions, ...grants]).concat(allowRules);
}

/** Returns the enclosing repository. It matters only as far as it lies in a private tree. */
async function findWorkingTree(directory: string, survey: Survey): Promise<string> {
  for (let path = directory; isPrivate(survey, path); path = dirname(path)) {
    if (await probeForGrant(`${path}/.git`, lstat)) return path;
  }
  return directory;
}

/**
 * Probes a file for a grant, with a short timeout, and ignores errors. A failure only leaves a
 * grant narrower, so it need not fail or delay the command.
 */
const probeForGrant: Probe = (path, operation) =>
  probeFile(path, operation, SHORT_TIMEOUT_MS).catch(() => undefined);

/** Returns the rules for protected files that only an environment variable points to. */
async function listNamedRestrictions(
  { variables }: CommandContext,
  timeoutMs: number,
): Promise<Rule[]> {
  const below = (name: string, rest: string): string =>
    variables[name] ? join(variables[name], rest) : '';
  const tickets = variables['KRB5CCNAME']?.replace(/^(?:FILE|DIR)::?/, '');
  const probe: Probe = (path, read) =>
    probeFile(path, read, timeoutMs).catch(async (error: unknown) => {
      if (await isDeniedByOtherUser(error)) return undefined;
      throw toRefusal(path, error);
    });

  const secrets = await resolvePaths([tickets, below('XDG_RUNTIME_DIR', 'dsh')], probe);
  const startupFiles = await resolvePaths(
    shellFiles.filter((name) => name.startsWith('.z')).map((name) => below('ZDOTDIR', name)),
    probe,
  );
  return [...toRules('secret', secrets), ...toRules('read-only', startupFiles)];
}

/** Resolves the symbolic links in those of `paths` that are absolute, and omits the others. */
async function resolvePaths(
  paths: readonly (string | undefined)[],
  probe: Probe,
): Promise<string[]> {
  const resolved: string[] = [];
  for (const path of paths) {
    if (!path?.startsWith('/')) continue;
    const { target } = await resolveLinks(path, probe);
    resolved.push(target);
  }
  return resolved;
}

/** Returns the rules for the paths of --allow, in which `~` is the home directory. */
async function findAllowRules(paths: readonly string[], home: string): Promise<string[]> {
  const expanded = paths.map((path) => join(path.replace(/^~(?=\/|$)/, home), '.'));
  const resolved = await resolvePaths(expanded, probeForGrant);
  const all = [...expanded, ...resolved].filter((path) => path.startsWith('/'));
  return formatRules(all.map((path) => ({ kind: 'allow', path: path === '/' ? '/*' : path })));
}

/**
 * Formats rules as `KIND PATTERN` lines for the file server. A control command is one line of
 * limited length, whatever the name of a link's target is.
 */
function formatRules(rules: readonly Rule[]): string[] {
  const lines = rules
    .filter((rule) => isRestriction(rule) || !rule.path.includes('\n'))
    .map(({ kind, path }) => `${kind} ${path.replaceAll(/\n[^/]*/g, '*')}`);
  return [...new Set(lines)].filter((line) => Buffer.byteLength(line) < RULE_BYTES_MAX);
}
