/** The cases about which files `dsh --sync` copies and deletes. */
import type { SyncCase } from '../../../fixtures/sync-hosts.ts';

/** Which files are copied. */
export const fileSet: SyncCase[] = [
  [
    'an edit, and a result with its status and mode',
    `label first $S sh main.sh; sed -i s/v1/v2/ main.sh; umask 22
    $S --sh 'sh main.sh >out; chmod +x main.sh; exit 3'; label status echo $?; label result cat out
    label resultMode stat -c %a out; label scriptMode stat -c %a main.sh`,
    { first: 'v1', status: '3', result: 'v2', resultMode: '644', scriptMode: '755' },
  ],
  [
    'a subdirectory, stdin and odd names',
    String.raw`mkdir s; cd s; echo a >$'-n\n*'
    echo b | $S tee 'x #y' >/dev/null; label fetched cat 'x #y'; label sent $S cat -- $'-n\n*'`,
    { fetched: 'b', sent: 'a' },
  ],
  [
    'ignored files need a decision',
    `mkdir results; echo local >results/mine; $S true; label refusedStatus echo $?; dshctl uninclude --ignored >&2
    label sent $S --sh 'ls results; echo r >results/r'; label remote $S cat results/r; label localFiles ls results
    $S --sh 'mkdir build; touch build/o'; label status echo $?; $S --sh 'exit 3'; label failedStatus echo $?`,
    {
      refusedStatus: '125',
      sent: '',
      remote: 'r',
      localFiles: 'mine',
      status: '122',
      failedStatus: '3',
    },
    /^.*ignores: results\/ \(6B\);.*\nleft out.*\n.*copying.*\n(?:.*results that git ignores: build\/;.*\n){2}$/,
  ],
  [
    'the named command gets them',
    `$S --sh 'mkdir results; echo r >results/r' 2>~/notice
    eval "$(grep -o 'dsh --sync.* true' ~/notice)"; cat results/r`,
    'r',
  ],
  [
    'a directory that ignores itself',
    `$S --sh 'mkdir .venv e; echo "*" >.venv/.gitignore; touch .venv/x'; ls -A`,
    '.git .gitignore e main.sh',
    /git ignores: \.venv\/;/,
  ],
  [
    "the caller's other ignore rules",
    `echo '*.pt' >.git/info/exclude; $S touch a.pt b; ls`,
    'b main.sh',
    /git ignores: \*\.pt \(a\.pt\);/,
  ],
  [
    'a tracked file in an ignored directory',
    `mkdir results; echo 1 >results/kept; git add -f results
    $S --sh 'echo 2 >>results/kept; mkdir results/d; touch results/d/x'; label files ls results; label kept cat results/kept`,
    { files: 'kept', kept: '1 2' },
    /git ignores: results\/ \(results\/d\/\);/,
  ],
  [
    'a repository that the command creates',
    `$S --sh 'git init -q sub; cd sub; echo o >.gitignore; touch o c'; label status echo $?; label files ls -A sub`,
    { status: '122', files: '.gitignore c' },
  ],
  [
    'a submodule',
    `git init -q sub; echo o >sub/.gitignore; mkdir sub/build; echo 1 >sub/build/c; touch sub/o; dshctl uninclude --ignored >&2
    label sent $S --sh 'ls sub; echo 2 >sub/build/c'; label result cat sub/build/c`,
    { sent: 'build', result: '2' },
  ],
  [
    'a directory that is no repository',
    `rm -rf .git; mkdir build; $S touch build/o; ls build`,
    'o',
  ],
  ['a local deletion', `mkdir -p d/e; touch d/e/f; $S touch out; rm -r d out; $S ls`, 'main.sh'],
  [
    'a file that becomes a directory',
    `touch out; $S true; rm out; mkdir -p out/d/e; echo c >out/c; label asDirectory $S cat out/c
    rm -r out; echo d >out; label asFile $S cat out`,
    { asDirectory: 'c', asFile: 'd' },
  ],
  [
    'leaving the set is no deletion',
    `$S --sh 'mkdir ck; echo 1 >ck/a; echo 2 >b'; dshctl uninclude ck b >&2
    rm -r ck; label remote $S cat ck/a b; label remoteAgain $S cat ck/a b; label localFiles ls`,
    { remote: '1 2', remoteAgain: '1 2', localFiles: 'b main.sh' },
  ],
  [
    'protected files go neither way',
    `echo a >krb5cc_a; label sent $S --sh 'ls; echo b >krb5cc_b; echo c >out'; label status echo $?
    label localFiles ls; label conflicts cat $(conflicts)/*`,
    { sent: 'main.sh', status: '122', localFiles: 'krb5cc_a main.sh out', conflicts: 'b' },
    /skipped .*krb5cc_a, which is protected/,
  ],
  [
    'the size limit applies both ways',
    `export DSH_SNAPSHOT_LIMIT=1M; head -c 2M /dev/zero >big; $S true; label sendStatus echo $?; rm big
    $S --sh 'head -c 2M /dev/zero >big'; label fetchStatus echo $?; label localFiles ls
    dshctl uninclude big >&2; label remoteFile $S ls big`,
    { sendStatus: '125', fetchStatus: '122', localFiles: 'main.sh', remoteFile: 'big' },
    /project has 2MiB[^]*did not fetch big from pod: the results exceed/,
  ],
  [
    'a rename in a submodule, and of a file that is tracked although ignored',
    `git init -q sub; mkdir sub/build results; touch sub/build/old results/old; git add -f results
    $S true; mv sub/build/{old,new}; git mv results/{old,new}
    label remoteFiles $S --sh 'ls sub/build results; touch sub/build/made'; label localFiles ls sub/build`,
    { remoteFiles: 'results: new sub/build: new', localFiles: 'made new' },
  ],
  [
    'a package whose bytecode is on the node',
    `mkdir pkg; touch pkg/a.py; $S --sh 'mkdir pkg/__pycache__; touch pkg/__pycache__/a.pyc'
    rm -r pkg; $S ls`,
    'main.sh',
  ],
  [
    'a directory that is read-only or unreadable on the node',
    `mkdir d e; echo 1 | tee d/f >e/f; S='dsh --sync -H locked'; $S --sh 'chmod a-w d; touch e/g'
    echo 2 >d/f; label sent $S cat d/f; $S chmod 0 e; label unreadableStatus echo $?; $S chmod 700 e; label files ls e`,
    { sent: '2', unreadableStatus: '122', files: 'f g' },
  ],
];

