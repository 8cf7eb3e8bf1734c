/**
 * The tests that CI requires, by what they protect. `.ci/run` has a budget of 25 minutes on two
 * cores, so a test joins only for a promise or a risk that no listed test covers.
 *
 * Each group maps files below `test`, without `.test.ts`, to parts of full test names, such as
 * `suite > title`. An entry that matches no test is an error.
 *
 * @typedef {Record<string, Record<string, string[]>>} TestGroups
 */

/** Matches every test of a file. */
const ALL = [''];

const COMPLETE_WORK = 'e2e/dsh/complete-work';
const OUTAGES = 'e2e/faults/outages';
const SCENARIOS = 'e2e/filesystem/scenarios';
const SHARED_HOSTS = 'e2e/security/shared-hosts';
const SOCKETS = 'e2e/localhost/sockets';

/**
 * The guarantees of `docs/guide/consistency.md`, by their bold text.
 * @type {TestGroups}
 */
export const guarantees = {
  'A command sees every change that was made before it started': {
    [SCENARIOS]: [
      'each new command sees the current files',
      'also with too few inotify watches',
      'directory-locks > each holder sees what the previous one has changed',
      'a directory that was never read reports each change',
      'a command whose events cannot be delivered gets one notice',
    ],
    [SOCKETS]: ['a message does not overtake an earlier change to a file'],
    [OUTAGES]: [
      'no stale size is seen if a stalled mount',
      'the next command resumes an idle mount',
    ],
    'e2e/filesystem/file-forwarding': ['that stdin announces', 'that a signal announces'],
  },
  'Its writes are in your files': {
    [SCENARIOS]: [
      'a program gets the error of close',
      'a file is complete when close returns',
      'fsync of a file reaches the disk',
      'no message overtakes a write',
      'output waits for a write to a frozen disk',
      'a program runs locally as soon as a command has written it',
    ],
  },
  'Names and locks are granted once.': {
    [SCENARIOS]: [
      'O_EXCL does not grant a name twice',
      'unlink fails for a name that a local process has just removed',
      'repeated-lookups > a directory is a lock between two machines',
      'can race to create the same files',
      'directory-locks > a remote lock excludes the caller',
    ],
    'e2e/filesystem/file-forwarding': [
      'provides mutual exclusion',
      'releases a lock when',
      'grants each name',
    ],
  },
  'dsh never silently kills what a command has started.': {
    [COMPLETE_WORK]: [
      'a process substitution finishes its output',
      'a process with redirected output keeps its files',
      'a bounded command leaves nothing behind',
    ],
  },
  'A command consumes only the input that it reads': {
    [COMPLETE_WORK]: ['a loop keeps its input'],
  },
  "Two machines do not share a process's temporary file unnoticed.": {
    [COMPLETE_WORK]: ['the second remote command fails'],
  },
  'A lost write fails the command': {
    [SCENARIOS]: [
      '> write-errors >',
      'full-disk > mv keeps its source',
      'full-disk > write-then-rename keeps the old file',
      'nothing is destroyed after redirected output is lost',
    ],
  },
  'A command that dsh reports as lost or killed': {
    [OUTAGES]: [
      'after kill -9 of dsh, nothing is written',
      'a command that is given up beside another',
      'only the setsid leftovers of a killed command can still write',
    ],
    'e2e/filesystem/failures': ['a finished command holds no disk', 'the local file server dies'],
  },
  'A lost command is repeated only if you ask for that': {
    [OUTAGES]: [
      'only the recipe commands that can be rolled back are rerun',
      'a recipe command that has connected or locked is not rerun',
    ],
    'e2e/faults/node-failure': ['after the command started but'],
  },
  'Placement does not change what an option means': {
    [OUTAGES]: ['placement does not change what an option means'],
    [SOCKETS]: ['a node without seccomp listeners is used only with consent'],
  },
  'Your jobs do not share ports across nodes': {
    [SOCKETS]: ["a job reaches the caller's servers and named ports, but no other job's"],
  },
  'dsh warns if a job ignores its input': {
    [OUTAGES]: ['a detached job says that it ignores input'],
  },
};

/**
 * The main example of each other page in `docs/guide`.
 * @type {TestGroups}
 */
