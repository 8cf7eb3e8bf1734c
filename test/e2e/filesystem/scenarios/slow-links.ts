/**
 * Tests that commands share a slow link fairly, and that their files stay exact. The data is
 * random, because ssh may compress.
 */
import { afterEach, expect, test } from 'vitest';
import type { ScenarioLab } from '../../../fixtures/scenario-lab.ts';

/** Half a second of the link. One large request has up to 1,024 KiB. */
const DELAY_BYTES_MAX = 128 * 1024;
const KILOBITS_PER_SECOND = 2000;

/** Defines the tests. */
export default function testSlowLinks(lab: ScenarioLab): void {
  const limit = (rate?: number): Promise<void> => lab.hosts.lab.host('h2').limitBandwidth(rate);
  afterEach(() => limit());

  /** Runs a script on a slow link, after `warmUp` has run on the node over a fast one. */
  async function runSlowly(script: string, warmUp: string, rate: number): Promise<string> {
    await lab.runThroughDsh(`$on bash -c '${warmUp}'`);
    await limit(rate);
    return lab.runThroughDsh(script);
  }

  test.for([
    ['write', 'dd if=/dev/urandom of=output bs=1M'],
    ['read', 'dd if=input of=/dev/null bs=1M'],
  ] as const)('small requests overtake a large %s', async ([, transfer]) => {
    const script = `head -c 50M /dev/urandom >input; cat >probe <<'END'\n${probe}\nEND
      $on bash probe & $on ${transfer} & bulk=$!
      wait %1; kill $bulk; wait $bulk; echo $?`;
    const output = await runSlowly(script, 'dd --version; sort --version', KILOBITS_PER_SECOND);
    const [medianBytes, status] = output.split('\n').map(Number);
    expect(medianBytes, output).toBeLessThan(DELAY_BYTES_MAX);
    expect(status, output).toBe(143);
  });

  test('a terminated writer does not wait for its write', async () => {
    const script = `${countBytes}
      $on sh -c 'touch up; exec dd if=/dev/urandom of=output bs=1M' & wait_for test -e up
      start=$(count_bytes); has_started() { [ $(count_bytes) -gt $((start + 100000)) ]; }
      wait_for has_started; kill $!; wait $!; echo $?; $on stat -c %s output`;
    const output = await runSlowly(script, 'dd --version; stat --version', 300);
    expect(output).toBe('143\n0\n');
  });

  test('concurrent transfers are exact, despite handled signals', async () => {
    const script = `head -c 3M /dev/urandom >input; cat >copy.py <<'END'\n${copy}\nEND
      for way in write small append map; do $on python3 -IS copy.py $way & done; wait
      for way in write small append map; do cmp input $way; done; echo done`;
    expect(await runSlowly(script, 'python3 -ISc "import mmap, signal"', 40_000)).toBe('done\n');
  });
}

/** Defines a function that prints the traffic of this host, in both directions. */
const countBytes = `count_bytes() {
  local field; while read -ra field; do
    [ \${field[0]} != eth0: ] || echo $((field[1] + field[9]))
  done </proc/net/dev
}`;

/** Waits for a transfer, and prints the median traffic during a small write and its close. */
const probe = `${countBytes}
  start=$(count_bytes); until [ $(count_bytes) -gt $((start + 600000)) ]; do sleep 0.1; done
  for i in 1 2 3 4 5; do
    exec 3>small-$i; start=$(count_bytes); echo text >&3; exec 3>&-; echo $(($(count_bytes) - start))
  done | sort -n | { read; read; read median; echo $median; }`;

/** Copies `input` in one of four ways, while a timer keeps interrupting the process. */
const copy = `import mmap, os, signal, sys
signal.signal(signal.SIGALRM, lambda *_: None)
signal.setitimer(signal.ITIMER_REAL, 0.01, 0.01)
way, data = sys.argv[1], open('input', 'rb').read()
file = os.open(way, os.O_RDWR | os.O_CREAT | (os.O_APPEND if way == 'append' else 0))
if way == 'map':
    os.ftruncate(file, len(data))
    with mmap.mmap(file, 0) as mapped: mapped[:] = data
else:
    size = {'write': len(data), 'small': 5000, 'append': 700001}[way]
    for at in range(0, len(data), size):
        assert os.write(file, data[at:at + size]) == len(data[at:at + size])
os.close(file)
signal.setitimer(signal.ITIMER_REAL, 0)`;
