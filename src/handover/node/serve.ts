/**
 * The node's end of a session (`../caller/session.ts`). After the greetings (`../protocol.ts`), each
 * request is a line of JSON that names a handler, and gets one line in response. A failed request
 * ends the session, with its message on stderr.
 */
import { existsSync } from 'node:fs';
import { machine } from 'node:os';
import { locateStandaloneSocket, startStandaloneDaemon } from '../../clients/daemon/standalone.ts';
import { callJobService } from '../../clients/jobs/job-client.ts';
import { formatId, isTaskFinished } from '../../core/detached/job.ts';
import { JOB_SUPERVISOR_NAME } from '../../core/names.ts';
import { findVariable } from '../../core/wire/command.ts';
import { isKilledAtLogout } from '../../os/logind.ts';
import { fromBytes } from '../../os/processes/process-attributes.ts';
import { readProcess } from '../../os/processes/process-tree.ts';
import { listNumericNames, readLink, readText } from '../../os/read-files.ts';
import { readLines } from '../../os/streams/line-splitter.ts';
import { printLine } from '../../os/streams/print.ts';
import { printJson } from '../../cli/output.ts';
import { readDigest, readDigests } from '../../project/files/digest.ts';
import { sumSizes, toStoredEntry } from '../../project/files/entry.ts';
import { listTree } from '../../project/files/listing.ts';
import { logHandoverError, logIfHandoverBug } from '../error-log.ts';
import { sharePacks } from '../packs.ts';
import { identify } from '../paths.ts';
import { greeting, HANDOVER_VERSION, parseGreeting } from '../protocol.ts';
import { listChanging, markOpenFiles } from './changing-files.ts';
import { findCommits, findTags } from './commits.ts';
import { type Handover, submitSnapshot } from './job.ts';
import {
  listNodeSearchPath,
  type NodeEnvironment,
  readNodeEnvironment,
} from './job-environment.ts';
import { prepareJobStore } from './job-store.ts';
import { listPrerequisites } from './prerequisites.ts';
import { probeNodes, type Reachability, type ReachabilityRequest } from './reachability.ts';
import { createLinks } from './relocation.ts';
import * as store from './store.ts';
import { linkLogs, listJobsIn, listTasksIn } from './tasks.ts';
import { describeFiles, finishUpdate, removeFiles, setRepositoryAside } from './update.ts';
import { findProgram, requireProgram } from '../../os/processes/program-search.ts';
import { isWithin } from '../../core/text/path.ts';

/** The requests of a session. */
export type Handlers = typeof handlers;

/** A submission that the caller has not confirmed yet. */
interface PendingSubmission {
  readonly directory: string;
  /** The environments of a new snapshot. Absent if the job joins a chain, whose snapshot must stay. */
  readonly environments?: readonly string[];
  /** The start of the job service, which overlaps the upload. */
  readonly jobStore?: Promise<void>;
  /** The job's ID, once the job service has accepted it. */
  id?: number;
}

let reachability: Promise<Reachability[]>;
let login: Promise<NodeEnvironment>;
let pending: PendingSubmission | undefined;

