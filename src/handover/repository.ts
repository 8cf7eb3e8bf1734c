/**
 * Builds a shallow repository for a snapshot, from which git reports the submitted commit and the
 * uncommitted changes. It has HEAD, the index and the commits that `git describe` needs, but no
 * earlier files, hooks or configuration of the user's.
 */
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import type { AccessCheck } from '../export-policy/path-access.ts';
import { joinRecords, listGit, runGit } from '../project/files/git.ts';
import { readEntry } from '../project/files/listing.ts';
import { listMissing } from '../project/copy/selection.ts';
import type { Tree } from '../project/copy/tree.ts';
import { listAncestors } from '../project/files/names.ts';
import { type History, readHistory, SUBMITTED_TAGS_NAME } from './history.ts';
import { HISTORY_PACK_NAME, planPacks, writePack } from './packs.ts';

/** An entry of the index, or of HEAD's tree. */
interface GitEntry {
  readonly mode: string;
  readonly id: string;
  readonly name: string;
}

interface IndexEntry extends GitEntry {
  /** The tag of `git ls-files -v`. */
  readonly tag: string;
  readonly stage: string;
}

interface Repository {
  /** The commit of HEAD. Empty before the first commit. */
  readonly commit: string;
  /** The full name of the branch. Empty if HEAD is detached. */
  readonly branch: string;
  readonly history: History;
  readonly committed: readonly GitEntry[];
  readonly index: readonly IndexEntry[];
}

/** The limit on a repository, and the way to the node. */
export interface BuildOptions {
  /** The limit on the uncompressed size of its files. */
  readonly bytesMax: number;
  /** Has the node take some packs from an earlier snapshot, and returns the names of those. */
  readonly sharePacks: (names: readonly string[]) => Promise<readonly string[]>;
}

const SUBMODULE_MODE = '160000';
const REGULAR_FILE_MODE = /^100/;
const SKIP_WORKTREE_TAG = 'S';
/**
 * The settings that keep the index valid in a copy that keeps only sizes and modification times.
 */
const CONFIG = '[core]\n\tcheckStat = minimal\n\ttrustctime = false\n';
/** The setting that lets the user fetch a commit that the job has made on no branch. */
const UPLOAD_CONFIG = '[uploadpack]\n\tallowAnySHA1InWant = true\n';
/** The setting that keeps git from repacking, which would miss the trees of earlier commits. */
const GC_CONFIG = '[gc]\n\tauto = 0\n[maintenance]\n\tauto = false\n';
const SHA256_CONFIG = '\trepositoryformatversion = 1\n[extensions]\n\tobjectformat = sha256\n';

/**
 * Creates the repository of `project` in the new directory `path`.
 *
 * @returns Its commit, which is empty before the project's first one.
 * @throws The reason why the snapshot cannot have one.
 */
export async function buildRepository(
  project: Tree,
  policy: AccessCheck,
  path: string,
  { bytesMax, sharePacks }: BuildOptions,
): Promise<string> {
  const { root } = project;
  const repository = readRepository(root);
  checkLayout(project, repository);
  checkFiles(project, repository, policy);
  const sizes = readObjectSizes(root, listContents(root, repository));
  if (sizes.values().reduce((sum, size) => sum + size, 0) > bytesMax) {
    throw new Error('it would exceed DSH_SNAPSHOT_LIMIT');
  }

  const env = isolate(root, path);
  writeFiles(path, project, repository);
  writePack(root, env, HISTORY_PACK_NAME, repository.history.objects);
  writeIndex(project, path, repository.index);
  if (repository.commit) checkDescription(root, path);

  // This comes after all checks, because it leaves a part of the repository on the node.
  const packs = planPacks(sizes);
  const shared = new Set(await sharePacks([...packs.keys()]));
  for (const [name, ids] of packs) {
    if (!shared.has(name)) writePack(root, env, name, ids);
  }
  return repository.commit;
}

/** Throws if an unusual tag, such as a tag of a tag, makes `git describe` give another answer. */
function checkDescription(root: string, path: string): void {
  const args = ['describe', '--tags', '--always', '--long'];
  if (runGit(root, args, { env: isolate(root, path) }) === runGit(root, args)) return;
  throw new Error('git describe would give another answer in it');
}