export const guides = {
  builds: {
    'e2e/docs/readme': ['builds Lua with dsh-make'],
    'e2e/make/build': ['the same files as a direct build'],
    'e2e/make/forwarded-build': ['builds the same files as a direct build'],
    'e2e/make/dsh-make': [
      'a failing recipe',
      '.DELETE_ON_ERROR',
      'the stdin of a loop',
      'a sub-make',
    ],
  },
  cluster: {
    'e2e/docs/readme': ['gets a working cluster'],
    'e2e/docs/tutorial': ['can follow the tutorial'],
    'e2e/dsh/unequal-nodes': ['runs on the best node'],
  },
  filesystem: {
    'e2e/filesystem/root-filesystem': ['a command run by anna'],
    [SCENARIOS]: [
      'beyond the watch budget',
      'has lost its watch is never stale',
      'evicts the least recently used',
    ],
  },
  handover: {
    'e2e/docs/handover': ALL,
    'e2e/jobs/open-files': [
      'keeps an intact checkpoint while the job pauses',
      'does not miss a write to a memory map',
      'puts no new journal',
      'has died while saving',
    ],
    'e2e/jobs/results': [
      'prints a command that gets them > on no branch',
      'whose snapshot stays until',
      'refused after a new package',
    ],
    'e2e/sync/volume': ['keeps the results of a handed-over job'],
    'e2e/jobs/handover': [
      'copies what git does not ignore',
      'leaves secrets at home',
      'cloned with',
    ],
    'e2e/jobs/fetch': [
      'works while the job runs',
      'never changes the project, whatever each side does',
      'writes nothing through links',
      'creates no bare repository',
      'directory that has got its name',
      'keeps no outdated result',
      'takes a stale SQLite journal out of the results',
      'only clean --force deletes unfetched results',
    ],
    'e2e/jobs/snapshot': [
      'with every directory',
      'git reports the same on a branch',
      'as does --no-mount',
      'in the command and the variables',
    ],
    'unit/project/receive': ALL,
  },
  install: {
    'e2e/docs/readme': ['first runs commands without a cluster'],
    'e2e/tools/demo': ["runs in the user's directory"],
    'e2e/install/upgrade': ['a running job survives an upgrade'],
  },
  integrations: {
    'e2e/docs/guides': ['runs one command per file'],
  },
  jobs: {
    'e2e/docs/jobs': ALL,
    'e2e/docs/readme': ['runs the examples'],
    'e2e/jobs/detached': ['returns immediately', 'runs each task of an --array once', '--after'],
    'e2e/jobs/service': [
      'dshctl kill, detached leaves a job its workers',
      "reaches the children of 'dsh -H h2 COMMAND'",
      "a job's log says when its leftover",
      'h2: --timeout holds while dsh waits',
      "a caller with Debian's layout",
      'reports a GPU that only jobs see',
      '> sweeps >',
      'each job runs exactly once',
    ],
    [COMPLETE_WORK]: ['a failure counts once for the shell'],
    'e2e/jobs/gpu-lab': [
      "a colleague's GPU is hidden",
      'from the moment of its reservation',
      'gets a notice',
      'logs shows the latest job',
      'an ambiguous name',
      'every ID that is printed',
      'how busy its GPU is',
    ],
    'e2e/dsh/gpus': ['assigns each GPU to one job at a time', 'shares one GPU between jobs'],
  },
  localhost: {
    'e2e/localhost/applications': ["the servers' own clients", 'Jupyter runs a cell'],
    [SOCKETS]: [
      "loopback is the caller's",
      "a command's port exists from listen until close",
      'connections behave like local ones',
    ],
  },
  monitoring: {
    'e2e/dshctl/top': ['shows nodes and jobs'],
    'e2e/web/gpus': ['leads with the GPUs'],
    'e2e/web/page': ['shows a job starting', 'renders command lines as text'],
  },
  nodejs: {
    [SCENARIOS]: ['sees edits, renaming saves and new files'],
    'e2e/api/api': ['run, remotely'],
  },
  outages: {
    [OUTAGES]: ['commands survive a series of short outages', 'an expired lease ends the command'],
    'e2e/sync/overnight': ['a detached job finishes'],
    'native/runner/job/spooling': ALL,
  },
  // Installing conda, Jupyter and TensorBoard would exceed the budget, so `e2e/docs/recipes` runs only
  // in `test:all`.
  recipes: {
    'e2e/localhost/applications': ['Jupyter runs a cell'],
    'e2e/install/first-use': ['accepts every form of destination'],
  },
  'slow-links': {
    [SCENARIOS]: [
      'names the remedy for many changes',
      '-v ends with the round trips',
      'mkdir -p of an absolute path',
      'mkdir succeeds after',
      'a refusal does not bring back old attributes',
      'the file server frees a directory',
    ],
    'native/fs/server/listings': ['small files are prefetched'],
    'e2e/filesystem/node-storage': ['is created on first use', 'is deleted only by name'],
    [OUTAGES]: ['files cross a slow link compressed', 'a reconnection stays uncompressed'],
    'e2e/filesystem/content-cache': ['avoids a second transfer', 'corrupted or forged entries'],
  },
  slurm: {
    'e2e/jobs/small-cluster': ['a sweep with sbatch'],
    'e2e/slurm/allocation': ['dshctl up uses the allocated nodes'],
  },
  'ssh-hosts': {
    'e2e/install/first-use': [
      'sends at most 3 MB',
      'accepts every form of destination',
      'jump host',
    ],
  },
  sync: {
    'e2e/docs/sync': ALL,
    'e2e/sync/rules': ALL,
    'e2e/sync/traffic': ALL,
    'e2e/sync/writers': ['a descriptor'],
    'unit/project/local-files': ALL,
    'unit/sync/decisions': ALL,
    'unit/sync/listing-cache': ALL,
    'unit/sync/local-run': ALL,
    'unit/sync/scenarios/clean': ALL,
    'unit/sync/scenarios/conflicts': ALL,
    'unit/sync/scenarios/ignored-paths': ALL,
    'unit/sync/scenarios/includes': ALL,
    'unit/sync/scenarios/removals': ALL,
    'unit/sync/scenarios/times': ALL,
    'unit/sync/synchronize': ALL,
    'unit/sync/untrusted-node': ALL,
  },
  // Installing PyTorch would exceed the budget, so `e2e/docs/training` runs only in `test:all`. These
  // tests cover its steps with smaller programs.
  training: {
    'e2e/jobs/service': ['dshctl kill, detached leaves a job its workers'],
    'e2e/docs/handover': ALL,
    'e2e/sync/rules': ['ignored files stay, and are named once'],
  },
  troubleshooting: {
    'e2e/faults/doctor-logins': ['reports a clock that is ahead'],
    'e2e/dshctl/mistakes': [
      'is refused in every kind of command',
      'that forks, from an interactive shell',
      'dshctl down fails while a dshd runs',
      'without a root login on a host',
    ],
  },
};

