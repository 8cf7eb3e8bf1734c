/** The tests that CI requires for the chapters of the manual. */
import { ALL, OUTAGES, SCENARIOS, SOCKETS } from './groups.mjs';

/**
 * The main example of each chapter in `docs` that has one.
 * @type {import('./groups.mjs').TestGroups}
 */
export const guides = {
  builds: {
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
    [SCENARIOS]: ['has lost its watch is never stale'],
  },
  handover: {
    'e2e/docs/handover': ALL,
    'e2e/jobs/open-files': [
      'keeps an intact checkpoint while the job pauses',
      'does not miss a write to a memory map',
      'puts no new journal',
      'has died while saving',
    ],
    'e2e/sync/volume': ['if it has a volume'],
    'e2e/jobs/rerun': ['never runs old code unasked'],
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
    'e2e/tools/demo': ["runs in the user's directory"],
    'e2e/install/upgrade': ['a running job survives an upgrade'],
  },
  integrations: {
    'e2e/docs/guides': ['runs one command per file'],
  },
  jobs: {
    'e2e/docs/jobs': ALL,
    'e2e/jobs/detached': ['returns immediately', 'runs each task of an --array once', '--after'],
    'e2e/jobs/service': ['rerun --failed resumes a canceled array', 'each job runs exactly once'],
    'e2e/jobs/gpu-lab': ['an ambiguous name'],
  },
  gpus: {
    'e2e/jobs/gpu-lab': ["a colleague's GPU is hidden", 'from the moment of its reservation'],
    'e2e/dsh/gpus': ['assigns each GPU to one job at a time', 'shares one GPU between jobs'],
  },
  localhost: {
    [SOCKETS]: [
      "loopback is the caller's",
      "a command's port exists from listen until close",
      'TCP connections behave like local ones',
    ],
  },
  monitoring: {
    'e2e/dshctl/top': ['shows nodes and jobs'],
    'e2e/jobs/all-nodes': ['are not silently missing'],
    'e2e/web/gpus': ['leads with the GPUs', 'shows nothing as current'],
    'e2e/web/page': ['shows a job starting', 'renders command lines as text'],
  },
  nodejs: {
    [SCENARIOS]: ['vite sees edits, renaming saves and new files'],
  },
  api: {
    'e2e/api/api': ['run, remotely'],
  },
  outages: {
    [OUTAGES]: ['commands survive a series of short outages', 'an expired lease ends the command'],
    'e2e/sync/overnight': ['a detached job finishes'],
    'native/runner/job/spooling': [
      'arrives complete',
      'cannot be read back',
      'the lease still expires',
    ],
  },
  // Installing conda, Jupyter and TensorBoard would exceed the budget, so `e2e/docs/job-tools` runs
  // only in `test:all`. These tests cover the ports and the logins that its recipes rely on.
  'job-tools': {
    [SOCKETS]: ["a command's port exists from listen until close"],
    'e2e/install/first-use': ['accepts every form of destination'],
  },
  projects: {
    'e2e/sync/rules': ['ignored files need a decision', 'the size limit applies both ways'],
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
      '-v ends with the round trips',
      'mkdir -p of an absolute path',
      'mkdir succeeds after',
      'a refusal does not bring back old attributes',
      'the file server frees a directory',
    ],
    'native/fs/server/listings': ['small files are prefetched'],
    'e2e/filesystem/content-cache': ['avoids a second transfer', 'corrupted or forged entries'],
  },
  slurm: {
    'e2e/jobs/small-cluster': ['a sweep with sbatch'],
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
    'e2e/sync/rules': ['> loses no work >', '> concurrent commands >'],
    'e2e/sync/writers': ['a descriptor'],
    'unit/project/local-files': ALL,
    'unit/sync/ignore-rules': ALL,
    'unit/sync/listing-cache': ['equals a full one', 'a failure on the node removes nothing'],
    'unit/sync/local-run': ['as after local runs'],
    'unit/sync/scenarios/conflicts': ALL,
    'unit/sync/scenarios/problems': ALL,
    'unit/sync/scenarios/projects': ALL,
    'unit/sync/scenarios/removals': ALL,
    'unit/sync/scenarios/times': ALL,
    'unit/sync/synchronize': ALL,
    'unit/sync/untrusted-node': [
      'a result never',
      'runs no program',
      'is not believed',
      'what arrives > in a file',
      'in an endless listing',
    ],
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
  },
};
