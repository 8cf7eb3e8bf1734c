/** Checks what happens to commands while their node is disconnected. */
import { expect, test } from 'vitest';
import { signalProcess } from '../../../../tools/lab/process-table.ts';
import { eventually } from '../../../fixtures/eventually.ts';
import type { HostProcess } from '../../../fixtures/host-processes.ts';
import type { OutageLab } from '../../../fixtures/outage-lab.ts';
import { notices } from '../fixtures/workload.ts';

/**
 * `waiter NAME` creates the node's /dev/shm/NAME.ready and waits. SIGUSR1 makes it run the shell code
 * in its second argument, if any, and then exit with 0. It needs no forwarded file meanwhile, and
 * logs SIGTERM to /dev/shm/NAME.
 */
const waiter = `exec 3>/dev/shm/$1 4<> <(:)
  trap 'echo TERM >&3' TERM; trap 'eval "$2"; exit 0' USR1
  read -t 0.01 <&4; : >/dev/shm/$1.ready
  while :; do read -t 0.2 <&4; done`;

/** Defines the tests. */
export default function defineTests(lab: OutageLab): void {
  const find = (host: string, pattern: RegExp): HostProcess[] =>
    lab.listProcesses(host).filter(({ commandLine }) => pattern.test(commandLine));
  const findWaiters = (name = ''): HostProcess[] => find('h2', new RegExp(`^bash waiter ${name}`));
  const installWaiter = (): Promise<string> => lab.check('cat >waiter', { input: waiter });
  const waitForWaiters = (names: string): Promise<string> =>
    lab.check(`for name in ${names}; do wait_for rm /dev/shm/$name.ready; done`, { host: 'h2' });

  /** Cuts h2 off. Killing ssh saves the seconds that dsh would need to notice. */
  async function disconnect(): Promise<void> {
    await lab.host('h2').cut();
    lab.killSsh('h1');
  }

  test('a command that exits meanwhile reports its output and status afterwards', async () => {
    await installWaiter();
    const action = `'echo out; echo error >&2; exit 7'`;
    const foreground = lab.run(`dsh -H h2 bash waiter foreground ${action} 2>notices`);
    const job = await lab.check(`dsh --detach -H h2 bash waiter detached ${action}`);
    await waitForWaiters('foreground detached');
    await disconnect();
    await lab.waitForFile('notices', notices.lost);

    for (const each of findWaiters()) signalProcess(each, 'SIGUSR1');
    await eventually(() => expect(findWaiters()).toEqual([]));
    await lab.host('h2').mend();

    expect(await foreground).toMatchObject({ status: 7, stdout: 'out\n' });
    expect(lab.readFile('notices')).toBe(`${notices.lost}${notices.restored}error\n`);
    const log = await lab.run(`dshctl logs -f ${job}`);
    expect(log).toMatchObject({ status: 7, stdout: expect.stringContaining('out\n') });
  });

  test('Ctrl-C ends one command, a new one goes elsewhere, and another survives', async () => {
    await installWaiter();
    const interrupted = lab.run('dsh -H h2 bash waiter interrupted 2>notices; echo $?');
    const survivor = lab.run('dsh -H h2 bash waiter survivor "echo done"');
    await waitForWaiters('interrupted survivor');
    await lab.drain('h3');
    await disconnect();
    await lab.waitForFile('notices', notices.lost);

    signalProcess(find('h1', /^dsh .* interrupted/)[0]!, 'SIGINT');
    expect(await interrupted).toMatchObject({ stdout: '130\n' });
    expect(await lab.check('dsh -x h1 hostname')).toBe('h3');
    await lab.host('h2').mend();

    await eventually(() => expect(findWaiters('interrupted')).toEqual([]));
    signalProcess(findWaiters('survivor')[0]!, 'SIGUSR1');
    const stderr = notices.lost + notices.restored;
    expect(await survivor).toMatchObject({ status: 0, stdout: 'done\n', stderr });
  });

  test('an expired lease ends the command with SIGTERM, then SIGKILL, then status 123', async () => {
    await installWaiter();
    const foreground = lab.run('dsh --lease 5 -H h2 bash waiter foreground');
    const job = await lab.check('dsh --lease 5 --detach -H h2 bash waiter detached');
    await waitForWaiters('foreground detached');
    await lab.host('h2').cut();

    expect(await foreground).toMatchObject({ status: 123, stderr: expect.stringMatching(/lease/) });
    expect(await lab.run(`dshctl wait ${job}`)).toMatchObject({ status: 123 });
    await eventually(() => expect(findWaiters()).toEqual([]));
    const signals = await lab.check('cd /dev/shm; cat foreground detached', { host: 'h2' });
    expect(signals).toBe('TERM\nTERM');
    await lab.waitUntilClean('h2');
  });

  test('--timeout ends the wait for the node, unless the job is detached', async () => {
    await installWaiter();
    const generous = lab.run('dsh --timeout 1h -H h2 bash waiter generous');
    // This warms the node up, so that the short limits need not cover a cold start.
    await waitForWaiters('generous');
    const limited = lab.run('dsh --timeout 10 -H h2 bash waiter limited');
    const job = await lab.check('dsh --timeout 10 --detach -H h2 bash waiter detached');
    await waitForWaiters('limited detached');
    await disconnect();

    const stderr = expect.stringContaining('h2 is not responding; --timeout has expired');
    expect(await limited).toMatchObject({ status: 124, stderr });
    expect(await lab.check('dshctl jobs')).toMatch(/disconnected.* waiter detached/);
    signalProcess(findWaiters('generous')[0]!, 'SIGUSR1');
    await lab.host('h2').mend();
    expect(await generous).toMatchObject({ status: 0 });
    expect(await lab.run(`dshctl wait ${job}`)).toMatchObject({ status: 124 });
  });

  test('a checkpoint that an outage interrupts is whole', async () => {
    await lab.check('echo old >checkpoint; seq 400000 >expected; dsh -H h2 seq 0');
    await lab.host('h2').limitBandwidth(2000);
    const result = lab.run('dsh -H h2 sh -c "seq 400000 >checkpoint" 2>notices');
    await lab.waitForFile('checkpoint', '\n10000\n');
    await disconnect();
    await lab.waitForFile('notices', notices.lost);
    expect(lab.readFile('checkpoint')!.length).toBeLessThan(lab.readFile('expected')!.length);

    await lab.host('h2').limitBandwidth();
    await lab.host('h2').mend();
    expect(await result).toMatchObject({ status: 0 });
    await lab.check('cmp checkpoint expected');
  });

  test('a process that was left behind with setsid keeps its files', async () => {
    const script = 'echo first; until [ -e input ]; do sleep 0.2; done; cat input';
    await lab.check(`dsh -H h2 sh -c "setsid sh -c '${script}' >output 2>&1 &
      until [ -s output ]; do sleep 0.1; done"`);
    await disconnect();
    await lab.check('echo second >new; mv new input');
    await lab.host('h2').mend();
    expect(await lab.waitForFile('output', 'second')).toBe('first\nsecond\n');
  });

  test('a command that floods its output is held back', async () => {
    await installWaiter();
    const flood = `'for i in {1..200}; do printf %01048576d 0; echo $i >&3; done'`;
    const result = lab.run(`dsh -H h2 bash waiter flood ${flood} 2>notices | wc -c`);
    await waitForWaiters('flood');
    const bytesBefore = lab.measureMemory('h2');
    await lab.host('h2').cut();
    signalProcess(findWaiters()[0]!, 'SIGUSR1');
    await lab.waitForFile('notices', notices.lost);

    expect(Number(await lab.check('wc -l </dev/shm/flood', { host: 'h2' }))).toBeLessThan(32);
    expect(lab.measureMemory('h2') - bytesBefore).toBeLessThan(32 * 2 ** 20);
    lab.killSsh('h1');
    await lab.host('h2').mend();
    expect(await result).toMatchObject({ stdout: `${200 * 2 ** 20}\n` });
  });
}
