/** Checks that a command without `--gpus` sees no GPU that is someone else's. */
import { expect, test } from 'vitest';
import type { GpuLab } from '../fixtures/gpu-lab.ts';

const SHOW = `sh -c 'echo \${CUDA_VISIBLE_DEVICES-all}'`;
const NOTICE = /^dsh: h[12]: the command sees no GPU, .* --gpus 1\n$/;

/** Defines the tests. */
export default function defineTests(lab: GpuLab): void {
  /** Returns what the command sees on h2 in each way to run it. */
  async function showEverywhere(variables = ''): Promise<string[]> {
    const output = await lab.check(`${variables}
      for way in '' --sync --no-mount '--cpus 0.1'; do dsh -q -H h2 $way ${SHOW}; done
      for way in '--detach -H h2' --detach=h2; do dshctl logs -f $(dsh -q $way ${SHOW}); done`);
    return output.split('\n');
  }

  test("a colleague's GPU is hidden in the foreground, detached and handed over", async () => {
    await lab.setGpus('h2', { user: 'ben' }, {});
    expect(await showEverywhere()).toEqual(['1', '1', '1', '1', '1', '1']);
    expect(await lab.check(`dsh -q -H h2 --gpus 1 ${SHOW}`)).toBe('1');
  });

  test("the user's own value wins", async () => {
    await lab.setGpus('h2', { user: 'ben' }, {});
    expect(new Set(await showEverywhere('export CUDA_VISIBLE_DEVICES=0'))).toEqual(new Set('0'));
  });

  test("nothing changes if the GPUs are free, or the user's own program uses them", async () => {
    await lab.setGpus('h1', { user: 'anna' });
    await lab.setGpus('h2', {}, { user: 'anna' });
    const show = 'env | grep -E "CUDA_|_DEVICES" || echo none';
    expect(await lab.check(`for host in h1 h2; do dsh -H $host --sh '${show}'; done`)).toBe(
      'none\nnone',
    );
  });

  test('a GPU is hidden from the moment of its reservation until its job has exited', async () => {
    const output = await lab.check(`for host in $(printf 'h1 h2 %.0s' {1..10}); do
        dsh -q -H $host --gpus 1 --sh 'echo; read -r _ || :' < <(until [ -e done ]; do sleep 0.05; done) > >(read -r _; touch started) &
        until rm started 2>/dev/null; do sleep 0.01; done; dsh -q -H $host ${SHOW}
        touch done; wait $!; dsh -q -H $host ${SHOW}; rm done
      done`);
    expect(`${output.replaceAll('\n', ' ')} `).toBe('-1 all 1 all '.repeat(10));
  });

  test('a GPU that is taken during a slow start is hidden too', async () => {
    await lab.check(`printf '#!/bin/sh\\ntouch ~/connecting; until [ -e ~/proceed ]; do sleep 0.1; done; exec ssh "$@"' >~/slow-ssh
      chmod +x ~/slow-ssh`);
    const command = lab.check(`dsh -q -e ~/slow-ssh -H h2 ${SHOW}`);
    await lab.check('until [ -e ~/connecting ]; do sleep 0.1; done; sleep 1');
    await lab.setGpus('h2', {}, { user: 'unknown' });
    await lab.check('touch ~/proceed');
    expect(await command).toBe('0');
  });

  test("a nested command does not take dsh's selection for the user's", async () => {
    await lab.setGpus('h2', { user: 'ben' }, {});
    const inner = `for host in h1 h2; do dsh -q -H $host printenv CUDA_VISIBLE_DEVICES; done`;
    expect(await lab.check(`dsh -q -H h1 --gpus 1 --sh '${inner}'`)).toBe('0\n1');
    await lab.setGpus('h1', { user: 'ben' });
    expect(await lab.check(`dsh -q -H h1 --sh '${inner}'`)).toBe('-1\n1');
    expect(
      await lab.check(`dshctl trust anna@h2 >&2; dsh -q -H h1 dsh -q -H anna@h2 ${SHOW}`),
    ).toBe('all');
  });

  test('a long command that sees no GPU gets a notice, but a short one does not', async () => {
    await Promise.all([
      lab.setGpus('h1', { user: 'ben' }),
      lab.setGpus('h2', { user: 'ben' }, { user: 'unknown' }),
    ]);
    // In a process group of its own, as from an interactive shell, dsh replaces itself with a local command.
    const clients = ['dsh -H h2', 'dsh -H h1', 'setsid -w dsh -H h1'];
    await Promise.all(
      clients.map(async (dsh, index) => {
        const short = await lab.run(`${dsh} ${SHOW}`);
        expect(short, dsh).toMatchObject({ status: 0, stdout: '-1\n', stderr: '' });
        const log = `~/notice${index}`;
        const long = `${dsh} --sh 'until [ -s ${log} ]; do sleep 0.1; done' 2>${log}; cat ${log}`;
        expect((await lab.run(long)).stdout, dsh).toMatch(NOTICE);
      }),
    );
    await lab.check(`dsh --detach=h2 --name forgotten sleep 600
      until dshctl logs forgotten | grep -q -- --gpus; do sleep 0.2; done`);
  });

  test('a local command that sees no GPU still leaves its background processes running', async () => {
    await lab.setGpus('h1', { user: 'ben' });
    const start = `--sh '(until [ -e ~/stop ]; do sleep 0.1; done; echo stopped) &'`;
    const script = `dsh -H h1 ${start}; setsid -w dsh -H h1 ${start}; echo returned; touch ~/stop`;
    expect(await lab.run(script)).toMatchObject({
      stdout: 'returned\nstopped\nstopped\n',
      stderr: '',
    });
  });

  test('a recipe sees no such GPU either, but gets no notice', async () => {
    await lab.setGpus('h2', { user: 'ben' }, { user: 'ben' });
    const { stdout, stderr } = await lab.run(`mkdir ~/build; cd ~/build
      printf 'all:\\n\\t@$(RUN) gcc -c a.c -wrapper sh,show\\n' >Makefile; touch a.c
      echo '[ \${1##*/} != cc1 ] || { sleep 4; echo $(hostname) \${CUDA_VISIBLE_DEVICES-all}; }' >show
      make RUN='dsh -H h2' & dsh-make --dsh-exclude=h1; wait`);
    expect(stdout).toBe('h2 -1\nh2 -1\n');
    expect(stderr).not.toContain('--gpus');
  });
}
