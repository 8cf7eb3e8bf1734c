/** Tests the rules of `dsh --sync` on hosts that cannot mount, and have neither Node.js nor a daemon. */
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { syncTags, useSyncHosts } from '../../fixtures/sync-hosts.ts';

/** A title, a script, its output with single spaces, and a pattern for its stderr. */
type Case = readonly [title: string, script: string, stdout: string, stderr?: RegExp];

const manual = readFileSync(`${projectDirectory}/man/dsh.1`, 'utf8');
const softwareVariables = /^\.Ss Software variables$[^]*?^\.El$/m
  .exec(manual)![0]
  .match(/\b[A-Z][A-Z_]+\b/g)!;
const MAKEFILE = String.raw`printf 'build/o: i\n\t@mkdir -p build; cp i build/o\n' >Makefile`;

const fileSet: Case[] = [
  [
    'an edit, and a result with its status and mode',
    `$S sh main.sh; sed -i s/v1/v2/ main.sh; umask 22
    $S --sh 'sh main.sh >out; chmod +x main.sh; exit 3'; echo $? $(cat out; stat -c %a out main.sh)`,
    'v1 3 v2 644 755',
  ],
  [
    'a subdirectory, stdin and odd names',
    String.raw`mkdir s; cd s; echo a >$'-n\n*'
    echo b | $S tee 'x #y' >/dev/null; cat 'x #y'; $S cat -- $'-n\n*'`,
    'b a',
  ],
  [
    'ignored files stay, and are named once',
    `mkdir results; echo local >results/mine
    $S --sh 'ls results; echo r >results/r'; $S cat results/r; ls results`,
    'r mine',
    /^.*copying.*\n.*left empty.*: results\/\n.*stay on pod.*--include.*: results\/\n$/,
  ],
  [
    'the named command gets them',
    `$S --sh 'mkdir results; echo r >results/r' 2>~/notice
    eval "$(grep -o 'dsh --sync.* true' ~/notice | sed s/PATH/results/)"; cat results/r`,
    'r',
  ],
  [
    'a directory that ignores itself',
    `$S --sh 'mkdir .venv e; echo "*" >.venv/.gitignore; touch .venv/x'; ls -A`,
    '.git .gitignore e main.sh',
    /stay on pod.*: \.venv\/\n/,
  ],
  [
    "the caller's other ignore rules",
    `echo '*.pt' >.git/info/exclude; $S touch a.pt b; ls`,
    'b main.sh',
    /: a\.pt\n/,
  ],
  [
    'a tracked file in an ignored directory',
    `mkdir results; echo 1 >results/kept; git add -f results
    $S --sh 'echo 2 >>results/kept; mkdir results/d; touch results/d/x'; ls results; cat results/kept`,
    'kept 1 2',
    /: results\/d\/\n/,
  ],
  [
    'a repository that the command creates',
    `$S --sh 'git init -q sub; cd sub; echo o >.gitignore; touch o c'; echo $? $(ls -A sub)`,
    '0 .gitignore c',
  ],
  [
    'a submodule',
    `git init -q sub; echo o >sub/.gitignore; mkdir sub/build; echo 1 >sub/build/c; touch sub/o
    $S --sh 'ls sub; echo 2 >sub/build/c'; cat sub/build/c`,
    'build 2',
  ],
  [
    'a directory that is no repository',
    `rm -rf .git; mkdir build; $S touch build/o; ls build`,
    'o',
  ],
  ['a local deletion', `mkdir -p d/e; touch d/e/f; $S touch out; rm -r d out; $S ls`, 'main.sh'],
  [
    'a file that becomes a directory',
    `touch out; $S true; rm out; mkdir out; echo c >out/c; $S cat out/c
    rm -r out; echo d >out; $S cat out`,
    'c d',
  ],
  [
    'leaving the set is no deletion',
    `$S --sh 'mkdir ck; echo 1 >ck/a; echo 2 >b'; printf 'ck\\nb\\n' >>.gitignore
    rm -r ck; $S cat ck/a b; $S cat ck/a b; ls`,
    '1 2 1 2 b main.sh',
  ],
  [
    'protected files go neither way',
    `echo a >krb5cc_a; $S --sh 'ls; echo b >krb5cc_b; echo c >out'; echo $? $(ls; cat $(conflicts)/*)`,
    'main.sh 1 krb5cc_a main.sh out b',
    /skipped .*krb5cc_a, which is protected/,
  ],
  [
    'the size limit applies both ways',
    `export DSH_SNAPSHOT_LIMIT=1M; head -c 2M /dev/zero >big; $S true; echo $?; rm big
    $S --sh 'head -c 2M /dev/zero >big'; echo $? $(ls); echo big >>.gitignore; $S ls big`,
    '125 1 main.sh big',
    /project has 2MiB[^]*output has 2MiB/,
  ],
];

