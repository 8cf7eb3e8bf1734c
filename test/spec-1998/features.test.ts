/**
 * Verifies the web page of dsh 0.1.3 (1998) from top to bottom. Each test's title quotes a sentence
 * of that page, and the test shows that it is still true. `dsh-classic` is the dsh that the page
 * describes; the current dsh fulfills its "Usage" section.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { Lab } from '../../tools/lab/cluster.ts';
import { type CommandResult, runCommand } from '../../tools/lab/run-command.ts';
import { writeProgram } from '../../tools/lab/demo/program.ts';
import { parseNodeNames } from '../../tools/lab/dshd.ts';
import { startLabWithoutSsh } from '../../tools/lab/loopback.ts';
import { reserveLoopbackNetwork, readPort } from '../../tools/lab/network.ts';
import { writeProcfs } from '../../tools/lab/procfs.ts';
import { projectDirectory } from '../../tools/lab/project-paths.ts';
import { waitUntil } from '../../tools/lab/wait.ts';
import { requireSsh, startLab, transport } from '../fixtures/ssh-lab.ts';
import { createTemporaryDirectory } from '../fixtures/temporary-directory.ts';
import { shellQuote } from '../../tools/lab/configuration.ts';

const root = createTemporaryDirectory();
const work = `${root}/work`;

/** The hosts of the page's example, without their domain. */
const hosts = ['newton', 'galileo', 'kepler'];
let lab: Lab;

function setLoad(host: string, runnable: number): void {
  writeProcfs(`${root}/${host}`, { cpus: 4, runnable });
}

function sh(text: string): Promise<CommandResult> {
  return lab.runFrom('newton', ['sh', '-c', text], { directory: work });
}

describe(`dsh 0.1.3 ${transport}`, () => {
  beforeAll(async () => {
    mkdirSync(work);
    for (const host of hosts) setLoad(host, 0);
    const policy = `export default ({ name }) => (name === 'galileo' ? 1 : 2);\n`;
    writeFileSync(`${root}/policy.mjs`, policy);
    lab = await startLab({
      hosts,
      weights: [1, 2, 2],
      attributes: (host) => (host === 'kepler' ? '' : '1.0'),
      procfs: (host) => `${root}/${host}`,
      dshdOptions: (host) => (host === 'galileo' ? ['--policy', `${root}/policy.mjs`] : []),
    });
  });
  afterAll(() => lab.close());

  test('a list of machines with their respective load', async () => {
    setLoad('galileo', 7);
    await waitUntil('newton to know the load of galileo', async () =>
      /^galileo ok [78](\.\d+)? /m.test(await lab.host('newton').statusTable()),
    );
    setLoad('galileo', 0);
  });

  test('one nodename (+ relative load factor, + relative memory factor) per line', async () => {
    const lines = (await lab.host('newton').statusTable()).trim().split('\n');
    const columns = lines.map((line) => line.split(' '));
    const weights = Object.fromEntries(columns.map((each) => [each[0], `${each[7]} ${each[8]}`]));
    expect(weights).toEqual({ newton: '1 1', galileo: '2 1', kepler: '2 1' });
  });

  test('the best machine ... gets an additional, virtual load for a small time', async () => {
    await waitForIdle();
    const names: string[] = [];
    for (const _ of '1234') names.push((await lab.host('newton').bestNode()).split(' ')[0]!);
    // "galileo and kepler in this example are half as fast"
    expect(names.toSorted()).toEqual(['galileo', 'kepler', 'newton', 'newton']);
  });

  test('connects to either port of the daemon and uses the returned list for internal evaluation', async () => {
    expect((await sh('dsh-classic')).stdout).toMatch(/^(newton|galileo|kepler)\n$/);
    expect((await sh(`dsh-classic -r 'cut -d" " -f1 | sort | head -n 1'`)).stdout).toBe(
      'galileo\n',
    );
  });

  test('It uses rsh or ssh to connect to the remote machine', async ({ skip }) => {
    requireSsh(skip);
    const { stdout } = await sh(`dsh-classic -r 'echo kepler' sh -c 'echo $SSH_CONNECTION'`);
    expect(stdout.split(' ')[2]).toBe(lab.host('kepler').address);
  });

  test('the dsh creates a file and the remote process is only started when this file exists', async () => {
    expect((await sh('dsh-classic ls -A')).stdout).toMatch(/^\.dsh-\S+\n$/);
    expect((await sh('ls -A')).stdout).toBe('');
  });

  test('the directory where it is executed should be the same as on the local machine', async () => {
    expect((await sh('dsh-classic pwd')).stdout).toBe(`${work}\n`);
  });

  test('I/O redirection ... should work as before', async () => {
    const { stdout } = await sh('echo in >a; dsh-classic tr i o <a >b; cat b; rm a b');
    expect(stdout).toBe('on\n');
  });

  test('The evaluation function in the daemon ... can easily be set to something else', async () => {
    for (const _ of '123') expect(await lab.host('galileo').bestNode()).toMatch(/^galileo /);
  });

  test('the command on the least-loaded machine', async () => {
    const chosen: string[] = [];
    const expected: string[] = [];
    for (const idle of hosts) {
      await loadAllBut(idle);
      for (const dsh of ['dsh-classic -v', 'dsh-classic -v', 'dsh -vv', 'dsh -vv', 'dsh -vv']) {
        const { stderr } = await sh(`${dsh} true`);
        // If the idle node's daemon gets no CPU time to respond, dsh is right to avoid that node,
        // and says so. Such a run does not count.
        if (new RegExp(`^dsh: ${idle} .*(probe timed out|did not respond)`, 'm').test(stderr)) {
          continue;
        }
        chosen.push(
          `${dsh}: ${/^dsh\S*: (?:job f\d+ placed on )?(\w+)(?:$|:)/m.exec(stderr)?.[1]}`,
        );
        expected.push(`${dsh}: ${idle}`);
      }
    }
    for (const host of hosts) setLoad(host, 0);
    expect(chosen).toEqual(expected);
    // While the local node is the idle one, the three `dsh` calls need no remote response, so they
    // always count, as do the six `dsh-classic` calls.
    expect(chosen.length).toBeGreaterThanOrEqual(9);
  });

  test('possible improvements: catch SIGINT and send to remote process', async () => {
    const script = 'echo $$ >pid; exec sleep 1000';
    const text = `trap : INT; (until [ -s pid ]; do sleep 0.1; done; kill -INT 0) &
      dsh-classic sh -c '${script}'; echo $?; while kill -0 $(cat pid); do sleep 0.1; done; rm pid`;
    expect((await sh(`setsid sh -c ${shellQuote(text)}`)).stdout).toBe('130\n');
  });

  describe('clustred compiling', { tags: ['gcc', 'libc6-dev', 'make'] }, () => {
    test('I simply redefined MAKE and CC', async () => {
      writeProgram(`${work}/program`);
      const made = await sh('make -s -C program -j4 CC="dsh-classic gcc" && program/program');
      expect(made).toMatchObject({ status: 0, stderr: '' });
      expect(made.stdout).toContain('eight small files were compiled and linked together');
    });
  });

  test("If it doesn't receive any, the machine does not exist for the daemon", async () => {
    await lab.host('kepler').kill('dshd');
    await waitUntil('newton to drop kepler', async () => !(await knownTo('newton', 'kepler')));
    await lab.host('kepler').startDaemon();
    await waitUntil('newton to know kepler again', () => knownTo('newton', 'kepler'));
  });

  test('accepts state reports from this cluster only', async () => {
    const file = `${lab.directory}/cluster`;
    writeFileSync(file, readFileSync(file, 'utf8').replace(/^kepler.*\n/m, ''));
    await lab.host('newton').kill('dshd', 'SIGHUP');
    await waitUntil('newton to exclude kepler', async () => !(await knownTo('newton', 'kepler')));
    expect(await knownTo('galileo', 'kepler')).toBe(true);
  });
});

