/** Builds two of the ten packages of `npm run bench -- same`, with and without dsh. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { comparePackageBuilds } from '../../../tools/bench/benchmarks/identical-builds.ts';
import { type BuildLab, startBuildLab } from '../../../tools/bench/builds/build-lab.ts';
import { createContext } from '../../../tools/bench/context.ts';

const labTags = ['namespaces', 'iproute2', 'openssh-server', 'fuse', 'cpu-quota', 'workload-root'];
const names = ['bzip2', 'pkgconf'] as const;
const tags = [...labTags, 'dpkg-dev', ...names.map((name) => `source:${name}`)];

describe('on hosts that share nothing', { tags }, () => {
  let lab: BuildLab;
  let close: () => Promise<void>;

  beforeAll(async () => {
    const context = createContext({ isQuick: false }, []);
    close = context.close;
    lab = await startBuildLab({ ...context, log: () => {} }, { hosts: 2, quotaPercent: 100 });
  });
  afterAll(() => close());

  test.for(names)('an ordinary user builds %s with identical objects', async (name) => {
    const [mismatches, remoteShare] = await comparePackageBuilds(lab, name);
    expect(mismatches.value).toBe(0);
    expect(remoteShare.value).toBeGreaterThan(0);
  });
});
