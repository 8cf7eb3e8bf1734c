/** Checks which processes a signal reaches, and what happens to those that outlive their command. */
import { expect, test } from 'vitest';
import type { ServiceLab } from '../fixtures/service-lab.ts';

/** `family` and its child record the signals that they get, until the file `stop` exists. */
const createFamily = `cat >family <<'END'
#!/usr/bin/perl
my $role = 'parent';
sub put { open my $file, '>>', $role; print $file @_ }
$SIG{$_} = sub { put("$_[0] ") } for qw(HUP INT TERM USR1);
$role = 'child', put() unless fork;
$| = 1; print "$role\\n";
select undef, undef, undef, 0.05 until -e 'stop';
wait;
END
chmod +x family`;

/** Defines the tests. */
export default function defineTests(lab: ServiceLab): void {
  test.for([
    '',
    'dsh -H h1',
    'dsh -H h1 --timeout 1h',
    'dsh -H h2',
    'dsh -H h1 --timeout 1h dsh -H h2',
  ])("only a signal for the process group reaches the children of '%s COMMAND'", async (prefix) => {
    const { stdout } = await lab.run(`${createFamily}; set -m
        for sign in '' -; do
          env --default-signal ${prefix} ./family </dev/null >log & wait_for grep -q child log
          for signal in HUP INT TERM USR1; do
            kill -$signal -- $sign$!; wait_for grep -qs $signal parent
            [ -z "$sign" ] || wait_for grep -q $signal child
          done
          touch stop; wait; echo $(cat parent) / $(cat child); rm stop log parent child
        done`);
    expect(stdout).toBe('HUP INT TERM USR1 /\nHUP INT TERM USR1 / HUP INT TERM USR1\n');
  });

  test.for(['detach -H h1', 'detach -H h2', 'submit -w h2'])(
    'dshctl kill -s reaches only the command of %s, and refuses STOP',
    async (submit) => {
      const { stdout, stderr } = await lab.run(`${createFamily}; job=$(${submit} ./family)
        wait_for test -e child; wait_for eval 'dshctl jobs | grep -q running'
        dshctl kill -s STOP $job; echo $?; dshctl kill -s USR1 $job; wait_for test -s parent
        dshctl kill -s INT $job; wait_for grep -q INT parent
        touch stop; dshctl wait $job; echo $(cat parent) / $(cat child)`);
      expect(stdout).toBe('2\nUSR1 INT /\n');
      expect(stderr).toContain('dsh cannot forward this signal');
    },
  );

  test('sbatch keeps the status of a script whose output was still held', async () => {
    const script = `DSH_GRACE=0.3; export DSH_GRACE; dshctl wait $(submit -w h2 --wrap 'sleep 1000 &'); echo $?`;
    expect((await lab.run(script)).stdout).toBe('0\n');
  });

  test('a job that can never start fails at once', async () => {
    const script = `export DSH_TEST_RETRY_DELAY=600; mkdir $'a\\nb'; cd a?b
      id=$(submit -w h2 --wrap true); timeout 100 dshctl wait $id; echo $?`;
    const { stdout, stderr } = await lab.run(script);
    expect(stdout, stderr).toBe('125\n');
    expect(stderr).toContain('contains a newline');
  });

  test("a job's log says when its leftover processes are terminated", async () => {
    const { stdout } = await lab.run(`count() { dshctl logs -f $1 | grep -c 'has left running'; }
      export DSH_GRACE=0.3
      count $(dsh --detach -H h2 --sh 'sleep 1000 &')
      count $(submit -w h2 --wrap 'sleep 1000 &')
      count $(dsh --detach -H h1 --sh 'sleep 1000 & kill -SEGV $$')
      count $(dsh --detach -H h1 --sh 'sleep 1000 &')
      count $(dsh --detach -H h2 --sh 'setsid sh -c "echo; exec sleep 1000" >up & until [ -s up ]; do :; done')`);
    expect(stdout).toBe('1\n1\n1\n1\n0\n');
  });

  test.for(['h1', 'h2'])(
    '%s: --timeout holds while dsh waits for a background process',
    async (node) => {
      const dsh = `dsh -H ${node}`;
      const { stdout } = await lab.run(`${dsh} --timeout 2 --sh 'sleep 1000 &'; echo $?
      ${dsh} --timeout 2 --sh 'sleep 1000 &' &>log; echo $?
      ${dsh} --timeout 1h --sh 'sleep 1 & exit 3'; echo $?`);
      expect(stdout).toBe('124\n124\n3\n');
      expect(lab.listLeftovers(node)).not.toContain('sleep 1000');
    },
  );

  test('srun does not wait for a background process', async () => {
    const { stdout } = await lab.run(`DSH_GRACE=1h srun -w h2 sh -c 'sleep 1000 &'; echo $?`);
    expect(stdout).toBe('0\n');
    expect(lab.listLeftovers('h2')).not.toContain('sleep 1000');
  });
}
