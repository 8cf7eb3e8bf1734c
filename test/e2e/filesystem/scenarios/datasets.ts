/**
 * Exceeds each bound on the read path, and counts what a second epoch then costs. The bounds are
 * listed in docs/internals/filesystem.md.
 */
import { cpSync } from 'node:fs';
import { beforeAll, expect, test } from 'vitest';
import {
  type Budgets,
  CACHE,
  lowerBudgets,
  mountCache,
  WATCH_LIMIT_NOTICE,
} from '../../../fixtures/budgets.ts';
import type { ScenarioLab } from '../../../fixtures/scenario-lab.ts';

const KIB = 1024;
const MIB = 1024 * KIB;

interface Epochs extends Budgets {
  readonly title: string;
  /** Creates the data. `dataset` runs `../fixtures/dataset.py`. */
  readonly prepare: string;
  /** The arguments of `dataset` for one epoch, and how much that reads. */
  readonly epoch: string;
  readonly epochBytes: number;
  readonly betweenEpochs?: string;
  /** The mount options of a tmpfs for the node's cache. */
  readonly disk?: string;
  /** How many bytes the file server may read, and the caller may send, per byte of the second epoch. */
  readonly readMax: number;
  readonly sentMax: number;
  readonly packetsMax?: number;
}

/** Defines the tests. */
export default function testDatasets(lab: ScenarioLab): void {
  beforeAll(() => {
    cpSync(`${import.meta.dirname}/../fixtures`, `${lab.hosts.shared}/python`, { recursive: true });
  });

  async function run(script: string, budgets: Budgets = {}): Promise<string> {
    const limits = await lowerBudgets(lab, budgets);
    const setup = `cp ${lab.hosts.shared}/python/*.py .`;
    return lab.runThroughDsh(`${functions}\n${limits}\n${script}`, { user: 'ben', setup });
  }

  const readCacheBytes = async () =>
    KIB * Number.parseInt(await lab.runAsRoot('h2', `du -sk ${CACHE}/files`), 10);

  for (const each of cases) {
    test(`a second epoch is cheap ${each.title}`, async () => {
      await mountCache(lab, each.disk ?? 'size=1G');
      // The file server distrusts a ctime for four seconds.
      const script = `${each.prepare}; sleep 4; epoch ${each.epoch}; ${each.betweenEpochs ?? ''}
        measure epoch ${each.epoch}`;
      const output = (await run(script, each)).replaceAll(WATCH_LIMIT_NOTICE, '');
      expect(output).toMatch(/^\d+ \d+ \d+\n$/);
      const [readBytes, sentBytes, packets] = output.split(' ').map(Number);
      expect.soft(readBytes! / each.epochBytes, 'read').toBeLessThan(each.readMax);
      expect.soft(sentBytes! / each.epochBytes, 'sent').toBeLessThan(each.sentMax);
      expect.soft(packets, 'packets').toBeLessThan(each.packetsMax ?? Infinity);
    });
  }

  test('a file that has lost its watch is never stale', async () => {
    const script = 'export -f as_root; python3 -B check_lost_watches.py $on';
    expect(await run(script, { watches: 1200 })).toBe('[]\n');
  });

  test('a command that follows a data set still gets small listings', async () => {
    const script = `dataset make 10 20 0; mkdir large; seq -f large/%g 12000 | xargs touch
      $on ls -l large >/dev/null; measure $on ls -l data/*/* | tail -1`;
    const [, , packets] = (await run(script, { names: 24_000 })).split(' ');
    expect(Number(packets)).toBeLessThan(100);
  });

  test('memory does not grow with the number of reads', async (context) => {
    if (lab.isSanitized) context.skip('AddressSanitizer holds on to freed memory');
    const script = `dataset make 30 200 4096; epoch shuffle 30 200; memory_kib
      epoch shuffle 30 200; epoch shuffle 30 200; memory_kib`;
    const output = await run(script, { watches: 1200, names: 1000, cacheSize: '0' });
    const [before, after] = output.split('\n').map(Number);
    expect(after! - before!, output).toBeLessThan(2048);
  });

  test('a cache that is too large to scan stays near its limit, with two writers', async () => {
    await mountCache(lab, 'size=128m');
    const script = `for part in a b; do mkdir $part; cp dataset.py $part
        (cd $part; dataset make 6 1000 4096; DSH_AGENT=$DSH_AGENT-$part epoch walk) &
      done; wait; stop_agents`;
    expect(await run(script)).toBe('');
    expect(await readCacheBytes()).toBeGreaterThan(0.8 * 32 * MIB);
    expect(await readCacheBytes()).toBeLessThan(1.15 * 32 * MIB);
  });

  test('the cache shrinks when other files fill the disk', async () => {
    await mountCache(lab, 'size=100m');
    const script = `dataset make 1 20 ${MIB}; epoch walk
      ssh h2 fallocate -l 60M ${CACHE}/other; head -c 1M /dev/urandom >new; $on cat new >/dev/null`;
    expect(await run(script)).toBe('');
    await expect.poll(readCacheBytes, { timeout: 60_000 }).toBeLessThanOrEqual(10 * MIB);
  });

  test('a full cache evicts the least recently used blocks', async () => {
    await mountCache(lab, 'size=1G');
    const script = `head -c 6M /dev/urandom >old; head -c 4M /dev/urandom >new
      list() { ssh h2 "find ${CACHE}/files -type f $*"; }
      $on cat old >/dev/null; stop_agents; list -exec touch -d -1day {} +
      $on cat new >/dev/null; stop_agents
      for minutes in +60 -60; do list -mmin $minutes -exec cat {} + | wc -c; done`;
    const output = await run(script, { cacheSize: '8M' });
    const [oldBytes, newBytes] = output.split('\n').map(Number);
    expect(oldBytes, output).toBeLessThanOrEqual(4 * MIB);
    expect(newBytes, output).toBeGreaterThanOrEqual(4 * MIB);
  });

  test('an invalid DSH_CACHE_SIZE is refused', async () => {
    expect(await run('$on touch file; echo $? file*', { cacheSize: '50' })).toBe(
      '125 file*\ndsh: DSH_CACHE_SIZE: expected a size such as 200G, or 0\n',
    );
  });
}

