/** The cases in which `dsh --sync` could lose work. */
import type { SyncCase } from '../../../fixtures/sync-hosts.ts';

const MAKEFILE = String.raw`printf 'build/o: i\n\t@mkdir -p build; cp i build/o\n' >Makefile`;

/** One command at a time. */
export const safety: SyncCase[] = [
  [
    'an edit during the command',
    `echo old >e; start 'cp e o'; echo new >e; label status finish; label local cat e; label remote $S cat e; label order ls -t e o`,
    { status: '0', local: 'new', remote: 'new', order: 'e o' },
  ],
  [
    'a conflict sets all results aside',
    `echo old | tee e >f; start 'echo theirs | tee e f >g'; echo mine >e; label status finish
    label local cat e f; label newFile ls g; label conflicts cat $(conflicts)/{e,f,g}
    label remote $S cat e f; label remoteFiles $S ls`,
    {
      status: '122',
      local: 'mine old',
      newFile: '',
      conflicts: 'theirs theirs theirs',
      remote: 'mine old',
      remoteFiles: 'e f main.sh',
    },
    /results from pod are in \/home\/anna\/\.local\/state\/dsh\/conflicts\/project.*conflict in e\n/,
  ],
  [
    'files without a common version conflict',
    `$S --sh 'mkdir results; echo theirs >results/r'; mkdir results; echo mine >results/r
    $S --include results echo ran; label status echo $?; label local cat results/r
    label conflict cat $(conflicts)/results/r; label remote $S --include results cat results/r`,
    { status: '125', local: 'mine', conflict: 'theirs', remote: 'mine' },
  ],
  [
    'a removed file moves to the trash, whoever has created it',
    `echo s >source; $S --sh 'echo j >journal'; $S rm journal source 2>~/notice; label files ls
    dshctl clean --force pod:. >&2; cd $(grep -oP '(?<=the trash at )\\S+(?= \\(4B)' ~/notice); label trash cat journal source`,
    { files: 'main.sh', trash: 'j s' },
  ],
  ...['rm -r ../../*', 'rm -r $PWD', 'rm -r *'].map(
    (wipe): SyncCase => [
      `a workspace that ${wipe} has wiped`,
      `$S --sh 'echo r >out'; on_pod '${wipe}'; label remote $S cat out main.sh; label localFiles ls`,
      { remote: 'r echo v1', localFiles: 'main.sh out' },
    ],
  ),
  [
    'a name that rsync cannot fetch',
    String.raw`echo old >a; $S --sh 'echo new | tee a >"a\[1]"'; label status echo $?
    label result cat a; $S true; label nextStatus echo $?`,
    { status: '122', result: 'new', nextStatus: '0' },
    /skipped a\\\[1\]: rsync cannot fetch that name/,
  ],
  [
    'a path beyond PATH_MAX',
    `$S bash -c 'echo ok >a; for i in {1..25}; do d=$(printf %0200d 0); mkdir $d; cd $d; touch f; done'
    label status echo $?; label result cat a; $S true; label nextStatus echo $?`,
    { status: '122', result: 'ok', nextStatus: '0' },
    /rsync cannot fetch that name/,
  ],
  [
    'a workspace that is restored from a backup',
    `$S true; on_pod 'cp -a ../.. /tmp/backup'; echo 'echo v2' >main.sh; $S true
    on_pod 'cp -a /tmp/backup/* ../..; rm -r /tmp/backup'; $S true; label status echo $?; label remote $S sh main.sh`,
    { status: '125', remote: 'v2' },
  ],
  [
    'Ctrl-C',
    `set -m; start 'trap "echo saved >ck; exit 1" INT'; kill -INT $pid; wait $pid; label status echo $?; label checkpoint cat ck`,
    { status: '1', checkpoint: 'saved' },
  ],
  [
    'a signal that kills the command while its output is stalled',
    `mkfifo ~/stalled; exec 5<>~/stalled; rm ~/stalled
    $S --sh 'echo saved >ck; exec yes' >&5 5>&- & until on_pod 'grep -q "^State.*S" /proc/$(pidof yes)/status' 2>&-; do :; done
    kill $!; wait $!; label status echo $?; label checkpoint cat ck`,
    { status: '143', checkpoint: 'saved' },
  ],
  [
    'a copying process that has died',
    `$S true; pid=$(grep -ls 'dist/sync[.]cjs' /proc/[0-9]*/cmdline | cut -d/ -f3); kill -9 $pid; while kill -0 $pid 2>&-; do :; done
    $S touch out; label status echo $?; label files ls`,
    { status: '0', files: 'main.sh out' },
  ],
  [
    'a timeout',
    `$S --timeout 1 --sh 'echo t >t; sleep 60'; label status echo $?; label result cat t`,
    { status: '124', result: 't' },
  ],
  ['a killed client', `start 'echo late >k'; kill -9 $pid; $S true; cat k`, 'late'],
  [
    'links and .git',
    `$S --sh 'mkdir -p .git/hooks; touch .git/hooks/pre-commit; ln -s /home/anna/.ssh l; ln -s $PWD/main.sh m'
    label status echo $?; label planted ls .git/hooks/pre-commit l; label link readlink m
    label nextOutput $S true 2>&1; label nextStatus echo $?`,
    { status: '122', planted: '', link: 'main.sh', nextOutput: '', nextStatus: '0' },
  ],
  [
    'make on the node sees an old edit',
    `${MAKEFILE}; echo 1 >i; $S make; echo 2 >i; touch -d -1hour i; $S make; $S cat build/o`,
    '2',
  ],
  [
    'the local make sees an old result',
    `${MAKEFILE}; echo 1 >i; make; dshctl uninclude build >&2; $S --sh 'echo 2 >i; touch -d -1hour i'; make; cat build/o`,
    '2',
  ],
  [
    'files keep their order in time',
    `$S true; touch -d -2hour z; touch -d -1hour a
    label sent $S --sh 'ls -t a z; touch -d -2hour y; touch -d -1hour b'; label fetched ls -t b y`,
    { sent: 'a z', fetched: 'b y' },
  ],
  [
    'an included path that is deleted locally',
    `$S --include results --sh 'mkdir results; echo 1 >results/r'; git clean -qfdX; label remoteFiles $S ls
    label trash on_pod 'cat ../../trash/*/results/r'; label nextOutput $S true 2>&1`,
    { remoteFiles: 'main.sh', trash: '1', nextOutput: '' },
    /moved results\/r .* to the trash at pod:/,
  ],
  [
    'a file that is deleted during a conflict',
    `echo 1 >f; start 'echo 2 >f'; rm f; label status finish; label remoteFiles $S ls; label conflict cat $(conflicts)/f`,
    { status: '122', remoteFiles: 'main.sh', conflict: '2' },
  ],
  [
    'a link that takes the place of a directory',
    `mkdir d; touch d/f; $S --sh 'rm -r d; ln -s /usr d; ln -s d/../x l'; label remoteLink $S readlink d; label localFiles ls`,
    { remoteLink: '/usr', localFiles: 'd main.sh' },
    /changed or removed d\/f on pod,/,
  ],
];