/** The last case uninstalls dsh. */
export const cleaning: SyncCase[] = [
  [
    'deletes a workspace that has nothing of its own',
    `$S touch out; echo edited >main.sh; dshctl clean pod:. >&2; label status echo $?
    label workspace on_pod pwd; label sentAgain $S ls`,
    { status: '0', workspace: '', sentAgain: 'main.sh out' },
  ],
  [
    'needs --force for an ignored file',
    `$S --sh 'mkdir results; touch results/r'; dshctl clean pod:.; label status echo $?; label kept on_pod 'ls results'
    dshctl clean --force pod:. >&2; label workspace on_pod pwd`,
    { status: '1', kept: 'r', workspace: '' },
    /only the node has this version of results\/ \(0B\);.*\(the project is \S*\/project\.\w+\)/,
  ],
  [
    'lists a workspace, and deletes it once it is old',
    `$S true; row() { dshctl clean --dry-run "$@" pod:. | awk '$1 == "workspace" { print $5 }'; }
    on_pod 'echo 1 >unfetched'; label unsafe row; $S true; label safe row; label recent row --older-than 30d
    dshctl clean --older-than 30d pod:. >&2; label kept on_pod ls
    dshctl clean --older-than 0s pod:. >&2; label workspace on_pod pwd`,
    { unsafe: 'no:', safe: 'yes', recent: '', kept: 'main.sh unfetched', workspace: '' },
  ],
  [
    'needs --force for an unfetched change, or if the project is gone',
    `$S true; on_pod 'echo "echo v2" >main.sh'; dshctl clean pod:.; label unfetchedStatus echo $?
    $S true; rm main.sh; dshctl clean pod:.; label goneStatus echo $?`,
    { unfetchedStatus: '1', goneStatus: '1' },
  ],
  [
    'compares the contents of a file that has not been fetched',
    `$S --sh 'mkdir results; echo 1 >results/r'; mkdir results; echo 2 >results/r; dshctl clean pod:.; label differentStatus echo $?
    echo 1 >results/r; dshctl clean pod:. >&2; label sameStatus echo $?`,
    { differentStatus: '1', sameStatus: '0' },
  ],
  [
    "needs --force for the node's trash",
    `$S --include results --sh 'mkdir results; touch results/a results/r'; rm results/r; $S true
    dshctl clean pod:.; label status echo $?; dshctl clean --force pod:. >&2; label forcedStatus echo $?`,
    { status: '1', forcedStatus: '0' },
    /only the node has the files in \/root\/\S+\/trash;/,
  ],
  [
    "takes the project's path from no node",
    `mkdir ../private; echo secret >../private/key; $S true
    on_pod 'ln -sfn /home/anna/private ../../origin; mkdir ../private; echo secret >../private/key; rm .gitignore main.sh'
    dshctl clean pod:.; echo $?`,
    '1',
    /only the node has this version of \.\.\/private\/ \(7B\);/,
  ],
  [
    'never deletes one that is in use',
    `start :; dshctl clean --force pod:.; label cleanStatus echo $?; label commandStatus finish`,
    { cleanStatus: '1', commandStatus: '0' },
    /a command is using it/,
  ],
  [
    'keeps and names it otherwise',
    `$S true; label notices; dshctl clean --force | grep -c "kept the workspace for $PWD; .*dshctl clean pod:/root/"; label kept on_pod ls`,
    { notices: '1', kept: 'main.sh' },
  ],
  [
    'and so does uninstall',
    `$S true; label notices; dshctl uninstall | grep -c "kept the workspace for $PWD in pod:/root/"; label kept on_pod ls
    label localListings find ~/.local/state -name listings; label remoteListings on_pod 'find ../.. -name "listing.*"'`,
    { notices: '1', kept: 'main.sh', localListings: '', remoteListings: '' },
  ],
];