const safety: Case[] = [
  [
    'an edit during the command',
    `echo old >e; start 'cp e o'; echo new >e; finish; cat e; $S cat e`,
    '0 new new',
    /predate your changes to e\n/,
  ],
  [
    'a conflict diverts all results',
    `echo old | tee e >f; start 'echo theirs | tee e f >g'; echo mine >e; finish
    cat e f; ls g; cat $(conflicts)/{e,f,g}; $S cat e f g; echo $?; ls g`,
    '1 mine old theirs theirs theirs mine old theirs 0',
    /results from pod are in \/home\/anna\/\.local\/state\/dsh\/conflicts\/project.*conflict in e\n/,
  ],
  [
    'files without a common version conflict',
    `$S --sh 'mkdir results; echo theirs >results/r'; mkdir results; echo mine >results/r
    $S --include results echo ran; echo $? $(cat results/r $(conflicts)/results/r); $S --include results cat results/r`,
    '125 mine theirs mine',
  ],
  [
    'a removed result leaves the project, and a removed source stays',
    `touch source; $S --sh 'echo j >journal'; $S rm journal source 2>~/notice; ls
    cat $(grep -oP '(?<=moved to )\\S+' ~/notice)/journal; $S ls`,
    'main.sh source j main.sh source',
  ],
  ...['rm -r ../../*', 'rm -r $PWD', 'rm -r *'].map(
    (wipe): Case => [
      `a workspace that ${wipe} has wiped`,
      `$S --sh 'echo r >out'; on_pod '${wipe}'; $S cat out main.sh; ls`,
      'r echo v1 main.sh out',
    ],
  ),
  [
    'a workspace that is restored from a backup',
    `$S true; on_pod 'cp -a ../.. /tmp/backup'; echo 'echo v2' >main.sh; $S true
    on_pod 'cp -a /tmp/backup/* ../..; rm -r /tmp/backup'; $S true; echo $?; $S sh main.sh`,
    '125 v2',
  ],
  [
    'Ctrl-C',
    `set -m; start 'trap "echo saved >ck; exit 1" INT'; kill -INT $pid; wait $pid; echo $? $(cat ck)`,
    '1 saved',
  ],
  [
    'a signal that kills the command while its output is stalled',
    `mkfifo ~/stalled; exec 5<>~/stalled; rm ~/stalled
    $S --sh 'echo saved >ck; exec yes' >&5 5>&- & until on_pod 'grep -q "^State.*S" /proc/$(pidof yes)/status' 2>&-; do :; done
    kill $!; wait $!; echo $? $(cat ck)`,
    '143 saved',
  ],
  ['a timeout', `$S --timeout 1 --sh 'echo t >t; sleep 60'; echo $? $(cat t)`, '124 t'],
  ['a killed client', `start 'echo late >k'; kill -9 $pid; $S true; cat k`, 'late'],
  [
    'links and .git',
    `$S --sh 'mkdir -p .git/hooks; touch .git/hooks/pre-commit; ln -s /home/anna/.ssh l; ln -s $PWD/main.sh m'
    echo $? $(ls .git/hooks/pre-commit l; readlink m); $S true 2>&1; echo $?`,
    '0 main.sh 0',
  ],
  [
    'make on the node sees an old edit',
    `${MAKEFILE}; echo 1 >i; $S make; echo 2 >i; touch -d -1hour i; $S make; $S cat build/o`,
    '2',
  ],
  [
    'the local make sees an old result',
    `${MAKEFILE}; echo 1 >i; make; $S --sh 'echo 2 >i; touch -d -1hour i'; make; cat build/o`,
    '2',
  ],
  [
    'files keep their order in time',
    `$S true; touch -d -2hour z; touch -d -1hour a; $S --sh 'ls -t a z; touch -d -2hour y; touch -d -1hour b'; ls -t b y`,
    'a z b y',
  ],
];

