/** Tests `dshctl fetch` with results that are being written. */
import { describe, expect, test } from 'vitest';
import { PROJECT } from '../../fixtures/handover-scripts.ts';
import { useLaptop } from '../../fixtures/laptop.ts';
import { parseLabels } from '../../fixtures/labels.ts';

describe('dshctl fetch', {
  tags: ['namespaces', 'iproute2', 'openssh-server', 'debian-root'],
}, () => {
  const { run, check } = useLaptop(['h1', 'h2']);

  test.for([
    ['keeps writing', 'echo x >&3; echo 2 >>log'],
    ['pauses', 'echo 2 >>log'],
    ['opens it for each write', 'exec 3>&-; echo x >>model; echo 2 >>log'],
  ] as const)('keeps an intact checkpoint while the job %s', async ([, step]) => {
    const { stdout, stderr } = await run(`set -e; ${PROJECT}
      start 'echo intact >model; echo 1 >log; echo saved; until [ -e /tmp/again ]; do sleep 0.1; done
        exec 3>model; echo saving; until [ -e /tmp/end ]; do ${step}; sleep 0.002; done; echo new >model; rm /tmp/again /tmp/end'
      await_line saved; dshctl fetch $job >&2; ssh h2 touch /tmp/again; await_line saving; dshctl fetch $job >&2
      label during cat $R/model; label log uniq $R/log
      ssh h2 touch /tmp/end; dshctl wait $job; dshctl fetch $job >&2; label after cat $R/model`);
    expect(parseLabels(stdout), stderr).toEqual({ during: 'intact', log: '1\n2', after: 'new' });
    expect(stderr).toContain('kept the local copy of model, which is being written on h2');
  });

  test('does not miss a write to a memory map', async () => {
    const program = `import mmap, os, time
file = open('a', 'w+b'); file.truncate(3); memory = mmap.mmap(file.fileno(), 3); memory[:] = b'old'; print(flush=True)
while not os.path.exists('/tmp/mapped'): time.sleep(0.1)
memory[:] = b'new'`;
    const script = `echo "${program}" >map.py; start 'python3 map.py'; await_line ^; dshctl fetch $job >&2; label during cat $R/a
      ssh h2 touch /tmp/mapped; dshctl wait $job; dshctl clean $job || dshctl fetch $job >&2; label after cat $R/a`;
    expect(parseLabels(await check(PROJECT + script))).toEqual({ during: 'old', after: 'new' });
  });

  test('puts no new journal beside a database that it keeps', async () => {
    const program = `import os, sqlite3, time
for count in 10, 1490:
    db = sqlite3.connect('db', isolation_level=None); db.execute('pragma journal_mode=wal'); db.execute('create table if not exists t(x)')
    for row in range(count): db.execute('insert into t values(?)', (bytes(500),))
    if count == 10: db.close()
    print(count, flush=True)
    while not os.path.exists(f'/tmp/rows{count}'): time.sleep(0.1)
db.close()`;
    const script = `echo "${program}" >rows.py; start 'python3 rows.py'
      count() { dshctl fetch $job >&2; rm -rf copy; cp -r $R copy; sqlite3 copy/db 'select count(*) from t'; }
      await_line 10; label closedRows count; ssh h2 touch /tmp/rows10
      await_line 1490; label openRows count; ssh h2 touch /tmp/rows1490; dshctl wait $job; label finalRows count`;
    expect(parseLabels(await check(PROJECT + script))).toEqual({
      closedRows: '10',
      openRows: '10',
      finalRows: '1500',
    });
  });

  test('keeps the previous checkpoint of a job that has died while saving', async () => {
    const { stdout, stderr } = await run(`${PROJECT}
      start 'echo intact >model; echo saved; until [ -e /tmp/die ]; do sleep 0.1; done; printf in >model; kill -KILL $$'
      await_line saved; dshctl fetch $job >&2; ssh h2 touch /tmp/die; dshctl wait $job; dshctl fetch $job >&2
      dshctl clean $job >&2; label previous cat ~/.local/state/dsh/handovers/$job/removed/model; label result cat $R/model`);
    expect(parseLabels(stdout), stderr).toEqual({ previous: 'intact', result: 'in' });
    expect(stderr).toMatch(/has made model smaller; the previous copy is \/.*\/model$/m);
  });

  test('fails if a file is still being written after the job', async () => {
    const { stdout, stderr } =
      await run(`${PROJECT} finish 'echo intact >model'; dshctl fetch $job >&2
      coproc { on_node 'exec 3>model; echo; read x'; }; read <&$COPROC
      dshctl fetch $job >&2; label status echo $?; label model cat $R/model; echo >&\${COPROC[1]}`);
    expect(parseLabels(stdout), stderr).toEqual({ status: '1', model: 'intact' });
  });
});
