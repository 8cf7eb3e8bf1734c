/** Runs fio and stress-ng, which verify the data that they write, and a very large tree. */
import { beforeAll, describe } from 'vitest';
import type { Scenario, ScenarioLab } from '../../../fixtures/scenario-lab.ts';

/** Defines the tests. */
export default function testStress(lab: ScenarioLab): void {
  describe('fio', { tags: ['fio', 'loop-devices'] }, () => {
    beforeAll(() => lab.addProgram('fio'));
    lab.compare(['psync', 'mmap', 'libaio --direct=1 --iodepth=8'].map(verifyWithFio));
  });
  describe('stress-ng', { tags: ['stress-ng', 'loop-devices'] }, () => {
    beforeAll(() => lab.addProgram('stress-ng'));
    lab.compare([allStressors]);
  });
  lab.compare([millionFiles]);
}

function verifyWithFio(engine: string): Scenario {
  const job = '--name=job --size=8m --numjobs=2 --rw=randwrite --bsrange=4k-64k --verify=crc32c';
  return {
    title: `writes data with ${engine} that both nodes verify`,
    script: `mount_ext4 disk 64M; cd disk
      $on fio ${job} --ioengine=${engine} >/dev/null; echo $?
      fio ${job} --verify_only >/dev/null; echo $?`,
    expected: '0\n0\n',
  };
}

// `io` syncs every mount, including other scenarios' failing disks, so workloads.test.ts runs it.
const stressors = `access chmod chown copy-file dentry dir dirdeep dirmany fallocate fcntl filename
  flock fpunch fsize getdent hdd iomix lease link locka lockf lockofd mknod msync open rename seek
  symlink sync-file touch utime xattr`.split(/\s+/);

const allStressors: Scenario = {
  title: 'every file stressor passes',
  hasBystander: true,
  timeoutMs: 420_000,
  script: `mount_ext4 disk 1G; cd disk\n${stressors.map(formatStressorRun).join('\n')}`,
  expected: stressors.map((name) => `${name} 0\n`).join(''),
};

function formatStressorRun(name: string): string {
  const limits = ['copy-file', 'fallocate', 'hdd', 'iomix', 'msync', 'sync-file'].includes(name)
    ? `--${name}-bytes ${name === 'copy-file' ? 128 : 8}m`
    : '';
  // The chmod stressor tries the setuid bit, and tolerates the refusal.
  return `$on stress-ng --${name} 1 ${limits} -t 1 --verify &>../log; echo ${name} $?
    grep -E 'fail:|error:|skipping|dsh:' ../log | grep -v 'may not set the setuid'; ls -A`;
}

const millionFiles: Scenario = {
  title: 'a command examines a million files',
  hasBystander: true,
  timeoutMs: 420_000,
  setup: `mkdir tree; mount -t tmpfs -o nr_inodes=0 none tree; cd tree
    python3 -c 'import os
for a in range(1000): os.mkdir(str(a)); [os.mknod(f"{a}/{b}", 0o644) for b in range(1000)]'`,
  script: `$on find tree -type f -size 0 | wc -l`,
  expected: '1000000\n',
};
