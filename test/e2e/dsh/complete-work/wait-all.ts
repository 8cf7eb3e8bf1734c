/** Checks which finished jobs `dshctl wait --all` counts. */
import { beforeEach, expect, test } from 'vitest';
import type { BareHosts } from '../../../fixtures/bare-hosts.ts';

/** `fail STATUS [OPTION]` submits a job, and returns once it has failed, without calling `dshctl wait`. */
const prelude = `cd project; fail() {
    job=$(dsh -q \${2:---detach} --sh "exit $1"); wait_for eval 'dshctl jobs $job | grep -q failed'
  }; export -f fail wait_for`;

/** Defines the tests. */
export default function defineTests({ check, run }: BareHosts): void {
  beforeEach(async () => {
    await check('dshctl up h2; mkdir project; cd project; git init -q; : >file');
  });

  test('a failure counts once for the shell that has submitted the job', async () => {
    const { stdout, stderr } = await run(`${prelude}; fail 3; dsh -q --detach sleep 1 >/dev/null
      dshctl wait --all; echo $?
      dsh -q --detach true >/dev/null; dshctl wait --all; echo $?
      dshctl wait $job; echo $?
      dshctl rerun $job >/dev/null; wait_for eval 'dshctl jobs $job | grep -q failed'
      dshctl wait --all; echo $?
      fail 4; dshctl wait $job; dshctl wait --all; echo $?`);
    expect(stdout).toBe('3\n0\n3\n3\n0\n');
    expect(stderr.match(/^dshctl: 1 failed with status 3$/gm)).toHaveLength(3);
  });

  test('subshells, wrappers and helper scripts act for their shell, unless they have jobs of their own', async () => {
    const { stdout } = await run(`${prelude}
      fail 2; sh -c 'dshctl wait --all; echo $?'
      printf 'all:\\n\\tfail 7\\n\\tdshctl wait --all\\n' >Makefile; make SHELL=bash >&2; echo $?
      fail 3; bash -c 'dsh -q --detach true >/dev/null; dshctl wait --all'; echo $?
      echo $(timeout 60 dshctl wait --all; echo $?)
      bash -c 'fail 4; :'; dshctl wait --all; echo $?
      bash -c 'fail 5; dshctl wait --all'; echo $?; dshctl wait --all; echo $?
      fail 6; dsh -q --detach sleep 1000 >id; dshctl wait --all --timeout 0; echo $?
      dshctl kill $(<id) >/dev/null; dshctl wait --all; echo $?`);
    expect(stdout.trim().split('\n')).toEqual(['2', '2', '0', '3', '4', '5', '0', '124', '6']);
  });

  test('a handed-over job counts too', async () => {
    const { stdout } = await run(`${prelude}; fail 3 --detach=h2; dshctl jobs >/dev/null
      dshctl wait --all; echo $?; dshctl wait --all; echo $?`);
    expect(stdout).toBe('3\n0\n');
  });
}