function readRepository(root: string): Repository {
  const query = (...args: string[]): string => runGit(root, args, { mayFindNothing: true }).trim();
  const commit = query('rev-parse', '--quiet', '--verify', 'HEAD');
  const tree = commit ? listGit(root, ['--no-replace-objects', 'ls-tree', '-rtz', commit]) : [];
  return {
    commit,
    history: readHistory(root, commit),
    branch: query('symbolic-ref', '--quiet', 'HEAD'),
    committed: tree.map((record) => {
      const [mode = '', , id = '', name = ''] = splitRecord(record);
      return { mode, id, name };
    }),
    index: listGit(root, ['ls-files', '-vz', '--stage']).map((record) => {
      const [tag = '', mode = '', id = '', stage = '', name = ''] = splitRecord(record);
      return { tag, mode, id, stage, name };
    }),
  };
}

/**
 * Splits a record of git into its fields and the name. Spaces separate the fields, and a tab
 * precedes the name.
 */
function splitRecord(record: string): string[] {
  const tab = record.indexOf('\t');
  return [...record.slice(0, tab).split(' '), record.slice(tab + 1)];
}

function checkLayout({ root, entries }: Tree, { committed, index }: Repository): void {
  const submodule = [...committed, ...index].find(({ mode }) => mode === SUBMODULE_MODE);
  if (submodule) throw new Error(`it has the submodule ${submodule.name}`);
  // In the copy of such a directory, git would report the outer repository's commit.
  const directories = new Set(entries.flatMap(({ name }) => listAncestors(name)));
  const nested = [...directories].find(
    (name) => name !== '.' && existsSync(`${root}/${name}/.git`),
  );
  if (nested) throw new Error(`${nested} is another repository`);
  if (index.some(({ tag, name }) => tag === SKIP_WORKTREE_TAG && !readEntry(root, name))) {
    throw new Error('it is a sparse checkout');
  }
}

function checkFiles(project: Tree, { committed, index }: Repository, policy: AccessCheck): void {
  const { root } = project;
  const files = [...committed, ...index].filter(({ mode }) => REGULAR_FILE_MODE.test(mode));
  const names = [...new Set(files.map(({ name }) => name))];
  const omitted = new Set(listMissing(project));
  const ignored = names.find((name) =>
    [...listAncestors(name), name].some((each) => omitted.has(each)),
  );
  if (ignored) throw new Error(`it holds ${ignored}, which is ignored or left out`);
  const secret = names.find((name) => !policy(`${root}/${name}`, 'read'));
  if (secret) throw new Error(`it holds ${secret}, which is protected`);
  checkFilters(root, names);
}

function checkFilters(root: string, names: readonly string[]): void {
  const input = joinRecords(names);
  const fields = listGit(root, ['check-attr', '-z', '--stdin', 'filter'], { input });
  for (let at = 0; at < fields.length; at += 3) {
    const [name, , filter = ''] = fields.slice(at, at + 3);
    if (filter !== 'unspecified' && filter !== 'unset') {
      throw new Error(`${name} needs the filter ${filter}`);
    }
  }
}

/** Returns the IDs of the trees and blobs. */
function listContents(root: string, { commit, committed, index }: Repository): string[] {
  const ids = new Set([...committed, ...index].map(({ id }) => id));
  if (!commit) return [...ids];
  const tree = runGit(root, ['--no-replace-objects', 'rev-parse', `${commit}^{tree}`]).trim();
  return [...new Set([tree, ...ids])];
}

function readObjectSizes(root: string, ids: readonly string[]): Map<string, number> {
  const args = ['cat-file', '--batch-check=%(objectsize)'];
  const lines = runGit(root, args, { input: joinLines(ids) }).split('\n');
  return new Map(ids.map((id, at) => [id, Number(lines[at])]));
}

/**
 * Writes the repository's HEAD, branch and configuration. `git init` would use the formats of the
 * local git, which the node's may not know.
 */
