/**
 * Tests that the caller's kernel decides who gets a name. `../fixtures/race_create.py` stops the file
 * server, so that a local process always wins the race.
 */
import { readFileSync } from 'node:fs';
import type { Scenario, ScenarioLab } from '../../../fixtures/scenario-lab.ts';

/** Defines the tests. */
export default function testNewFiles(lab: ScenarioLab): void {
  lab.compare(scenarios, { setup });
}

const setup = `mount -t tmpfs -o size=1G,nr_inodes=200,mode=755 none .; cd $PWD
  echo precious >state; chown -R $user: .; cat >race.py <<'END'
${readFileSync(`${import.meta.dirname}/../fixtures/race_create.py`, 'utf8')}
END`;

function race(action: string, local: string): string {
  return `python3 -IS $PWD/race.py ${action} '${local}' $on`;
}

const burst = 'mkdir d; cd d; for i in $(seq 60); do echo $i >$i; done; rm 1?';

const scenarios: readonly Scenario[] = [
  {
    title: 'O_EXCL does not grant a name twice, even while unpacking into a new directory',
    script: `${race('O_EXCL', 'echo local >d/new')}; cat d/new`,
    expected: 'EEXIST\nstatus 0\nlocal\n',
  },
  {
    title: 'O_APPEND adds to the file that a local process has just created',
    script: `${race('O_APPEND', 'echo local >d/new')}; cat d/new`,
    expected: 'status 0\nlocal\nremote\n',
  },
  {
    title: 'unlink fails for a name that a local process has just removed',
    script: race('unlink', 'rm d/0'),
    expected: 'ENOENT\nstatus 0\n',
  },
  {
    title: 'a file is complete when close returns, also after a burst of changes',
    script: race('close', ':'),
    expected: 'remote\nstatus 0\n',
  },
  {
    title: 'output follows a burst of changes',
    script: `$on sh -c '${burst}; echo; sleep 1' | { read; cat d/* | wc -l; cat; }`,
    expected: '50\n',
  },
  {
    title: 'the exit follows a burst of changes',
    script: `$on sh -c '${burst}'; cat d/* | wc -l`,
    expected: '50\n',
  },
  {
    title: 'stat is exact after a burst of changes',
    script: `status='stat -c "%i %h %s %a %y %z" . 60'; seen=$($on sh -c '${burst}; '"$status")
      cd d; diff - <(eval "$status") <<<"$seen" && echo same`,
    expected: 'same\n',
  },
  {
    title: 'open follows a symbolic link that has just appeared',
    script: `${race('O_TRUNC', 'ln -s ../state d/new')}; cat state`,
    expected: 'status 0\nremote\n',
  },
  {
    title: 'open fails in a directory that was just made read-only',
    script: race('O_TRUNC', 'chmod 555 d'),
    expected: 'EACCES\nstatus 0\n',
  },
  {
    title: 'open fails when the inodes run out',
    script: `$on bash -c 'mkdir d; i=0; while echo text >d/$i; do let i++; done; rm d/0' 2>&1 |
      grep -o 'No space.*'; echo \${PIPESTATUS[0]}; cat d/* | uniq`,
    expected: 'No space left on device\n0\ntext\n',
  },
  {
    title: "root's tar restores different owners, modes and times",
    user: 'root',
    script: `mkdir d out; for i in $(seq 10 40); do
        seq $i >d/$i; chown $((i / 8)):$((i / 5)) d/$i; chmod 6$((i % 8))0 d/$i; touch -d @$i d/$i
      done
      tar cf d.tar d; $on tar xf d.tar -C out; tar df d.tar -C out && echo same`,
    expected: 'same\n',
  },
  {
    title: 'a default ACL applies to new files',
    script: `$on python3 -IS - <<'END'
import os, struct
acl = struct.pack('<I' + 'HHi' * 3, 2, 1, 7, -1, 4, 7, -1, 32, 0, -1)
os.mkdir('d'); os.setxattr('d', 'system.posix_acl_default', acl); os.mkdir('d/e')
for path in 'd/new', 'd/e/new':
    print(oct(os.fstat(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o666)).st_mode))
END`,
    expected: '0o100660\n0o100660\n',
  },
];