const handlers = {
  /** Prepares a submission. Without options, this host is standalone, and runs the job itself. */
  async begin(options: ReachabilityRequest | null) {
    requireProgram('rsync');
    if (!options) await becomeStandalone();
    reachability = probeNodes(options ?? { remoteShell: 'ssh', only: [], exclude: [] });
    login = readNodeEnvironment();
    // These overlap the upload, and `submit` reports their errors.
    void Promise.allSettled([reachability, login]);
    return machine();
  },
  identify: (paths: readonly string[]) => paths.map(identify),
  hasProgram: async (name: string, systemDirectories: readonly string[]) =>
    findProgram(name, listNodeSearchPath(await login, systemDirectories)) !== undefined,
  listPrerequisites,
  async create(root: string, environments: readonly string[], lastDataHome: string, node: string) {
    const variable = fromBytes(findVariable((await login).variables, 'XDG_DATA_HOME') ?? '');
    const dataHome = store.chooseDataHome(variable, lastDataHome);
    const copies = store.createSnapshot(dataHome, root, environments);
    const jobStore = prepareJobStore(dataHome, node);
    void Promise.allSettled([jobStore]);
    pending = { directory: copies[0].path, environments, jobStore };
    return { dataHome, copies };
  },
  join(directory: string) {
    if (!existsSync(directory)) throw new Error(`--after: the snapshot ${directory} is missing`);
    pending = { directory };
  },
  reopen: store.reopenSnapshot,
  removeFiles,
  setRepositoryAside,
  describeFiles,
  finishUpdate,
  link: createLinks,
  sharePacks,
  digest: (root: string) =>
    listTree(root, '.').map((entry) => ({
      ...toStoredEntry(entry),
      digest: readDigest(root, entry),
    })),
  install: store.installEnvironment,
  async submit(handover: Handover) {
    const { directory, environments, jobStore } = pending!;
    await jobStore;
    if (environments) store.commitSnapshot(directory, environments);
    const response = await submitSnapshot(directory, handover, await reachability, await login);
    pending!.id = response.id;
    return response;
  },
  confirm() {
    pending = undefined;
  },
  list: (root: string) => markOpenFiles(root, store.listSnapshot(root)).map(toStoredEntry),
  measure: (root: string) => sumSizes(store.listSnapshot(root)),
  listTasks: listTasksIn,
  linkLogs,
  hash: readDigests,
  listChanging,
  findCommits,
  findTags,
  async isInUse(root: string) {
    const jobs = await listJobsIn(root);
    // A job outlives a job store that has been deleted.
    if (jobs.length === 0) return hasJobProcessIn(root);
    return jobs.some(({ tasks }) => !tasks.every(isTaskFinished));
  },
  async remove(root: string) {
    const ids = (await listJobsIn(root)).map(formatId);
    await callJobService({ op: 'erase', ids });
    store.removeSnapshot(root);
  },
};

/** Returns whether the child of a job's supervisor works in a snapshot. */
function hasJobProcessIn(root: string): boolean {
  return listNumericNames('/proc')
    .filter((pid) => isWithin(readLink(`/proc/${pid}/cwd`) ?? '', root))
    .map((pid) => readText(`/proc/${readProcess(Number(pid))?.parent}/cmdline`))
    .some((commandLine) => commandLine?.startsWith(`${JOB_SUPERVISOR_NAME}\0`));
}

/** Selects and starts the daemon that queues the jobs of a host without a cluster. */
async function becomeStandalone(): Promise<void> {
  if (await isKilledAtLogout()) {
    throw new Error(
      'systemd would kill the job at logout; ask its administrator to add you to KillExcludeUsers in logind.conf',
    );
  }
  process.env['DSH_SOCKET'] = locateStandaloneSocket();
  await startStandaloneDaemon(process.env);
}

/** Handles requests until stdin closes, and then rolls back an unconfirmed submission. */
export async function serve(): Promise<void> {
  // These credentials may be forwarded by the caller, and would disappear with it.
  delete process.env['SSH_AUTH_SOCK'];
  delete process.env['KRB5CCNAME'];
  for (const signal of ['SIGINT', 'SIGHUP']) process.on(signal, () => {});
  // The caller shows only the last line of stderr.
  process.on('uncaughtExceptionMonitor', logHandoverError);
  try {
    await handleRequests(readLines(process.stdin)[Symbol.asyncIterator]());
  } catch (error) {
    logIfHandoverBug(error);
    printLine(2, (error as Error).message);
  }
  if (pending) {
    await rollBack(pending).catch((error: unknown) => {
      logIfHandoverBug(error);
      throw error;
    });
  }
  process.exit();
}

async function handleRequests(lines: NodeJS.AsyncIterator<string>): Promise<void> {
  const { value: first = '' } = await lines.next();
  const caller = parseGreeting(first);
  if (caller) printJson(greeting);
  if (caller?.protocol !== HANDOVER_VERSION) {
    throw new Error(`this node has dsh ${DSH_VERSION}; install that version on your own machine`);
  }
  for await (const line of lines) {
    const { op, args } = JSON.parse(line) as { op: keyof Handlers; args: unknown[] };
    printJson({ value: await Reflect.apply(handlers[op], undefined, args) });
  }
}

async function rollBack({ id, directory, environments }: PendingSubmission): Promise<void> {
  if (id !== undefined) {
    const ids = [String(id)];
    await callJobService({ op: 'change', ids, change: 'cancel' });
    await callJobService({ op: 'wait', ids, until: 'finished' });
  }
  if (environments) store.removeSnapshot(directory);
}
