/** The tests that CI requires although no page promises what they check. */
import { ALL, OUTAGES, SCENARIOS, SHARED_HOSTS, SOCKETS } from './groups.mjs';

/**
 * The worst remaining risks.
 * @type {import('./groups.mjs').TestGroups}
 */
export const risks = {
  'A feature of dsh 0.1.3 stops working': {
    'spec-1998/classic': ['with rsh >'],
    'spec-1998/features': ALL,
    'spec-1998/lock-file': ALL,
    'spec-1998/rc-dsh': ALL,
  },
  'A command behaves differently through dsh': {
    'conformance/conformance': ALL,
    'e2e/dsh/terminal-scenarios': ['^C', '^Z', 'a password prompt', 'an editor'],
    [SCENARIOS]: ['process substitution works', 'a loop handles every line of its list'],
  },
  'An upgrade or a damaged record loses data': {
    'e2e/upgrade/unreadable-records': ['refuses the commands that need it'],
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
    'e2e/security/trust': [
      'is refused before the login',
      'gets no secret from > --sync, which runs',
      'needs no cluster',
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
