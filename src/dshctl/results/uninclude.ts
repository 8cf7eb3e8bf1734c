/** Implements `dshctl uninclude`. */
import { join, resolve } from 'node:path';
import { dshctlStatuses } from '../../cli/exit-status.ts';
import { printDiagnostic, printLines, reportError } from '../../cli/output.ts';
import { orUndefined } from '../../core/result.ts';
import { cleanText } from '../../core/text/clean-text.ts';
import {
  covers,
  formatRule,
  formatSpec,
  leaveOut,
  noDecisions,
  toRuleKey,
} from '../../project/copy/decisions.ts';
import {
  findProject,
  openProject,
  readDecisions,
  updateDecisions,
} from '../../project/copy/identity.ts';
import { parseSpec } from '../../project/copy/includes.ts';
import { createPathFilter } from '../../project/copy/path-filter.ts';
import { listProjectRecords, readProjectRecord } from '../../project/copy/project-record.ts';
import { selectUndecided } from '../../project/copy/remote-results.ts';
import {
  containsHome,
  findProjectName,
  findProjectRoot,
  findRepository,
} from '../../project/copy/root.ts';
import { selectProject } from '../../project/copy/selection.ts';
import { describeRule, findUndecided } from '../../project/copy/undecided.ts';
import { findRealPath, readLocalEntry } from '../../project/files/listing.ts';

/**
 * Leaves paths out of their projects' copies. Without any, lists the included ones. Returns the exit
 * status.
 *
 * @param options.ignored Whether to leave out the undecided ignore rules of the current project too.
 */
export function uninclude(paths: readonly string[], { ignored = false } = {}): number {
  let status: number = dshctlStatuses.success;
  function onError(error: unknown): void {
    status = reportError(error);
  }

  if (paths.length === 0 && !ignored) {
    print(listIncludedPaths(onError));
    reportLeftOut();
  }
  for (const path of paths) orUndefined(() => print(leavePathOut(path)), onError);
  // After a mistyped path, the rest might hold what the user has meant to keep apart.
  if (ignored && status === dshctlStatuses.success) print(leaveRulesOut());
  return status;
}

function listIncludedPaths(onError: (error: unknown) => void): string[] {
  const projects = listProjectRecords(onError).flatMap(({ id }) => findProject(id) ?? []);
  return projects
    .flatMap((project) =>
      readDecisions(project).included.map((spec) => join(project.root, formatSpec(spec))),
    )
    .sort();
}

/** Names what the current project leaves out. Standard output has only included paths, for scripts. */
function reportLeftOut(): void {
  const root = findRepository(process.cwd()) ?? process.cwd();
  const projects = listProjectRecords(() => {}).flatMap(({ id }) => findProject(id) ?? []);
  const project = projects.find((each) => each.root === root);
  const { leftOut, leftOutRules } = project ? readDecisions(project) : noDecisions;
  const names = [...leftOut.map(formatSpec), ...leftOutRules.map(formatRule)];
  if (names.length > 0) printDiagnostic(`this project leaves out ${names.join(', ')}`);
}

function leavePathOut(path: string): string[] {
  const root = findRootOf(path);
  const spec = parseSpec(root, path);
  if (!spec) throw new Error(`${path}: expected a file or directory in the project, ${root}`);
  const project = openProject(root);
  const { included } = readDecisions(project);

  // Leaving out the root would leave nothing to run, so it stands for all included paths.
  const isRoot = formatSpec(spec) === '.';
  const specs = isRoot ? included.filter((each) => formatSpec(each) !== '.') : [spec];
  updateDecisions(project, (before) => {
    const start = isRoot ? { ...before, included: [], grants: [] } : before;
    return specs.reduce(leaveOut, start);
  });

  const isKnown =
    spec.glob !== undefined ||
    readLocalEntry(root, spec.name) !== undefined ||
    included.some((each) => covers(spec, each));
  if (!isKnown) printDiagnostic(`${path} does not exist here yet`);
  return specs.map((each) => describeLeftOut(join(root, formatSpec(each))));
}

/** Returns the project that a command in the working directory would copy, unless the path is outside. */
function findRootOf(path: string): string {
  const absolute = resolve(path);
  const contains = (root: string | undefined): boolean =>
    root !== undefined && !containsHome(root) && findProjectName(root, absolute) !== undefined;
  const known = listProjectRecords(() => {})
    .flatMap(({ id }) => findProject(id)?.root ?? [])
    .sort((one, other) => other.length - one.length);
  const current = findRepository(process.cwd());
  const candidates = [current, ...known, findRepository(findRealPath(absolute) ?? absolute)];
  return candidates.find(contains) ?? findProjectRoot();
}

/** Leaves out the rules that hide undecided files, locally or after a host's last command. */
function leaveRulesOut(): string[] {
  const project = openProject(findProjectRoot());
  const { id, root } = project;
  const filter = createPathFilter(readDecisions(project));
  const local = findUndecided(root, selectProject(root, filter), filter, []);
  const results = readProjectRecord(id).unfetched.flatMap((host) => host.results);
  const all = [...selectUndecided(results, filter), ...local];
  const undecided = [...new Map(all.map((each) => [toRuleKey(each.rule), each])).values()];

  const rules = undecided.map(({ rule }) => rule);
  updateDecisions(project, (before) => ({
    ...before,
    leftOutRules: [...before.leftOutRules, ...rules],
  }));
  if (undecided.length === 0) return ['no ignored file is undecided'];
  return undecided.map((each) => describeLeftOut(describeRule(each, [])));
}

function describeLeftOut(subject: string): string {
  return `left out ${subject}; each machine keeps its own files there`;
}

function print(lines: readonly string[]): void {
  printLines(lines.map((line) => cleanText(line, Infinity)));
}
