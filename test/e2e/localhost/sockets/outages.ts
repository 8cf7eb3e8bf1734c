/** Checks forwarded connections during outages, and when a command is canceled or lost. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { signalProcess } from '../../../../tools/lab/process-table.ts';
import type { SocketLab } from '../fixtures/socket-lab.ts';

/** Defines the tests. */
export default function defineTests(lab: SocketLab): void {
  async function survive(seconds: number): Promise<void> {
    await lab.serve('7001 ./a.sock');
    await lab.serve('7002', { prefix: 'dsh -q -H h2' });
    const echo = (addresses: string, port: number) => `
      clients, data = [connect(each, "echo") for each in "${addresses}".split()], os.urandom(1 << 23)
      # Each node has its own /dev/shm, which works during the outage.
      trigger = os.open("/dev/shm", 0)
      os.close(os.open("ready-${seconds}", os.O_CREAT, dir_fd=trigger))
      while not os.access("cut-${seconds}", 0, dir_fd=trigger): time.sleep(0.02)
      for each in clients: threading.Thread(target=lambda c: (c.sendall(data), c.shutdown(1)), args=[each]).start()
      listening = threading.Thread(target=lambda: serve(listen("${port}")))
      listening.start()
      impatient = socket.socket()
      impatient.settimeout(0.1)
      print(attempt(impatient.connect, ("127.0.0.1", 7001)), impatient.close(), ask("7001"))
      listening.join()
      assert ask("${port}") == socket.gethostname()
      print(*(read_all(each) == data for each in clients))`;
    const remote = lab.python('dsh -q -H h2', echo('7001 ./a.sock', 7003));
    const local = lab.python('', echo('7002', 7004));
    for (const host of ['h1', 'h2']) {
      await lab.check(`wait_for test -e /dev/shm/ready-${seconds}`, { host });
    }
    await lab.host('h2').cut();
    lab.killSsh('h1');
    for (const host of ['h1', 'h2']) await lab.check(`touch /dev/shm/cut-${seconds}`, { host });
    await sleep(1000 * seconds);
    await lab.host('h2').mend();
    expect(await remote).toBe('timeout None h1\nTrue True');
    expect(await local).toBe('None None h1\nTrue');
  }

  test('connections survive a short outage, in which new ones wait or time out', () => survive(5));
  test('connections survive an outage of 45 s', () => survive(45));

  test.for(['canceled in an outage', 'lost'])(
    'the connections of a command that is %s are reset',
    async (fate) => {
      await lab.serve('7001');
      const script =
        'from peer import *; held = connect("7001", "count size"), listen("7002"); print("ready", flush=True); time.sleep(300)';
      const command = lab.run(`echo $$ >pid; exec dsh -H h2 python3 -c '${script}' >log`);
      await lab.waitForFile('log', 'ready');
      const mounts = lab
        .listProcesses('h2')
        .filter((each) => each.commandLine.includes('dsh-files'));
      if (fate === 'lost') {
        for (const each of mounts) signalProcess(each, 'SIGKILL');
      } else {
        await lab
          .host('h2')
          .cut()
          .then(() => lab.check('kill $(<pid)'));
      }
      expect((await command).status).not.toBe(0);
      expect(await lab.waitForFile('size', '\n')).toBe('ECONNRESET\n');
      expect(await lab.check('peer ask 7002')).toBe('ECONNREFUSED');
    },
  );

  test.for([
    ['survives a broken connection', 0, '1500000'],
    ['is discarded by a signal', 143, 'ECONNRESET'],
  ] as const)('data that is in transit after the exit %s', async ([, status, size]) => {
    await lab.serve('7001');
    const script = `from peer import *; client = connect("7001", "count size"); open("ready", "w").close()
wait_for_file("go"); held = listen("7002"); print("sending", flush=True); client.sendall(bytes(1500000)); os._exit(0)`;
    const command = lab.run(`dsh -H h2 python3 -c '${script}' >log & echo $! >pid; wait $!`);
    await lab.waitForFile('ready');
    await lab.host('h2').limitBandwidth(1000);
    await lab.check('touch go');
    await lab.waitForFile('log', 'sending');
    await lab.check(`is_closed() { ! grep -q dsh-port/7002/ /proc/net/unix; }; wait_for is_closed`);
    if (status === 0) lab.killSsh('h1');
    else await lab.check('stop() { kill $(<pid); test -s size; }; wait_for stop');
    await lab.host('h2').limitBandwidth();
    expect((await command).status).toBe(status);
    expect(await lab.waitForFile('size', '\n')).toBe(`${size}\n`);
  });
}