function shuffled(directoryCount: number, fileCount: number, fileBytes: number) {
  return {
    prepare: `dataset make ${directoryCount} ${fileCount} ${fileBytes}`,
    epoch: `shuffle ${directoryCount} ${fileCount}`,
    epochBytes: directoryCount * fileCount * fileBytes,
  };
}

function records(recordBytes: number, count: number) {
  return {
    prepare: `dataset make 1 1 ${100 * MIB}`,
    epoch: `records ${recordBytes} ${count}`,
    epochBytes: recordBytes * count,
  };
}

/** A read costs at least one block, so that is the unit here. */
const headers = {
  prepare: `dataset make 1 500 ${4 * KIB}; truncate -s 2M data/0/*; cp -al data copy`,
  epoch: 'headers 500',
  epochBytes: 500 * 128 * KIB,
};
const images = shuffled(10, 200, 16 * KIB);
/**
 * The three costs, in increasing order. Requests and responses count as read and sent too. The kernel
 * may reclaim some inodes and pages at any time, so a revalidation only has to save most of a read.
 */
const revalidated = { readMax: 0.5, sentMax: 0.1 };
const hashedAgain = { readMax: 2, sentMax: 0.15 };
const sentAgain = { readMax: 3, sentMax: 2.5 };

const cases: readonly Epochs[] = [
  { title: 'beyond the watch budget', watches: 1200, ...images, ...revalidated },
  {
    title: 'for private files without watches',
    watches: 1200,
    ...images,
    prepare: `umask 077; export KEEP_PAGES=1; ${images.prepare}`,
    ...revalidated,
    // Their pages are the node's only copy.
    sentMax: 0.5,
  },
  {
    title: 'for files without watches in listing order',
    watches: 1200,
    ...images,
    epoch: 'walk',
    ...revalidated,
    packetsMax: 1000,
  },
  {
    title: 'for hard links without watches',
    watches: 4096,
    ...images,
    prepare: `${images.prepare}; cp -al data copy`,
    ...hashedAgain,
  },
  {
    title: 'for symbolic links without watches',
    watches: 4096,
    ...images,
    prepare: `${images.prepare}; mv data blobs; cp -as $PWD/blobs data`,
    ...hashedAgain,
  },
  {
    title: 'with more directories than watches',
    watches: 1200,
    ...shuffled(500, 4, 16 * KIB),
    ...hashedAgain,
  },
  { title: 'with too many names in large directories', names: 1500, ...images, ...hashedAgain },
  {
    title: 'with too many names in small directories',
    names: 1500,
    ...shuffled(200, 10, 16 * KIB),
    ...hashedAgain,
  },
  {
    title: 'with too many names in one directory',
    names: 1500,
    ...shuffled(1, 2000, 16 * KIB),
    ...hashedAgain,
  },
  {
    title: 'in a directory that is too large for a listing',
    ...shuffled(1, 2000, 16 * KIB),
    prepare: `dataset make 1 2000 ${16 * KIB}; seq -f data/0/_%g 64000 | xargs touch`,
    ...revalidated,
  },
  {
    title: 'for the headers of large files without watches',
    watches: 800,
    ...headers,
    ...hashedAgain,
  },
  { title: 'for the headers of too many large files', names: 400, ...headers, ...hashedAgain },
  { title: 'with few descriptors', descriptors: 128, ...images, ...revalidated },
  {
    title: 'after an inotify overflow',
    ...images,
    betweenEpochs: 'overflow_events',
    ...hashedAgain,
  },
  {
    title: 'with more blocks than hashes',
    names: 300,
    ...shuffled(1, 100, MIB),
    readMax: 2,
    sentMax: 0.02,
  },
  {
    title: 'for large records beyond the hashes',
    names: 300,
    ...records(128 * KIB, 800),
    readMax: 2,
    sentMax: 0.5,
  },
  {
    title: 'for small records beyond the hashes',
    names: 300,
    ...records(16 * KIB, 3000),
    ...sentAgain,
  },
  {
    title: 'for small records beyond the disk cache',
    cacheSize: '4M',
    ...records(16 * KIB, 3000),
    ...sentAgain,
  },
  {
    title: 'with more streams than buffers',
    cacheSize: '0',
    ...shuffled(1, 60, 3 * MIB),
    epoch: 'interleave 60',
    ...sentAgain,
  },
  {
    title: 'for an eighth of the free disk',
    disk: 'size=400m',
    ...shuffled(1, 1, 50 * MIB),
    readMax: 2,
    sentMax: 0.01,
  },
  {
    title: 'for an eighth of the free inodes',
    disk: 'size=1G,nr_inodes=16000',
    ...images,
    readMax: 2,
    sentMax: 0.06,
  },
  {
    title: 'for half of the disk, with DSH_CACHE_SIZE',
    disk: 'size=64m',
    cacheSize: '1T',
    ...images,
    readMax: 2,
    sentMax: 0.06,
  },
  { title: 'beyond the disk cache', cacheSize: '24M', ...images, readMax: 1.1, sentMax: 1.1 },
];

/** Each script gets a new agent. `measure COMMAND...` prints the bytes read, bytes sent and packets received. */
const functions = String.raw`install -d -m 700 /tmp/dsh-$UID; export DSH_AGENT=/tmp/dsh-$UID/datasets
dataset() { python3 -IS dataset.py "$@"; }
epoch() { $on python3 -IS dataset.py "$@"; }
counters() { echo $(as_root awk '/rchar/ { print $2 }' /proc/$(servers)/io) $(awk '/eth0/ { print $10, $3 }' /proc/net/dev); }
measure() { before=$(counters); "$@"; echo $before $(counters) | awk '{ print $4 - $1, $5 - $2, $6 - $3 }'; }
memory_kib() {
  { cat /proc/$(servers)/status; ssh h2 "$(declare -f find_own)"'; for pid in $(find_own ^mount$); do cat /proc/$pid/status; done'; } |
    awk '/RssAnon/ { sum += $2 } END { print sum }'
}
overflow_events() {
  kill -STOP $(servers)
  yes data/0 data/1 | head -n $(cat /proc/sys/fs/inotify/max_queued_events) | xargs touch
  kill -CONT $(servers)
}
stop_agents; trap 'stop_agents; rm -rf data blobs copy' EXIT`;