const OUTPUT_RULES = String.raw`printf 'out: src\n\t@cp src out\nclean:\n\t@rm out\n' >Makefile`;
const STUDY = `import os, sqlite3, sys
db = sqlite3.connect("study.db"); db.execute("pragma journal_mode=wal"); db.execute("create table if not exists t(x)")
for row in range(int(sys.argv[1])): db.execute("insert into t values(?)", (row,)); db.commit()
print(db.execute("select count(*) from t").fetchone()[0], flush=True)
if sys.argv[2:]: os._exit(1)
db.close()`;

/** Commands that run one after another. */
export const sequences: SyncCase[] = [
  [
    'make clean, and then make',
    `${OUTPUT_RULES}; echo v1 >src; make; echo v2 >src; $S make clean; $S make; cat out`,
    'v2',
  ],
  [
    'make after a conflict in another file',
    `${OUTPUT_RULES}; echo v1 >src; $S make; echo v2 >src; start 'make; echo theirs >notes'
    echo mine >notes; label status finish; $S make; label remote $S cat out`,
    { status: '122', remote: 'v2' },
  ],
  [
    'a killed run that is resumed on another node keeps its SQLite rows',
    `echo '${STUDY}' >study.py; label killedRows $S python3 study.py 10 killed; label journal ls study.db-wal
    label resumedRows dsh --sync -H locked python3 study.py 90
    label localRows python3 study.py 0; label firstNodeRows $S python3 study.py 0`,
    {
      killedRows: '10',
      journal: 'study.db-wal',
      resumedRows: '100',
      localRows: '100',
      firstNodeRows: '100',
    },
  ],
  [
    'a forgotten --include still sends data, and fetches checkpoints',
    `mkdir build; echo old >build/data; $S --include build --include results --sh 'mkdir results; echo 100 >results/last'
    $S true; echo new >build/data; label sent $S --sh 'cat build/data; echo 9000 >results/last'; label fetched cat results/last`,
    { sent: 'new', fetched: '9000' },
  ],
  [
    'dshctl uninclude ends an inclusion',
    `$S --include results --sh 'mkdir results; echo 1 >results/r'; label listed; dshctl uninclude | grep -c $PWD
    dshctl uninclude results >&2; $S --sh 'echo 2 >results/r'; label status echo $?; label local cat results/r
    label stillListed; dshctl uninclude | grep -c $PWD`,
    { listed: '1', status: '0', local: '1', stillListed: '0' },
  ],
  [
    'the named command continues from the real run instead of a local trial',
    `mkdir results; echo 5 >results/last; dshctl uninclude results >&2; $S --sh 'echo 9000 >results/last'; $S --include results true 2>~/notice
    eval "$(grep -o 'dshctl accept .*' ~/notice)" >&2; label status echo $?; label remote $S cat results/last
    label trash cat ~/.local/state/dsh/trash/$(basename $PWD)-*/results/last; dshctl accept .; label repeatedStatus echo $?`,
    { status: '0', remote: '9000', trash: '5', repeatedStatus: '1' },
  ],
  [
    'without that, the next command names the real run',
    `mkdir results; echo 5 >results/last; dshctl uninclude results >&2; $S --sh 'echo 9000 >results/last'; $S --include results true
    label remote $S cat results/last 2>~/notice; label conflict cat $(grep -oP '(?<=results are in )[^;]+' ~/notice)/results/last`,
    { remote: '5', conflict: '9000' },
  ],
  [
    'a command on another node names the results of an interrupted one, once, even with -q',
    `start 'echo late >k'; kill -9 $pid; K='dsh -q --sync -H locked'
    for i in {1..100}; do $K true 2>~/notice; [ ! -s ~/notice ] || break; done; $K true 2>&1
    eval "$(grep -o 'dsh --sync.* true' ~/notice)"; $K cat k`,
    'late',
  ],
  [
    'an included checkpoint beyond the size limit',
    `export DSH_SNAPSHOT_LIMIT=1M; $S --include results --sh 'mkdir results; head -c 2M /dev/zero >results/m'
    $S true; label status echo $?; label size wc -c <results/m`,
    { status: '0', size: '2097152' },
  ],
  [
    'paths into the project, also through a link',
    `ln -s $PWD $PWD.link; REAL=$PWD; cd $PWD.link
    OUT=$REAL/b $S sh -c 'mkdir \${0#*=}; touch \${0#*=}/a $OUT' --out=$PWD/runs
    label files ls runs/a b; label unchangedSiblingPaths; $S echo $REAL-2 | grep -c ^$REAL-2$`,
    { files: 'b runs/a', unchangedSiblingPaths: '1' },
  ],
  [
    "a file that gets dsh's own output",
    `$S true; $S --sh 'echo step; touch result' >train.log 2>~/notice; $S cat train.log; cat ~/notice`,
    'step',
  ],
];

