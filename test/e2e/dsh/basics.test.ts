/** Tests everyday use of dsh over real ssh: loops, pipelines, concurrency and error reporting. */
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import type { Lab } from '../../../tools/lab/cluster.ts';
import type { CommandResult } from '../../../tools/lab/run-command.ts';
import { startLoopbackLab } from '../../../tools/lab/loopback.ts';
import { findByArguments } from '../../../tools/lab/process-table.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';

let lab: Lab;
let directory: string;

function sh(text: string, environment: NodeJS.ProcessEnv = {}): Promise<CommandResult> {
  return lab.runFrom('h1', ['sh', '-c', text], { directory, environment });
}

/** Expects a script to exit with `status` and print exactly one error line from dsh. */
async function expectFailure(text: string, status: number, message: RegExp): Promise<void> {
  const result = await sh(text);
  expect(result).toMatchObject({ status, stdout: '' });
  expect(result.stderr).toMatch(/^dsh: [^\n]*\n$/);
  expect(result.stderr).toMatch(message);
}

describe('dsh over ssh', { tags: ['openssh-server', 'openssh-client'] }, () => {
  beforeAll(async () => {
    lab = await startLoopbackLab({ hosts: 3 });
  });
  afterAll(() => lab.close());
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'dsh-user-'));
  });
  afterEach(() => {
    expect(readdirSync(directory).filter((name) => name.startsWith('.dsh'))).toEqual([]);
    rmSync(directory, { recursive: true });
  });

  test('a local foreground command receives a signal to its process group exactly once', async () => {
    const count =
      '$SIG{USR1} = sub { $n++ }; for (1..20) { kill USR1 => 0; select undef, undef, undef, 0.02 } print $n';
    const ready = 'select undef, undef, undef, 0.02 while getpgrp(getppid) == getpgrp';
    const { stdout } = await sh(
      `setsid -w sh -c 'trap : USR1; dsh -H h1 perl -e "$0"; :' '${ready}; ${count}'`,
    );
    expect(stdout).toBe('20');
  });

  test("runs on the requested node with the caller's directory, umask and environment", async () => {
    const report = 'echo $SSH_CONNECTION | cut -d" " -f3; pwd; umask; echo "$GREETING"';
    const result = await sh(`umask 027; GREETING='a "b" c' dsh -H h2 sh -c '${report}'`);
    const { address } = lab.host('h2');
    expect(result.stdout).toBe(`${address}\n${directory}\n0027\na "b" c\n`);
  });

  test('does not consume the input of a while loop with -n', async () => {
    writeFileSync(join(directory, 'list'), 'one\ntwo\nthree\n');
    const loop = 'while read word; do dsh -n -x h1 echo "$word"; done <list';
    expect(await sh(loop)).toMatchObject({ status: 0, stdout: 'one\ntwo\nthree\n', stderr: '' });
  });

  test.each(['h1', 'h2'])(
    '--mem-limit on %s terminates only a command that exceeds the limit',
    async (node) => {
      const allocate = 'dd if=/dev/zero of=/dev/null bs=100M count=1';
      expect((await sh(`dsh --cpus 0 --mem-limit 200M -H ${node} ${allocate}`)).status).toBe(0);
      expect(
        (await sh(`dsh --cpus 0 --mem-limit 50M -H ${node} ${allocate}`)).status,
      ).toBeGreaterThan(0);
    },
  );

  test('passes data through in the middle of a pipeline', async () => {
    for (let index = 0; index < 100; index += 1) {
      writeFileSync(join(directory, `file-${index}`), 'x'.repeat(10_000));
    }
    const direct = await sh('tar c . | tar t | sort');
    expect(direct.stdout.split('\n').length).toBeGreaterThan(100);
    expect(await sh('tar c . | dsh -H h2 tar t | sort')).toEqual(direct);
    const sum = await sh('tar c . | dsh -H h3 cat | dsh -H h2 cksum; tar c . | cksum');
    const [piped, unpiped] = sum.stdout.trim().split('\n');
    expect(piped).toBe(unpiped);
  });

  test('runs 200 concurrent commands, each with its own output and exit status', async () => {
    const each = 'dsh sh -c "echo out \\$1; exit \\$((\\$1 % 3))" sh $1; echo $1 $?';
    const { stdout, stderr } = await sh(`seq 200 | xargs -P200 -n1 sh -c '${each}' sh`);
    expect(stderr).toBe('');
    const lines = stdout.trim().split('\n');
    expect(lines.filter((line) => line.startsWith('out')).length).toBe(200);
    const statuses = lines.filter((line) => !line.startsWith('out')).map((line) => line.split(' '));
    expect(statuses.length).toBe(200);
    for (const [number, status] of statuses) expect(Number(status)).toBe(Number(number) % 3);
    await waitUntil('all job counts to drop to 0', async () => {
      const table = await lab.host('h1').statusTable();
      return table.split('\n').every((line) => line === '' || line.split(' ')[9] === '0');
    });
  });

  test('prints the chosen node with -v and explains the placement with -vv', async () => {
    expect(await sh('dsh -v -H h3 true')).toMatchObject({
      status: 0,
      stderr: 'dsh: h3\ndsh: h3: waited for 0 round trips; sent 0B, received 0B\n',
    });
    const explanation = await sh('dsh -vv -x h1 true');
    expect(explanation.stderr).toMatch(
      /^dsh: job f\d+ placed on h[23]: the best (node to respond so far; |of the nodes that )/m,
    );
    expect(explanation.stderr).toMatch(/nodes usable, .*; skipped: 1 excluded by -x .* \(h1\)$/m);
    expect(explanation.stderr).toMatch(
      /^dsh: node +cost +load +cpus +free +rtt +warm +load source +cost terms +note$/m,
    );
    for (const host of ['h2', 'h3']) {
      expect(explanation.stderr).toMatch(
        new RegExp(String.raw`^dsh: ${host} +[\d.]+ .* time [\d.]+, idle .*, memory`, 'm'),
      );
    }
    expect(explanation.stderr).toMatch(/^dsh: h[23]$/m);
  });

  test('fails in a deleted working directory instead of running in another one', async () => {
    mkdirSync(join(directory, 'gone'));
    const text = `cd gone; rmdir ../gone; dsh -H h2 touch ${directory}/ran`;
    await expectFailure(text, 125, /directory/);
    expect(existsSync(join(directory, 'ran'))).toBe(false);
  });

  test.each([
    ['dsh -H nowhere true', 125, /nowhere/],
    ['dsh -H "$UNSET" true', 125, /--host '': expected node names/],
    ['dsh -H h2 no-such-program', 127, /h2: no-such-program: command not found/],
    ['dsh -H h1 status', 127, /status: command not found; did you mean dshctl status\?/],
    ['dsh -H h2 jobs', 127, /jobs: command not found; did you mean dshctl jobs\?/],
    ['dsh -H h1 --timeout 60 h2 hostname', 127, /did you mean dsh -H h2 hostname\?/],
    ['dsh h2 hostname', 127, /h2: command not found; did you mean dsh -H h2 hostname\?/],
    ['dsh h9 hostname', 127, /h9: command not found\n$/],
    ['dsh --detach h2 hostname', 125, /did you mean --detach=h2\?/],
    ['dsh -H h2 /etc/passwd', 126, /\/etc\/passwd/],
    ['dsh --cpus many true', 125, /--cpus.*many/],
    ['dsh --mem 1Z true', 125, /--mem.*1Z/],
    ['dsh --mem 900T true', 125, /900TiB of memory: more than any node has/],
    ['dsh --color true', 125, /--color.*dsh --help/],
    ['dsh', 125, /command/],
    ['dsh -x h1,h2,h3 true', 125, /excluded by -x/],
    ['dsh -e /no/such/shell -H h2 true', 125, /\/no\/such\/shell/],
    ['DSH_AGENT=/proc/agent.sock dsh true', 125, /\/proc\/agent.sock/],
  ])('%s fails with status %i', async (text, status, message) => {
    await expectFailure(text, status, message);
  });

  test('without a daemon, runs locally with a single notice, or fails with --fallback=fail', async () => {
    const text = 'dsh echo 1; dsh echo 2; dsh --fallback=fail echo 3; echo $?';
    const result = await sh(text, {
      DSH_SOCKET: join(directory, 'nowhere.sock'),
      DSH_AGENT: join(directory, 'agent.sock'),
      DSH_AGENT_IDLE: '1',
    });
    expect(result.stdout).toBe('1\n2\n125\n');
    expect(result.stderr.match(/running locally/g)).toHaveLength(1);
    await waitUntil('the agent to exit', () => !existsSync(join(directory, 'agent.sock')));
  });

  test('replaces the stale socket of a killed agent', async () => {
    expect((await sh('dsh -H h2 echo 1')).stdout).toBe('1\n');
    const agentSocket = join(lab.host('h1').directory, 'agent.sock');
    const [agent] = findByArguments((argv) => argv.includes(agentSocket));
    process.kill(agent!.pid, 'SIGKILL');
    expect(existsSync(agentSocket)).toBe(true);
    expect(await sh('dsh -H h2 echo 2')).toMatchObject({ status: 0, stdout: '2\n', stderr: '' });
  });

  test('falls back to the next best node if sshd is down on the best one', async () => {
    await lab.host('h3').kill('sshd');
    try {
      const text = 'for i in 1 2 3 4 5 6; do dsh -x h1 sh -c "echo \\$SSH_CONNECTION"; done';
      const environment = { DSH_AGENT: join(directory, 'agent.sock'), DSH_AGENT_IDLE: '1' };
      const result = await sh(text, environment);
      expect(result).toMatchObject({ status: 0, stderr: '' });
      const addresses = result.stdout.trim().split('\n');
      expect(addresses).toHaveLength(6);
      for (const line of addresses) expect(line).toContain(lab.host('h2').address);
      await waitUntil('the agent to exit', () => !existsSync(join(directory, 'agent.sock')));
    } finally {
      await lab.host('h3').start();
    }
  });

  test("exits with status 1 if the command's output cannot be written", async () => {
    const result = await sh('dsh -H h2 echo hi >/dev/full; echo $? >&2');
    expect(result.stderr).toMatch(/^dsh: standard output: [^\n]*\n1\n$/);
  });
});
