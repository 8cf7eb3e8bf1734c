/** Tests reading by block: that hashes never outlive their content, and that little is wasted. */
import { expect, test } from 'vitest';
import type { Scenario, ScenarioLab } from '../../../fixtures/scenario-lab.ts';

/** Defines the tests. */
export default function testBlocks(lab: ScenarioLab): void {
  lab.compare(scenarios);

  test('a private file is streamed, but leaves nothing on the disk', async () => {
    const count = 'grep -rl confidential /var/tmp/dsh-$(id -u anna)/files | wc -l';
    const script = `seq -f 'confidential %.0f' 200000 >public; sed s/$/!/ public >private
      chmod 600 private; $on cat public | cmp - public`;
    const directory = (await lab.runThroughDsh(`${script}; pwd`)).trim();
    // The blocks are written in the background.
    await expect.poll(() => lab.runAsRoot('h2', count), { timeout: 60_000 }).toBe('30');
    const again = `cd ${directory}; $on cat private | cmp - private; chmod 600 public; $on cat public | cmp - public`;
    expect(await lab.runThroughDsh(again)).toBe('');
    expect(await lab.runAsRoot('h2', count)).toBe('0');
  });
}

/** Returns a script that runs Python code. `received()` counts the bytes that the host has got. */
function python(code: string): string {
  return `$on python3 -IS - <<'END'
import os, random, time
def received(): return int(next(line for line in open('/proc/net/dev') if 'eth0' in line).split()[1])
def drop_pages(f): os.posix_fadvise(f, 0, 0, os.POSIX_FADV_DONTNEED)
${code}
END`;
}

const scenarios: readonly Scenario[] = [
  {
    title: 'a command reads its own changes after the kernel has dropped the pages',
    script: `head -c 1500000 /dev/urandom >data\n${python(`random.seed(1)
reader, model = os.open('data', os.O_RDONLY), bytearray(open('data', 'rb').read())
for step in range(60):
    at, data = random.randrange(len(model) + 1000), random.randbytes(random.choice([1, 5000, 200000]))
    way = step % 6
    f = os.open('data', [os.O_WRONLY, os.O_RDWR][step // 30] | (os.O_APPEND if way == 3 else 0))
    if way == 3: at = len(model)
    if way == 4: at = max(at, 700000); os.ftruncate(f, at); data = b''; del model[at:]
    if way == 5: os.posix_fallocate(f, len(model), 300000); model += bytes(300000)
    model += bytes(max(0, at - len(model))); model[at:at + len(data)] = data
    os.pwrite(f, data, at); os.close(f); drop_pages(reader)
    assert os.pread(reader, 1 << 24, 0) == model, step
print('equal')`)}`,
    expected: 'equal\n',
  },
  {
    title: 'a reader gets to the end of a file that keeps changing',
    script: `head -c 6M /dev/urandom >data; sum=$(cksum <data)
      until [ -e stop ]; do echo more >>data; sleep 0.005; done &
      [ "$($on sh -c 'head -c 6M data | cksum')" = "$sum" ] && echo equal; touch stop; wait`,
    expected: 'equal\n',
  },
  {
    title: 'scattered reads and the start of a large file transfer little',
    script: `head -c 30M /dev/urandom >data\n${python(`f = os.open('data', os.O_RDONLY)
start = received(); os.read(f, 1)
for i in range(1, 100): os.pread(f, 100, i * 37 % 100 * 300000)
print(received() - start < 1500000)`)}`,
    expected: 'True\n',
  },
];