const concurrency: Case[] = [
  [
    'share a workspace',
    `for i in 1 2 3 4 5 6; do $S --sh "echo $i >c$i" & done; wait; cat c?`,
    '1 2 3 4 5 6',
  ],
  [
    'do not disturb a file that is being written',
    `echo 0 >log; start 'exec 3>>log; echo 1 >&3; rm main.sh' 'echo 2 >&3'
    $S ls; cat log; finish; cat log`,
    'log 0 1 0 0 1 2',
  ],
  [
    'do not delete it',
    `start 'exec 3>log; echo 1 >&3' 'echo 2 >&3'; $S true; rm log; $S true; finish; cat log`,
    '0 1 2',
  ],
  [
    'refuse to overwrite it',
    `start 'exec 3>log; echo 1 >&3' 'echo 2 >&3'; $S true; echo mine >log; $S true; echo $?; finish
    cat log $(conflicts)/log`,
    '125 1 mine 1 2',
    /a running command is writing log/,
  ],
  [
    'leave a conflict to the command that has caused it',
    `start 'echo theirs >e' 'cp e f'; echo mine >e; $S true; echo $?; finish; cat e $(conflicts)/f`,
    '125 1 mine theirs',
  ],
  [
    'all report a conflict that diverts their results',
    `start :
    { until on_pod 'test -e ready'; do :; done; echo mine >e; echo; } | $S --sh 'echo again >e; touch ready; read x'; echo $?; finish`,
    '1 1',
  ],
];

const environment: Case[] = [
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
    $S --sh 'env | grep -c /laptop; echo $A $PYTHONPATH'`,
    '0 b src',
  ],
  [
    'no file outside the project',
    `mkdir ~/outside d; echo secret >~/outside/s; touch d/s; git add d; rm -r d; ln -s ~/outside d; ln -s ../outside/s s
    $S --sh 'cat s d/s; readlink s'; $S --include d true; echo $?`,
    '../outside/s 125',
  ],
  [
    "no repository of the node's",
    `ssh pod git init -q; $S git status; echo $?; ssh pod rm -rf .git`,
    '128',
  ],
  ['a terminal', `script -qec "$S -q --sh 'test -t 1 && touch tty'" /dev/null; ls tty`, 'tty'],
  [
    'the host without user namespaces',
    `dsh --sync -H locked --sh 'sh main.sh >out; whoami'; cat out`,
    'anna v1',
  ],
  [
    'a stable path below XDG_DATA_HOME',
    `ssh locked 'echo export XDG_DATA_HOME=/var/tmp/data >>.profile'
    for i in 1 2; do dsh --sync -e 'ssh -4' -H locked pwd; done | uniq | cut -d/ -f2-5; ssh locked sed -i /XDG_DATA/d .profile`,
    'var/tmp/data/dsh-workspaces',
  ],
];

const refusals: Case[] = [
  ...['pod', 'locked'].map(
    (host): Case => [
      `a mount on ${host} offers --sync first`,
      `dsh -H ${host} true; echo $?`,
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
  ['dsh-make', 'dsh-make --sync; echo $?', '125', /run dsh --sync make/],
  ['no cluster', 'dsh --sync touch ran; echo $? $(ls)', '125 main.sh'],
  [
    'the local node',
    'dsh --sync -H laptop touch ran; echo $? $(ls)',
    '125 main.sh',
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

const cleaning: Case[] = [
  [
    'deletes a workspace that has nothing of its own',
    `$S touch out; echo edited >main.sh; dshctl clean pod:. >&2; echo $?; on_pod pwd; $S ls`,
    '0 main.sh out',
  ],
  [
    'needs --force for an ignored file',
    `$S --sh 'mkdir results; touch results/r'; dshctl clean pod:.; echo $?; on_pod 'ls results'
    dshctl clean --force pod:. >&2; on_pod pwd`,
    '1 r',
    /only there: results\/r\n/,
  ],
  [
    'needs --force for an unfetched change, or if the project is gone',
    `$S true; on_pod 'echo "echo v2" >main.sh'; dshctl clean pod:.; echo $?
    $S true; rm main.sh; dshctl clean pod:.; echo $?`,
    '1 1',
  ],
  [
    'never deletes one that is in use',
    `start :; dshctl clean --force pod:.; echo $?; finish`,
    '1 0',
    /a command is using it/,
  ],
  [
    'keeps and names it otherwise',
    `$S true; dshctl clean --force | grep -c "kept the workspace for $PWD; .*dshctl clean 'pod:/root/"; on_pod ls`,
    '1 main.sh',
  ],
  [
    'and so does uninstall',
    `$S true; dshctl uninstall | grep -c "kept the workspace for $PWD in pod:/root/"; on_pod ls`,
    '1 main.sh',
  ],
];

describe('dsh --sync', { tags: syncTags }, () => {
  const { run } = useSyncHosts();

  describe.for([
    ['copies one set of files', fileSet],
    ['loses no work', safety],
    ['concurrent commands', concurrency],
    ["uses the node's environment", environment],
    ['refuses', refusals],
    ['dshctl clean', cleaning],
  ] as const)('%s', ([, cases]) => {
    test.for(cases)('%s', async ([, script, stdout, stderr = /^/]) => {
      const result = await run(script);
      expect(result.stdout, result.stderr).toBe(stdout);
      expect(result.stderr).toMatch(stderr);
    });
  });
});