/** Several commands at once. */
export const concurrency: SyncCase[] = [
  [
    'share a workspace',
    `for i in 1 2 3 4 5 6; do $S --sh "echo $i >c$i" & done; wait; cat c?`,
    '1 2 3 4 5 6',
  ],
  [
    'do not disturb a file that is being written',
    `echo 0 >log; start 'exec 3>>log; echo 1 >&3; rm main.sh' 'echo 2 >&3'
    label remoteFiles $S ls; label during cat log; label status finish; label after cat log`,
    { remoteFiles: 'log', during: '0 1', status: '0', after: '0 1 2' },
  ],
  [
    'do not replace an intact copy with it',
    `echo intact >m; start 'exec 3>m; echo part >&3' 'echo rest >&3'; $S true; label status echo $?
    label during cat m; label writerStatus finish; label after cat m`,
    { status: '0', during: 'intact', writerStatus: '0', after: 'part rest' },
    /kept the local copy of m, which is being written on pod/,
  ],
  [
    'do not remove the journal of such a copy',
    `$S --sh 'echo old | tee db >db-wal'; start 'exec 3>db; rm db-wal' 'echo new >&3'
    $S true; label during cat db db-wal; label status finish; label after cat db; label localFiles ls; label remoteFiles $S ls`,
    {
      during: 'old old',
      status: '0',
      after: 'new',
      localFiles: 'db main.sh',
      remoteFiles: 'db main.sh',
    },
  ],
  [
    'do not send that journal back to a writer outside dsh',
    `$S --sh 'echo old | tee db >db-wal'
    on_pod 'rm db-wal; echo 0 >db; touch /tmp/writing; (while [ -e /tmp/writing ]; do date +%N >db; done) >/dev/null 2>&1 &'
    $S ls; on_pod 'rm /tmp/writing'`,
    'db main.sh',
  ],
  [
    'do not delete it',
    `start 'exec 3>log; echo 1 >&3' 'echo 2 >&3'; $S true; rm log; $S true; label status finish; label log cat log`,
    { status: '0', log: '1 2' },
  ],
  [
    'refuse to overwrite it',
    `start 'exec 3>log; echo 1 >&3' 'echo 2 >&3'; $S true; echo mine >log; $S true; label status echo $?
    label writerStatus finish; label local cat log; label conflict cat $(conflicts)/log`,
    { status: '125', writerStatus: '122', local: 'mine', conflict: '1 2' },
    /a running command is writing log/,
  ],
  [
    'keep the intact copy of a file whose writer cannot be seen',
    `echo intact >hidden; start 'ln hidden ~/alias; exec 3>~/alias; echo part >&3' 'echo rest >&3; rm ~/alias'
    $S true; label status finish; label local cat hidden; label trash cat ~/.local/state/dsh/trash/*/hidden`,
    { status: '0', local: 'part rest', trash: 'intact' },
    /a command has made hidden smaller; the previous copy is \/.*\/hidden$/m,
  ],
  [
    'are the only reason to keep a copy that a smaller file replaces',
    `echo longer >alone; $S --sh 'echo x >alone'; cat alone; find ~/.local/state/dsh -name alone`,
    'x',
  ],
  [
    'leave a conflict to the command that has caused it',
    `start 'echo theirs >e' 'cp e f'; echo mine >e; $S true; label status echo $?
    label writerStatus finish; label local cat e; label conflict cat $(conflicts)/f`,
    { status: '125', writerStatus: '122', local: 'mine', conflict: 'theirs' },
  ],
  [
    'all report a conflict that sets their results aside',
    `start :
    { until on_pod 'test -e ready'; do :; done; echo mine >e; echo; } | $S --sh 'echo again >e; touch ready; read x'
    label secondStatus echo $?; label firstStatus finish`,
    { secondStatus: '122', firstStatus: '122' },
  ],
  [
    'do not miss a write to a memory map',
    `echo partial >m; cat >map.c <<<'#include <fcntl.h>
      #include <stdio.h>
      #include <sys/mman.h>
      #include <unistd.h>
      int main(void) { int f = open("m", O_RDWR); char *m = mmap(0, 8, 3, MAP_SHARED, f, 0); close(f); *m = 49; puts(""); fflush(stdout); getchar(); *m = 50; }'
    start 'cc map.c -o ~/map && exec ~/map'; $S true; label during cat m; label status finish; label after cat m`,
    { during: 'partial', status: '0', after: '2artial' },
  ],
];