/** @type {TestGroups} */
const risks = {
  'A feature of dsh 0.1.3 stops working': {
    'spec-1998/classic': ALL,
    'spec-1998/features': ALL,
    'spec-1998/lock-file': ALL,
    'spec-1998/rc-dsh': ALL,
    'e2e/docs/readme': ['can use the original workflow'],
    'e2e/nfs/nfs': ['the same files as a direct build', 'dsh-classic', "> 'a new file'"],
  },
  'A command behaves differently through dsh': {
    'conformance/conformance': ALL,
    'e2e/dsh/terminal-scenarios': ['^C', '^Z', 'a password prompt', 'an editor'],
    [SCENARIOS]: ['process substitution works', 'a loop handles every line of its list'],
  },
  'The mount corrupts or loses data': {
    'native/fs/server/interleavings': ALL,
    'native/fs/server/journal': ALL,
    [SCENARIOS]: [
      'give the local result, or fail and keep the old data',
      'machines take turns, also after a kill',
      'two machines set different bytes of one page',
      'a local change replaces what the node has written',
      'a command reads its own changes after the kernel has dropped the pages',
      'listings > a listing returns each entry once',
      'devices > rm, find and du stay on one filesystem',
      'with uidmap > tools that rewrite a file keep its group',
      'running-programs > a program is overwritten',
      'restores the files of an earlier build first',
    ],
  },
  'A fault reaches other commands, or leaves processes behind': {
    [SCENARIOS]: ['a frozen disk blocks only the command that creates a file on it'],
    [OUTAGES]: ['after the caller has crashed, its next agent stops'],
    'native/transport/simulations': ALL,
    'e2e/faults/orphans': ['the command has daemonized', 'SIGKILL of the runner'],
    'e2e/tools/lab': ['ends with the test run'],
    [SHARED_HOSTS]: [
      'the API rejects the calls',
      'under bubblewrap',
      'idle file servers are retired',
    ],
  },
  'A node or another user gains access': {
    'native/fs/server/protected-files': [
      'agrees with the policy for snapshots and fetches',
      'cannot change who can access',
    ],
    [SHARED_HOSTS]: [
      'a forged socket does not make dshctl down',
      'a forged job does not make dshctl kill',
      'shows commands only to its user',
      'neither its command nor its name',
      'a directory that was never readable refuses',
      'the first command after an upgrade',
    ],
    'native/fs/server/decoder': ALL,
    'native/runner/fuzz': ALL,
    'native/transport/malicious-node': ALL,
    'e2e/security/authentication': ['an invalid packet'],
    'e2e/security/file-server-fuzz': ALL,
    'e2e/dshd/peer-user': ["another user's job"],
    [SCENARIOS]: ['lists a secret, refuses to open it', 'protects start-up files and keys'],
    [SOCKETS]: ['a debugger and ssh-agent are refused', 'other accounts reach neither'],
    [OUTAGES]: ['another user cannot resume or stop a transport'],
  },
  'The scheduler overcommits a node, or picks the wrong one': {
    'unit/core/state/resource-locks': ALL,
    'unit/core/queue/bounds': ALL,
    'unit/core/queue/ranking': ALL,
  },
};

/** All entries. `file` is relative to the project's root. */
export const listedTests = Object.values({ ...guarantees, ...guides, ...risks })
  .flatMap((group) => Object.entries(group))
  .flatMap(([path, names]) => names.map((name) => ({ file: `test/${path}.test.ts`, name })));
