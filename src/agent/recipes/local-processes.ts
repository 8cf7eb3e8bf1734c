/**
 * Finds out from /proc what the rest of a build is doing, so that a lost recipe command can be rerun.
 * The agent's own records would not do, because most local recipe commands never contact it.
 */
import { constants } from 'node:fs';
import { lstat, readdir, readFile, readlink } from 'node:fs/promises';
import { resolve } from 'node:path';
import { readProcessFile, readProcessLink, listLineage } from '../../os/processes/process-tree.ts';
import { ignoreInaccessible } from '../../os/system-error.ts';

/** The files that other processes depend on. Paths have one character for each byte. */
export interface FileUsers {
  /** The files that are open for writing, locally or through the file server of any node. */
  readonly writtenPaths: ReadonlySet<string>;
  /** The files that a local process has open only for reading, or that a remote one has locked. */
  readonly readPaths: ReadonlySet<string>;
  /** The working directories of the running recipe commands, and each of their words as a path. */
  readonly recipePaths: readonly string[];
}

interface ScannedProcess {
  readonly pid: string;
  readonly openFiles: readonly OpenFile[];
  readonly recipePaths: readonly string[];
}

interface OpenFile {
  readonly path: string;
  readonly isWritable: boolean;
}

const searchOptionPattern = / -(?:I|L|isystem|iquote) *\S+/g;
/** Shell syntax, and the `-o` that may be attached to a compiler's output file. */
const wordSeparatorPattern = / -o|[\t\n "'`;&|<>()=,]/;

let latestScan: Promise<unknown> = Promise.resolve();
let queuedScan: Promise<ScannedProcess[]> | undefined;

/** Scans the user's processes. Of the lost command's client and its ancestors, such as make, only the written files count. */
export async function findFileUsers(clientPid: number): Promise<FileUsers> {
  // A node takes many commands with it, so they share a scan, but never one that has already begun.
  queuedScan ??= latestScan.then(scanProcesses, scanProcesses);
  latestScan = queuedScan;
  const processes = await queuedScan;

  const lineage = listLineage(clientPid);
  const others = processes.filter(({ pid }) => !lineage.includes(Number(pid)));
  return {
    writtenPaths: collectPaths(processes, true),
    readPaths: collectPaths(others, false),
    recipePaths: others.flatMap(({ recipePaths }) => recipePaths),
  };
}

function collectPaths(processes: readonly ScannedProcess[], isWritable: boolean): Set<string> {
  const files = processes.flatMap(({ openFiles }) => openFiles);
  return new Set(files.filter((file) => file.isWritable === isWritable).map(({ path }) => path));
}

async function scanProcesses(): Promise<ScannedProcess[]> {
  queuedScan = undefined;
  const processes: ScannedProcess[] = [];
  const pids = (await readdir('/proc')).filter((name) => /^\d+$/.test(name));
  for (const pid of pids) {
    const openFiles = (await listOpenFiles(pid).catch(ignoreInaccessible)) ?? [];
    const recipePaths = (await listRecipePaths(pid).catch(ignoreInaccessible)) ?? [];
    processes.push({ pid, openFiles, recipePaths });
  }
  return processes;
}

async function listOpenFiles(pid: string): Promise<OpenFile[]> {
  // A file server also keeps descriptors that no command uses.
  const isFileServer = readProcessFile(Number(pid), 'comm') === 'dsh-files\n';

  async function inspect(descriptor: string): Promise<OpenFile[]> {
    const link = `/proc/${pid}/fd/${descriptor}`;
    // The link's mode is the descriptor's access mode.
    const { mode } = await lstat(link);
    const isWritable = (mode & constants.S_IWUSR) !== 0;
    const isReadable = (mode & constants.S_IRUSR) !== 0;
    const isUsed = isWritable || (isReadable && (!isFileServer || hasLock(pid, descriptor)));
    return isUsed ? [{ path: await readlink(link, 'latin1'), isWritable }] : [];
  }

  const descriptors = await readdir(`/proc/${pid}/fd`);
  const files = await Promise.all(
    descriptors.map((each) => inspect(each).catch(ignoreInaccessible)),
  );
  return files.flatMap((each) => each ?? []);
}

function hasLock(pid: string, descriptor: string): boolean {
  const info = readProcessFile(Number(pid), `fdinfo/${descriptor}`) ?? '';
  return /^lock:.* (?:FLOCK|OFDLCK) /m.test(info);
}

async function listRecipePaths(pid: string): Promise<string[]> {
  const directory = await readlink(`/proc/${pid}/cwd`, 'latin1');
  const environment = await readFile(`/proc/${pid}/environ`, 'latin1');
  const isUnderMake = /(?:^|\0)MAKELEVEL=/.test(environment);
  if (!isUnderMake) return [];

  const commandLine = (await readFile(`/proc/${pid}/cmdline`, 'latin1')).replaceAll('\0', ' ');
  // A compiler does not need its search directories to exist.
  const words = commandLine.replace(searchOptionPattern, '').split(wordSeparatorPattern);
  return [...new Set(words)].map((word) => resolve(directory, word));
}

/**
 * Returns whether make may be reading a recipe command's output as a value, as it does for $(shell) and
 * $(shell $(MAKE)). The output then goes to a pipe that a make process has created.
 */
export function isOutputCaptured(clientPid: number): boolean {
  const output = readProcessLink(clientPid, 'fd/1');
  if (output !== undefined && !output.startsWith('pipe:')) return false;
  const [, make, ...others] = listLineage(clientPid);
  if (output === undefined || make === undefined) return true;
  const creator = [make, ...others].find((pid) => readProcessLink(pid, 'fd/1') !== output);
  return creator !== undefined && readProcessLink(creator, 'exe') === readProcessLink(make, 'exe');
}

/** Returns the outermost build tool among a process's ancestors, or 0 if there is none. */
export function findBuildPid(pid: number): number {
  const isBuildTool = (each: number): boolean =>
    /^(?:g?make|ninja|cargo|go)$/m.test(readProcessFile(each, 'comm') ?? '');
  return listLineage(pid).slice(1).findLast(isBuildTool) ?? 0;
}