async function knownTo(host: string, other: string): Promise<boolean> {
  return parseNodeNames(await lab.host(host).statusTable()).includes(other);
}

/** Puts load on every node except `idle`, and waits until newton's daemon has seen it. */
async function loadAllBut(idle: string): Promise<void> {
  for (const host of hosts) setLoad(host, host === idle ? 0 : 100);
  await waitUntil(`only ${idle} to be idle`, async () => {
    const lines = (await lab.host('newton').statusTable()).trim().split('\n');
    const rows = lines.map((line) => line.split(' '));
    return hosts.every((host) => {
      const load = Number(rows.find(([name]) => name === host)?.[2]);
      return host === idle ? load < 10 : load > 70;
    });
  });
}

/**
 * Waits until the virtual load from earlier tests has expired. Virtual load is the load that a
 * daemon briefly adds to a node that it has chosen.
 */
async function waitForIdle(): Promise<void> {
  await waitUntil('all nodes to be idle', async () => {
    const lines = (await lab.host('newton').statusTable()).trim().split('\n');
    return lines.every((line) => line.split(' ')[2] === '0');
  });
}

describe('The second number is a memory weight: a higher value means faster RAM', () => {
  // galileo has less free memory than newton, so only its weight can make it the best node.
  test.each([
    { weight: '1.0', best: 'newton' },
    { weight: '4.0', best: 'galileo' },
  ])('with $weight for galileo, $best is chosen', async ({ weight, best }) => {
    const memory = createTemporaryDirectory();
    writeProcfs(`${memory}/newton`, { freeBytes: 4 * 2 ** 30 });
    writeProcfs(`${memory}/galileo`, { freeBytes: 3.5 * 2 ** 30 });
    const pair = await startLabWithoutSsh({
      hosts: ['newton', 'galileo'],
      attributes: (host) => `1.0 ${host === 'galileo' ? weight : '1.0'}`,
      procfs: (host) => `${memory}/${host}`,
    });
    onTestFinished(() => pair.close());
    expect((await pair.host('newton').bestNode()).split(' ')[0]).toBe(best);
  });
});

describe('Usage: dshd [-f clusterdesc] [-b] [-p] [-t txport] [-r rxport]', () => {
  test('still starts a daemon', async () => {
    const network = await reserveLoopbackNetwork(1);
    const address = network.address(1);
    writeFileSync(`${root}/etcfile`, `solo 1.0 1.0 address=${address}\n`);
    const options = `--listen ${address} --name solo --http-port 0 --socket ${root}/dshd.sock`;
    const args = `-f ${root}/etcfile -b -p -t 1234 -r 5678 ${options}`;
    const { status, stdout } = await runCommand([
      `${projectDirectory}/bin/dshd`,
      ...args.split(' '),
    ]);
    await network.release();
    expect(status).toBe(0);
    expect(await readPort(address, 1234)).toMatch(/^solo ok /);
    expect(await readPort(address, 5678)).toMatch(/^solo ok /);
    process.kill(Number(stdout));
  });
});
