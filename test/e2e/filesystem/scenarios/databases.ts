/** Tests that only one machine at a time uses a database that coordinates through a shared mapping. */
import type { Scenario, ScenarioLab } from '../../../fixtures/scenario-lab.ts';

/** Defines the tests. */
export default function testDatabases(lab: ScenarioLab): void {
  lab.compare(scenarios);
}

/**
 * Creates a database in WAL mode. `insert.py NAME` inserts 20 rows, and creates the file NAME after
 * the first ten. It continues once that file is gone.
 */
const prepare = `cat >insert.py <<'END'
import os, sqlite3, sys, time
db = sqlite3.connect('r.db', timeout=60, isolation_level=None)
for i in range(20):
    if i == 10 and sys.argv[1:]:
        with open(sys.argv[1], 'w') as f: print(os.getpid(), file=f)
        while os.path.exists(sys.argv[1]): time.sleep(0.02)
    db.execute('insert into t values (?)', (os.urandom(2000),))
db.close()
END
cat >count.py <<'END'
import sqlite3
db = sqlite3.connect('file:r.db?mode=ro', uri=True)
print(*db.execute('select count(*) from t').fetchone(), *db.execute('pragma integrity_check').fetchone())
END
python3 -c 'import sqlite3; sqlite3.connect("r.db").executescript("pragma journal_mode=wal; create table t(x)")'
is_waiting_or_done() { grep -qs . "$1" || ! kill -0 $! 2>/dev/null; }`;

const scenarios: readonly Scenario[] = [
  {
    title: 'commands on one node share a database',
    script: `${prepare}; $on python3 insert.py a & wait_for test -s a
      $on python3 insert.py; $on python3 count.py; rm a; wait; python3 count.py`,
    expected: '30 ok\n40 ok\n',
  },
  {
    title: 'machines take turns, also after a kill',
    script: `${prepare}; for round in 1 2; do
        python3 insert.py; $on python3 count.py; $on python3 insert.py; python3 count.py
      done
      ($on python3 insert.py a || :) 2>/dev/null & wait_for test -s a; $on sh -c 'kill -KILL $(cat a)'; wait
      python3 count.py; python3 insert.py; $on python3 count.py`,
    expected: '20 ok\n40 ok\n60 ok\n80 ok\n90 ok\n110 ok\n',
  },
  {
    title: 'a node waits for a local process, and says why',
    script: `${prepare}; $on python3 count.py; python3 insert.py a & wait_for test -s a
      $on python3 insert.py 2>errors & wait_for is_waiting_or_done errors
      rm a; wait $!; echo $?; wait; python3 count.py; cat errors`,
    expected: '0 ok\n0\n40 ok\n',
    expectedThroughDsh: /^0 ok\n0\n40 ok\ndsh: waiting for .*\/r\.db: another machine .*\n$/,
  },
  {
    title: 'a local process waits for a node, whose command says why',
    script: `${prepare}; $on python3 insert.py a 2>errors & wait_for test -s a
      python3 insert.py & wait_for is_waiting_or_done errors
      rm a; wait $!; echo $?; wait; $on python3 count.py; cat errors`,
    expected: '0\n40 ok\n',
    expectedThroughDsh: /^0\n40 ok\ndsh: another machine has opened .*\/r\.db.*\n$/,
  },
  {
    title: 'a second mount on the same node counts as another machine',
    script: `${prepare}; $on python3 insert.py a 2>/dev/null & wait_for test -s a
      DSH_NODE_DIRS=/mnt $on python3 insert.py 2>errors & wait_for is_waiting_or_done errors
      rm a; wait $!; echo $?; wait; python3 count.py; cat errors`,
    expected: '0\n40 ok\n',
    expectedThroughDsh: /^0\n40 ok\ndsh: waiting for .*\/r\.db: another machine .*\n$/,
  },
  {
    title: 'a database stays cached between commands',
    script: `${prepare}; python3 insert.py; cat >cached.py <<'END'
import ctypes, mmap, sqlite3
with open('r.db', 'r+b') as f, mmap.mmap(f.fileno(), 0) as m:
    pages = (ctypes.c_ubyte * (len(m) // mmap.PAGESIZE))()
    ctypes.CDLL(None).mincore(ctypes.byref(ctypes.c_char.from_buffer(m)), len(m), pages)
    print(any(pages)); m[:]
db = sqlite3.connect('r.db'); db.execute('insert into t values (1)'); db.commit(); db.close()
END
      $on python3 cached.py >/dev/null; $on python3 cached.py`,
    expected: 'True\n',
  },
  {
    title: 'a signal ends the wait',
    script: `${prepare}; python3 insert.py a & wait_for test -s a
      $on sh -c 'echo $$ >pid; python3 count.py >/dev/null; exec sleep 600' 2>errors &
      [ -z "$on" ] || wait_for test -s errors; wait_for test -s pid
      kill $!; wait $!; echo $?; rm a; wait; $on python3 count.py`,
    expected: '143\n20 ok\n',
  },
  {
    title: 'a reader fails with an explanation if the database stays in use',
    script: `${prepare}; python3 insert.py a & wait_for test -s a
      $on python3 count.py 2>errors; echo $?; rm a; wait; python3 count.py; grep ^dsh: errors | tail -n 1`,
    expected: '10 ok\n0\n20 ok\n',
    expectedThroughDsh: /^1\n20 ok\ndsh: cannot use .*\/r\.db: another machine .*\n$/,
    hasBystander: true,
  },
];
