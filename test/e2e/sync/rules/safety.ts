/** The cases in which `dsh --sync` could lose work. */
import type { SyncCase } from '../../../fixtures/sync-hosts.ts';

const MAKEFILE = String.raw`printf 'build/o: i\n\t@mkdir -p build; cp i build/o\n' >Makefile`;

/** One command at a time. */
export const safety: SyncCase[] = [
  [
    'an edit during the command',
    `echo old >e; start 'cp e o'; echo new >e; finish; cat e; $S cat e`,
    '0 new new',
    /you changed e after the command started.*; touch/,
  ],
  [
    'a conflict sets all results aside',
    `echo old | tee e >f; start 'echo theirs | tee e f >g'; echo mine >e; finish
    cat e f; ls g; cat $(conflicts)/{e,f,g}; $S cat e f; $S ls`,
    '1 mine old theirs theirs theirs mine old e f main.sh',
    /results from pod are in \/home\/anna\/\.local\/state\/dsh\/conflicts\/project.*conflict in e\n/,
  ],
  [
    'files without a common version conflict',
    `$S --sh 'mkdir results; echo theirs >results/r'; mkdir results; echo mine >results/r
    $S --include results echo ran; echo $? $(cat results/r $(conflicts)/results/r); $S --include results cat results/r`,
    '125 mine theirs mine',
  ],
  [
    'a removed file moves to the trash, whoever has created it',
    `echo s >source; $S --sh 'echo j >journal'; $S rm journal source 2>~/notice; ls
    dshctl clean --force pod:. >&2; cd $(grep -oP '(?<=the trash at )\\S+(?= \\(4B)' ~/notice); cat journal source`,
    'main.sh j s',
  ],
  ...['rm -r ../../*', 'rm -r $PWD', 'rm -r *'].map(
    (wipe): SyncCase => [
      `a workspace that ${wipe} has wiped`,
      `$S --sh 'echo r >out'; on_pod '${wipe}'; $S cat out main.sh; ls`,
      'r echo v1 main.sh out',
    ],
  ),
  [
    'a name that rsync cannot fetch',
    String.raw`echo old >a; $S --sh 'echo new | tee a >"a\[1]"'; echo $?; cat a; $S true; echo $?`,
    '1 new 0',
    /skipped a\\\[1\]: rsync cannot fetch that name/,
  ],
  [
    'a path beyond PATH_MAX',
    `$S bash -c 'echo ok >a; for i in {1..25}; do d=$(printf %0200d 0); mkdir $d; cd $d; touch f; done'
    echo $?; cat a; $S true; echo $?`,
    '1 ok 0',
    /rsync cannot fetch that name/,
  ],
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
  [
    'a copying process that has died',
    `$S true; pid=$(grep -ls 'dist/sync[.]cjs' /proc/[0-9]*/cmdline | cut -d/ -f3); kill -9 $pid; while kill -0 $pid 2>&-; do :; done
    $S touch out; echo $? $(ls)`,
    '0 main.sh out',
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
  [
    'an included path that is deleted locally',
    `$S --include results --sh 'mkdir results; echo 1 >results/r'; git clean -qfdX; $S ls results; ls
    $S --include results true; cat results/r; $S true 2>&1`,
    'r main.sh 1',
    /results is no longer included[^]*restoring deleted files.*results\/r/,
  ],
  [
    'a file that is deleted during a conflict',
    `echo 1 >f; start 'echo 2 >f'; rm f; finish; $S ls; cat $(conflicts)/f`,
    '1 main.sh 2',
  ],
  [
    'a link that takes the place of a directory',
    `mkdir d; touch d/f; $S --sh 'rm -r d; ln -s /usr d; ln -s d/../x l'; $S readlink d; ls`,
    '/usr d main.sh',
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
    echo mine >notes; finish; $S make; $S cat out`,
    '1 v2',
  ],
  [
    'a killed run that is resumed on another node keeps its SQLite rows',
    `echo '${STUDY}' >study.py; $S python3 study.py 10 killed; ls study.db-wal
    dsh --sync -H locked python3 study.py 90; python3 study.py 0; $S python3 study.py 0`,
    '10 study.db-wal 100 100 100',
  ],
  [
    'a forgotten --include still sends data, and fetches checkpoints',
    `mkdir build; echo old >build/data; $S --include build --include results --sh 'mkdir results; echo 100 >results/last'
    $S true; echo new >build/data; $S --sh 'cat build/data; echo 9000 >results/last'; cat results/last`,
    'new 9000',
  ],
  [
    'the named command ends an inclusion',
    `$S --include results --sh 'mkdir results; echo 1 >results/r' 2>~/notice; dshctl uninclude | grep -c $PWD
    eval "$(grep -o 'dshctl uninclude .*' ~/notice)" >&2; $S --sh 'echo 2 >results/r'; cat results/r
    dshctl uninclude results; echo $?`,
    '1 1 1',
    /results is no longer included\n.*did not fetch results\/ from pod,.*\n.*results is not included/,
  ],
  [
    'the named command continues from the real run instead of a local trial',
    `mkdir results; echo 5 >results/last; $S --sh 'echo 9000 >results/last'; $S --include results true 2>~/notice
    eval "$(grep -o 'dshctl accept .*' ~/notice)" >&2; echo $?; $S cat results/last
    cat ~/.local/state/dsh/trash/$(basename $PWD)-*/results/last; dshctl accept .; echo $?`,
    '0 9000 5 1',
  ],
  [
    'without that, the next command names the real run',
    `mkdir results; echo 5 >results/last; $S --sh 'echo 9000 >results/last'; $S --include results true
    $S cat results/last 2>~/notice; cat $(grep -oP '(?<=results are in )[^;]+' ~/notice)/results/last`,
    '5 9000',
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
    $S true; echo $? $(wc -c <results/m)`,
    '0 2097152',
  ],
  [
    'paths into the project, also through a link',
    `ln -s $PWD $PWD.link; REAL=$PWD; cd $PWD.link
    OUT=$REAL/b $S sh -c 'mkdir \${0#*=}; touch \${0#*=}/a $OUT' --out=$PWD/runs
    ls runs/a b; $S echo $REAL-2 | grep -c ^$REAL-2$`,
    'b runs/a 1',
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
    $S ls; cat log; finish; cat log`,
    'log 0 1 0 0 1 2',
  ],
  [
    'do not replace an intact copy with it',
    `echo intact >m; start 'exec 3>m; echo part >&3' 'echo rest >&3'; $S true; echo $?; cat m; finish; cat m`,
    '0 intact 0 part rest',
    /kept the local copy of m, which is being written on pod/,
  ],
  [
    'do not remove the journal of such a copy',
    `$S --sh 'echo old | tee db >db-wal'; start 'exec 3>db; rm db-wal' 'echo new >&3'
    $S true; cat db db-wal; finish; cat db; ls; $S ls`,
    'old old 0 new db main.sh db main.sh',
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
    'keep the intact copy of a file whose writer cannot be seen',
    `echo intact >hidden; start 'ln hidden ~/alias; exec 3>~/alias; echo part >&3' 'echo rest >&3; rm ~/alias'
    $S true; finish; cat hidden ~/.local/state/dsh/trash/*/hidden`,
    '0 part rest intact',
    /a command has made hidden smaller; the previous copy is in /,
  ],
  [
    'are the only reason to keep a copy that a smaller file replaces',
    `echo longer >alone; $S --sh 'echo x >alone'; cat alone; find ~/.local/state/dsh -name alone`,
    'x',
  ],
  [
    'leave a conflict to the command that has caused it',
    `start 'echo theirs >e' 'cp e f'; echo mine >e; $S true; echo $?; finish; cat e $(conflicts)/f`,
    '125 1 mine theirs',
  ],
  [
    'all report a conflict that sets their results aside',
    `start :
    { until on_pod 'test -e ready'; do :; done; echo mine >e; echo; } | $S --sh 'echo again >e; touch ready; read x'; echo $?; finish`,
    '1 1',
  ],
  [
    'do not miss a write to a memory map',
    `echo partial >m; cat >map.c <<<'#include <fcntl.h>
      #include <stdio.h>
      #include <sys/mman.h>
      #include <unistd.h>
      int main(void) { int f = open("m", O_RDWR); char *m = mmap(0, 8, 3, MAP_SHARED, f, 0); close(f); *m = 49; puts(""); fflush(stdout); getchar(); *m = 50; }'
    start 'cc map.c -o ~/map && exec ~/map'; $S true; cat m; finish; cat m`,
    'partial 0 2artial',
  ],
];
