/** The cases about which files `dsh --sync` copies and deletes. */
import type { SyncCase } from '../../../fixtures/sync-hosts.ts';

/** Which files are copied. */
export const fileSet: SyncCase[] = [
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
    /^.*copying.*\n.*what git ignores: results\/;.*\n.*not fetch results\/ from pod,.*; to fetch it, run: .*\n$/,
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
    /did not fetch \.venv\/ from pod,/,
  ],
  [
    "the caller's other ignore rules",
    `echo '*.pt' >.git/info/exclude; $S touch a.pt b; ls`,
    'b main.sh',
    /did not fetch a\.pt from/,
  ],
  [
    'a tracked file in an ignored directory',
    `mkdir results; echo 1 >results/kept; git add -f results
    $S --sh 'echo 2 >>results/kept; mkdir results/d; touch results/d/x'; ls results; cat results/kept`,
    'kept 1 2',
    /did not fetch results\/d\/ from/,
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
    `touch out; $S true; rm out; mkdir -p out/d/e; echo c >out/c; $S cat out/c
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
  [
    'a rename in a submodule, and of a file that is tracked although ignored',
    `git init -q sub; mkdir sub/build results; touch sub/build/old results/old; git add -f results
    $S true; mv sub/build/{old,new}; git mv results/{old,new}; $S --sh 'ls sub/build results; touch sub/build/made'; ls sub/build`,
    'results: new sub/build: new made new',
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
    echo 2 >d/f; $S cat d/f; $S chmod 0 e; echo $?; $S chmod 700 e; ls e`,
    '2 1 f g',
  ],
];

/** The last case uninstalls dsh. */
export const cleaning: SyncCase[] = [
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
    /only the node has results\/r;/,
  ],
  [
    'needs --force for an unfetched change, or if the project is gone',
    `$S true; on_pod 'echo "echo v2" >main.sh'; dshctl clean pod:.; echo $?
    $S true; rm main.sh; dshctl clean pod:.; echo $?`,
    '1 1',
  ],
  [
    'compares the contents of a file that has not been fetched',
    `$S --sh 'mkdir results; echo 1 >results/r'; mkdir results; echo 2 >results/r; dshctl clean pod:.; echo $?
    echo 1 >results/r; dshctl clean pod:. >&2; echo $?`,
    '1 0',
  ],
  [
    "needs --force for the node's trash",
    `$S --include results --sh 'mkdir results; touch results/a results/r'; rm results/r; $S true
    dshctl clean pod:.; echo $?; dshctl clean --force pod:. >&2; echo $?`,
    '1 0',
    /only the node has the files in \/root\/\S+\/trash;/,
  ],
  [
    "takes the project's path from no node",
    `mkdir ../private; echo secret >../private/key; $S true
    on_pod 'ln -sfn /home/anna/private ../../origin; mkdir ../private; echo secret >../private/key; rm .gitignore main.sh'
    dshctl clean pod:.; echo $?`,
    '1',
    /only the node has \.\.\/private\/key;/,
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
    `$S true; dshctl uninstall | grep -c "kept the workspace for $PWD in pod:/root/"; on_pod ls
    find ~/.local/state -name listings; on_pod 'find ../.. -name "listing.*"'`,
    '1 main.sh',
  ],
];
