/** The tests that CI requires for the chapters of the manual. */
import { ALL, COMPLETE_WORK, OUTAGES, SCENARIOS, SOCKETS } from './groups.mjs';

/**
 * The main example of each chapter in `docs` that has one.
 * @type {import('./groups.mjs').TestGroups}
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
    'e2e/dsh/unequal-nodes': ['runs on the best node'],
  },
  commands: {
    'e2e/jobs/service': [
      'dshctl kill, detached leaves a job its workers',
      "reaches the children of 'dsh -H h2 COMMAND'",
      "a job's log says when its leftover",
      'h2: --timeout holds while dsh waits',
    ],
  },
  mount: {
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
    'e2e/sync/volume': [
      'keeps the results, the log and the outcome of a handed-over job',
      'if it has a volume',
    ],
    'e2e/jobs/rerun': ['never runs old code unasked', 'keeps the results, and says'],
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
      "a caller with Debian's layout",
      'reports a GPU that only jobs see',
      '> sweeps >',
      'each job runs exactly once',
    ],
    [COMPLETE_WORK]: ['a failure counts once for the shell'],
    'e2e/jobs/gpu-lab': [
      'logs shows the latest job',
      'an ambiguous name',
      'every ID that is printed',
    ],
  },
  gpus: {
    'e2e/jobs/gpu-lab': [
      "a colleague's GPU is hidden",
      'from the moment of its reservation',
      'gets a notice',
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
    'e2e/web/gpus': ['leads with the GPUs', 'shows nothing as current'],
    'e2e/web/page': ['shows a job starting', 'renders command lines as text'],
  },
  nodejs: {
    [SCENARIOS]: ['sees edits, renaming saves and new files'],
  },
  api: {
    'e2e/api/api': ['run, remotely'],
  },
  outages: {
    [OUTAGES]: ['commands survive a series of short outages', 'an expired lease ends the command'],
    'e2e/sync/overnight': ['a detached job finishes'],
    'native/runner/job/spooling': ALL,
  },
  // Installing conda, Jupyter and TensorBoard would exceed the budget, so `e2e/docs/job-tools` runs
  // only in `test:all`.
  'job-tools': {
    'e2e/localhost/applications': ['Jupyter runs a cell'],
    'e2e/install/first-use': ['accepts every form of destination'],
  },
  projects: {
    'e2e/sync/rules': ALL,
    'unit/sync/scenarios/decisions': ALL,
    'unit/sync/scenarios/identity': ALL,
    'unit/sync/scenarios/includes': ALL,
  },
  'disk-space': {
    'unit/sync/scenarios/clean': ALL,
  },
  tutorial: {
    'e2e/docs/tutorial': ['can follow the tutorial'],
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
  hosts: {
    'e2e/install/first-use': [
      'sends at most 3 MB',
      'accepts every form of destination',
      'jump host',
    ],
  },
  sync: {
    'e2e/docs/sync': ALL,
    'e2e/install/uutils': ['builds each edit'],
    'e2e/sync/projects': ['stays on the node of its build', 'a detached job'],
    'e2e/sync/traffic': ALL,
    'e2e/sync/transfers': ['renames it', 'on a second one', 'is too large for one'],
    'e2e/sync/writers': ['a descriptor'],
    'unit/handover/history': ALL,
    'unit/project/local-files': ALL,
    'unit/sync/ignore-rules': ALL,
    'unit/sync/listing-cache': ALL,
    'unit/sync/local-run': ['as after local runs'],
    'unit/sync/scenarios/conflicts': ALL,
    'unit/sync/scenarios/problems': ALL,
    'unit/sync/scenarios/projects': ALL,
    'unit/sync/scenarios/removals': ALL,
    'unit/sync/scenarios/shortcuts': ALL,
    'unit/sync/scenarios/times': ALL,
    'unit/sync/synchronize': ALL,
    'unit/sync/untrusted-node': ALL,
  },
  // Installing PyTorch would exceed the budget, so `e2e/docs/training` runs only in `test:all`. These
  // tests cover its steps with smaller programs.
  training: {
    'e2e/jobs/service': ['dshctl kill, detached leaves a job its workers'],
    'e2e/docs/handover': ALL,
    'e2e/sync/rules': ['ignored files need a decision'],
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
