/** The cases about how `dsh --sync` runs a command, or refuses to. */
import { readFileSync } from 'node:fs';
import { projectDirectory } from '../../../../tools/lab/project-paths.ts';
import { LABEL_FUNCTION } from '../../../fixtures/labels.ts';
import type { SyncCase } from '../../../fixtures/sync-hosts.ts';

const manual = readFileSync(`${projectDirectory}/man/dsh.1`, 'utf8');
const softwareVariables = /^\.Ss Software variables$[^]*?^\.El$/m
  .exec(manual)![0]
  .match(/\b[A-Z][A-Z_]+\b/g)!;

/** What a command gets. */
export const environment: SyncCase[] = [
  [
    'the programs and the home directory',
    `mkdir ~/bin; cp /bin/true ~/bin/mine; PATH=~/bin:$PATH $S --sh 'command -v mine node; echo ~'`,
    '/root',
  ],
  [
    "variables, except those of the caller's software",
    `${softwareVariables
      .filter((name) => name !== 'LD_PRELOAD')
      .map((name) => `${name}=/laptop`)
      .join(' ')} PYTHONPATH=src A=b \\
    $S --sh '${LABEL_FUNCTION} label softwareVariables; env | grep -c /laptop; label A echo $A; label PYTHONPATH echo $PYTHONPATH'`,
    { softwareVariables: '0', A: 'b', PYTHONPATH: 'src' },
  ],
  [
    'no file outside the project',
    `mkdir ~/outside d; echo secret >~/outside/s; touch d/s; git add d; rm -r d; ln -s ~/outside d; ln -s ../outside/s s
    label link $S --sh 'cat s d/s; readlink s'; $S --include d true; label includeStatus echo $?`,
    { link: '../outside/s', includeStatus: '125' },
  ],
  [
    "no repository of the node's",
    `ssh pod git init -q; $S git status; echo $?; ssh pod rm -rf .git`,
    '128',
  ],
  ['a terminal', `script -qec "$S -q --sh 'test -t 1 && touch tty'" /dev/null; ls tty`, 'tty'],
  [
    'the host without user namespaces',
    `label user dsh --sync -H locked --sh 'sh main.sh >out; whoami'; label result cat out`,
    { user: 'anna', result: 'v1' },
  ],
  [
    'a stable path below XDG_DATA_HOME',
    `ssh locked 'echo export XDG_DATA_HOME=/var/tmp/data >>.profile'
    for i in 1 2; do dsh --sync -e 'ssh -4' -H locked pwd; done | uniq | cut -d/ -f2-5; ssh locked sed -i /XDG_DATA/d .profile`,
    'var/tmp/data/dsh-workspaces',
  ],
];

/** What dsh refuses. */
export const refusals: SyncCase[] = [
  ...['pod', 'locked'].map(
    (host): SyncCase => [
      `a mount on ${host} offers --sync first`,
      `dshctl trust ${host} >&2; dsh -H ${host} true; echo $?; dshctl trust --remove ${host} >&2`,
      '125',
      /\); use dsh --sync, which needs no root, or /,
    ],
  ),
  [
    '--detach=NODE',
    'dsh --sync --detach=pod true; echo $?',
    '125',
    /--sync cannot be used with --detach=NODE/,
  ],
  ['--localhost', '$S --localhost=8888 true; echo $?', '125', /use ssh -L/],
  ['dsh-make', 'dsh-make --sync; echo $?', '125', /run dsh --sync make/],
  [
    'no cluster',
    'dsh --sync touch ran; label status echo $?; label files ls',
    { status: '125', files: 'main.sh' },
  ],
  [
    'the local node',
    'dsh --sync -H laptop touch ran; label status echo $?; label files ls',
    { status: '125', files: 'main.sh' },
    /needs a remote node/,
  ],
  ['the home directory', 'cd; $S true; echo $?', '125', /would copy all of \/home\/anna;/],
  [
    'a node without rsync',
    `ssh pod mv /usr/bin/rsync /; $S true; echo $?; ssh pod mv /rsync /usr/bin`,
    '125',
    /^dsh: pod: .*needs rsync.*apt install rsync.*\n$/,
  ],
];