function writeFiles(path: string, project: Tree, repository: Repository): void {
  const { commit, branch, history, index } = repository;
  const isSha256 = (commit || index[0]?.id)?.length === 64;
  // git would choose a shorter one for so few objects.
  const abbreviation = commit ? `\tabbrev = ${history.abbreviationLength}\n` : '';
  const files = {
    HEAD: branch ? `ref: ${branch}\n` : `${commit}\n`,
    config: UPLOAD_CONFIG + GC_CONFIG + CONFIG + abbreviation + (isSha256 ? SHA256_CONFIG : ''),
    'info/exclude': joinLines(listExcludePatterns(project)),
    [SUBMITTED_TAGS_NAME]: joinLines(history.tags.map(({ name, id }) => `${id} ${name}`)),
    ...(commit && { shallow: joinLines(history.boundary) }),
    ...Object.fromEntries(history.tags.map(({ name, id }) => [name, `${id}\n`])),
    ...(commit && branch && { [branch]: `${commit}\n` }),
  };
  for (const name of ['objects/pack', 'refs']) mkdirSync(`${path}/${name}`, { recursive: true });
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(`${path}/${name}`), { recursive: true });
    writeFileSync(`${path}/${name}`, text);
  }
}

/**
 * Returns the patterns for `info/exclude`, which keep the snapshot's ignored files from looking
 * untracked. The rule may be in the user's configuration, or match only a directory, which an
 * environment no longer is.
 */
function listExcludePatterns(project: Tree): string[] {
  const [omitted, directories] = [new Set(listMissing(project)), new Set(project.directories)];
  return project.omitted
    .filter((name) => !omitted.has(name) || directories.has(name))
    .map((name) => `/${name.replaceAll(/[\\*?[ ]/g, '\\$&').replaceAll('\n', '?')}`);
}

/**
 * Builds a new index, and throws if it would report other modifications than the user's. The user's
 * own index file cannot be copied, because it may refer to other files, and name untracked ones.
 */
function writeIndex({ root, links }: Tree, path: string, index: readonly IndexEntry[]): void {
  const env = isolate(root, path);
  const added = listGit(root, ['diff-files', '-z', '--name-only', '--diff-filter=A']);
  const intended = new Set(added);
  const staged = index.filter(({ name }) => !intended.has(name));
  const records = staged.map(({ mode, id, stage, name }) => `${mode} ${id} ${stage}\t${name}`);
  runGit(root, ['update-index', '-z', '--index-info'], { env, input: joinRecords(records) });
  if (added.length > 0) {
    runGit(root, ['--literal-pathspecs', 'add', '--intent-to-add', '--force', '--', ...added], {
      env,
    });
  }

  // The packs do not exist yet, but git reads blobs: a file's to decide about its line endings, and
  // a recent link's whenever it writes the index.
  const objects = resolve(root, runGit(root, ['rev-parse', '--git-path', 'objects']).slice(0, -1));
  const borrowing = { ...env, GIT_ALTERNATE_OBJECT_DIRECTORIES: JSON.stringify(objects) };
  runGit(root, ['update-index', '-q', '--unmerged', '--refresh'], { env: borrowing });

  // Settings such as core.autocrlf affect what counts as modified.
  const args = ['ls-files', '-z', '--modified'];
  const unchecked = index.filter(({ tag }) => tag !== 'H').map(({ name }) => name);
  const expected = new Set([...listGit(root, args), ...unchecked]);
  const surprise = listGit(root, args, { env: borrowing }).find((name) => !expected.has(name));
  if (surprise) throw new Error(`${surprise} would look modified without your git configuration`);

  // dsh rewrites or skips these links, which is no change of the user's.
  const tracked = new Set(index.map(({ name }) => name));
  const rewritten = links
    .map(([name]) => name)
    .filter((name) => tracked.has(name) && !expected.has(name));
  if (rewritten.length === 0) return;
  const input = joinRecords(rewritten);
  runGit(root, ['update-index', '--assume-unchanged', '-z', '--stdin'], { env: borrowing, input });
}

/** Returns the environment in which git uses the new repository, and no other configuration. */
function isolate(root: string, path: string): NodeJS.ProcessEnv {
  const { PATH, LD_LIBRARY_PATH, GIT_EXEC_PATH } = process.env;
  const own = { GIT_DIR: path, GIT_WORK_TREE: root, GIT_CONFIG_NOSYSTEM: '1' };
  return { PATH, LD_LIBRARY_PATH, GIT_EXEC_PATH, ...own };
}

function joinLines(lines: readonly string[]): string {
  return lines.map((line) => `${line}\n`).join('');
}
