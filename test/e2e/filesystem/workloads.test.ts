/**
 * Runs real workloads on a node that has none of the caller's files, and checks that the results
 * match a local run.
 */
import { writeFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { unpackSource } from '../../../tools/bench/source-tree.ts';
import { useForwardingLab, forwardingTags } from '../../fixtures/forwarding-lab.ts';

describe('on the remote filesystem', { tags: forwardingTags }, () => {
  const { lab, run: runLine } = useForwardingLab();

  async function run(script: string): Promise<string> {
    const { status, stdout, stderr } = await runLine(`set -e; ${script}`);
    expect(status, stderr + stdout).toBe(0);
    return stdout;
  }

  describe('zlib', { tags: ['source:zlib', 'dpkg-dev', 'gcc', 'libc6-dev', 'make'] }, () => {
    test('builds the same object files and passes its tests', async () => {
      const source = await unpackSource('zlib', `${lab().directory}/zlib`);
      const output = await run(`cp -r ${source} zlib; cd zlib; CFLAGS=-O0 ./configure >/dev/null
        make -s; md5sum *.o *.lo *.so.* *.a >../sums; make -s clean
        make -s -j8 CC='dsh gcc'; md5sum --quiet -c ../sums; make -q CC='dsh gcc'
        dsh -H h2 make test`);
      expect(output).toMatch(/\*\*\* zlib test OK \*\*\*/);
    });
  });

  describe('a Python virtual environment', { tags: ['python3-pytest', 'python3'] }, () => {
    test('runs a test suite and writes its caches to the local node', async () => {
      const output = await run(`mkdir suite; cd suite; unset PYTHONDONTWRITEBYTECODE
        dsh -H h2 python3 -m venv --without-pip --system-site-packages venv
        echo 'def twice(n): return 2 * n' >$(echo venv/lib/python3*/site-packages)/own.py
        echo 'from own import twice
def test_twice(tmp_path):
    (tmp_path / "a").write_text("a")
    assert twice(2) == 4' >test_own.py
        dsh -H h2 venv/bin/python -m pytest -q
        dsh -H h3 venv/bin/python -m pytest -q --last-failed
        ls -d .pytest_cache __pycache__`);
      expect(output.match(/1 passed/g)).toHaveLength(2);
      expect(output).toMatch(/\.pytest_cache\n__pycache__\n$/);
    });
  });

  describe('CTest', { tags: ['cmake', 'gcc', 'libc6-dev', 'make'] }, () => {
    test('runs tests that another node has built', async () => {
      const lists = `cmake_minimum_required(VERSION 3.13)
project(p C)
enable_testing()
add_executable(p p.c)
add_test(NAME p COMMAND p)`;
      const output = await run(`mkdir ctest; cd ctest; echo '${lists}' >CMakeLists.txt
        echo 'int main(void) { return 0; }' >p.c
        dsh -H h2 cmake -B build; dsh -H h3 cmake --build build; cd build; dsh -H h2 ctest
        ls Testing/Temporary/LastTest.log`);
      expect(output).toContain('100% tests passed');
    });
  });

  describe('stress-ng', { tags: ['stress-ng'] }, () => {
    // Stressors that do not test files.
    const excluded = 'binderfs,dup,eventfd,ioprio,procfs';

    test.each([
      ['filesystem', `--class filesystem -x io,${excluded} --sequential 1 -t 1`],
      // A time limit ends with SIGALRM, which can make an intercepted syncfs fail with EINTR.
      ['syncfs', '--io 1 --io-ops 3'],
    ])('reports no %s failures', async (name, options) => {
      const output = await run(`mkdir ${name}; cd ${name}
        dsh -H h2 stress-ng ${options} --verify --temp-path . 2>&1; cd ..; rmdir ${name}`);
      expect(output).not.toMatch(/fail:/);
      expect(output).toContain('successful run completed');
    });
  });

  describe('an SQLite database', { tags: ['python3'] }, () => {
    test('stays consistent under concurrent transactions from three nodes', async () => {
      writeFileSync(`${lab().directory}/count.py`, countInDatabase);
      const count = `python3 ${lab().directory}/count.py`;
      const output = await run(`${count} 0
        ${count} 50 & dsh -H h2 ${count} 50 & dsh -H h3 ${count} 50; wait; ${count} 0`);
      expect(output).toMatch(/^150 ok\n$/m);
    });
  });

  describe('a single file', { tags: ['python3'] }, () => {
    test.each([1, 2, 3, 4, 5])(
      'matches a model after random writes, truncations and mmap stores (seed %i)',
      async (seed) => {
        writeFileSync(`${lab().directory}/random-access.py`, randomAccess);
        const output = await run(`dsh -H h2 python3 ${lab().directory}/random-access.py ${seed}
        md5sum <file; rm file`);
        const [remoteSum, localSum] = output.split('\n');
        expect(localSum).toBe(`${remoteSum}  -`);
      },
    );
  });
});

/**
 * A Python program that accesses a file randomly, and compares it with an in-memory copy after each
 * step.
 */
const randomAccess = `import hashlib, mmap, os, random, sys
random.seed(int(sys.argv[1]))
file = os.open('file', os.O_RDWR | os.O_CREAT)
copy = bytearray()
for step in range(2000):
    start, length = random.randrange(200000), random.randrange(1, 20000)
    data = random.randbytes(length)
    kind = random.choice(['read', 'write', 'truncate', 'map', 'open'])
    if kind == 'write':
        os.pwrite(file, data, start)
        copy.extend(bytes(max(0, start - len(copy))))
        copy[start:start + length] = data
    elif kind == 'truncate':
        os.ftruncate(file, start)
        copy.extend(bytes(max(0, start - len(copy))))
        del copy[start:]
    elif kind == 'map' and start + length <= len(copy):
        with mmap.mmap(file, len(copy)) as mapped:
            mapped[start:start + length] = data
        copy[start:start + length] = data
    elif kind == 'open':
        os.close(file)
        file = os.open('file', os.O_RDWR)
    assert os.pread(file, length, start) == copy[start:start + length], (step, kind, start, length)
    assert os.fstat(file).st_size == len(copy), (step, kind)
os.close(file)
print(hashlib.md5(copy).hexdigest())
`;

const countInDatabase = `import sqlite3, sys
database = sqlite3.connect('database', timeout=100, isolation_level=None)
database.execute('create table if not exists counter as select 0 as number')
for _ in range(int(sys.argv[1])):
    database.execute('begin immediate')
    number, = database.execute('select number from counter').fetchone()
    database.execute('update counter set number = ?', (number + 1,))
    database.execute('commit')
print(database.execute('select number from counter').fetchone()[0],
      database.execute('pragma integrity_check').fetchone()[0])
`;
