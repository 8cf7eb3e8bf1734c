/**
 * Tests new files in a directory that the command has made, for which only `close` waits.
 * `../fixtures/race_create.py` stops the file server, so that a local process always wins the race.
 */
import { readFileSync } from 'node:fs';
import type { Scenario, ScenarioLab } from '../../../fixtures/scenario-lab.ts';

/** Defines the tests. */
export default function testEarlyCreates(lab: ScenarioLab): void {
  lab.compare([...successes, ...failures], { setup });
}

/** After a late error, creates on that disk wait for a while. So each test gets a new one. */
const setup = `mount -t tmpfs -o size=1G,nr_inodes=200,mode=755 none .; cd $PWD
  echo precious >state; chown -R $user: .; cat >race.py <<'END'
${readFileSync(`${import.meta.dirname}/../fixtures/race_create.py`, 'utf8')}
END`;

const close = 'attempt(os.close, file)';

function race(flags: string, local: string, after = close): string {
  return `python3 -IS $PWD/race.py '${flags}' '${local}' "${after}" $on`;
}

/** Matches the output of a command that ignores its errors, followed by dsh's own message. */
function lateFailure(calls: string, files: string, reason: string): RegExp {
  const message = `dsh: /home/.*/d/new could not be created on the local node: ${reason}`;
  return new RegExp(`^${calls}\nstatus 1\n${files}${message}.*\n$`);
}

const successes: readonly Scenario[] = [
  {
    title: 'open, write, futimens, fchown and fchmod do not wait, and all take effect',
    script: `${race('EXCL', ':')}; stat -c '%a %X %Y' d/new; cat d/new`,
    expected: 'status 0\n640 1 2\nremote\n',
  },
  {
    title: 'no provisional attribute is shown, and an open file appears locally',
    script: `cat >show.py <<'END'
import os, sys
os.mkdir('d')
def show(status): print(status.st_ino, oct(status.st_mode), status.st_ctime_ns, status.st_size)
def create(name): return os.open(f'd/{name}', os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o666)
show(os.fstat(create(1)))
create(2); show(os.stat('d/2'))
file = create(3); os.write(file, b'data'); os.fchmod(file, 0o604); show(os.fstat(file))
create(4); show(max(os.scandir('d'), key=lambda each: each.name).stat())
create(5); show(os.stat('d'))
os.mkdir('e'); create('../e/open'); sys.stdin.read()
END
      wait_for test -e e/open | $on python3 -IS show.py >seen
      python3 -ISc "import os
for s in map(os.stat, ['d/1', 'd/2', 'd/3', 'd/4', 'd']):
    print(s.st_ino, oct(s.st_mode), s.st_ctime_ns, s.st_size)" | diff seen - && echo same`,
    expected: 'same\n',
  },
  {
    title: 'a listing that was on its way leaves no old mtime behind',
    script: `${race('TRUNC LIST', ':')}
      [ $($on stat -c %.9Y d) = $(stat -c %.9Y d) ] && echo same`,
    expected: 'status 0\nsame\n',
  },
  {
    title: 'a lock file is not granted twice',
    script: `${race('EXCL LOCK', 'echo local >d/new')}; cat d/new`,
    expected: 'open EEXIST\nstatus 0\nlocal\n',
  },
  {
    title: 'O_TRUNC opens the file that a local process has just created',
    script: `${race('TRUNC', 'echo a longer text >d/new; ln d/new link', `${close}, print(open('new').read(), end='')`)}
      cat link`,
    expected: 'remote\nstatus 0\nremote\n',
  },
  {
    title: 'O_APPEND adds to the file that a local process has just created',
    script: race('APPEND', 'echo local >d/new', `${close}, print(open('new').read(), end='')`),
    expected: 'local\nremote\nstatus 0\n',
  },
  {
    title: 'the file follows a directory that was just renamed',
    script: `${race('EXCL', 'mv d e')}; cat e/new`,
    expected: 'status 0\nremote\n',
  },
  {
    title: 'open itself fails when the inodes run out',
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

const cleanUp = `${close}, attempt(os.unlink, 'new'), attempt(os.rename, 'new', 'moved'), attempt(os.truncate, '../state', 0)`;

const failures: readonly Scenario[] = [
  {
    title: 'an unpacker that loses a race for a name fails, and leaves the other file alone',
    script: `${race('EXCL', ': >d/new', cleanUp)}; ls d; cat d/new state`,
    expected: 'open EEXIST\nstatus 0\nfirst\nnew\nprecious\n',
    expectedThroughDsh: lateFailure(
      'close EEXIST\nunlink EEXIST\nrename EEXIST\ntruncate EEXIST',
      'first\nnew\nprecious\n',
      'File exists',
    ),
  },
  {
    title: 'a directory that was just removed fails the next write',
    script: race(
      'TRUNC',
      'rm -r d',
      `attempt(os.fsync, file), attempt(os.write, file, b'more'), ${close}`,
    ),
    expected: 'open ENOENT\nstatus 0\n',
    expectedThroughDsh: lateFailure('fsync ENOENT\nwrite ENOENT\nclose ENOENT', '', 'No such file'),
  },
  {
    title: 'a directory that was just made read-only fails the command that never closes the file',
    script: `${race('TRUNC', 'chmod 555 d', "print('done')")}; ls d`,
    expected: 'open EACCES\nstatus 0\nfirst\n',
    expectedThroughDsh: lateFailure('done', 'first\n', 'Permission denied'),
  },
  {
    title: 'a disk that has just run out of inodes fails close, and the name disappears',
    script: race(
      'EXCL',
      'seq 200 | xargs touch 2>/dev/null',
      `${close}, attempt(os.stat, 'new'), print(*os.listdir())`,
    ),
    expected: 'open ENOSPC\nstatus 0\n',
    expectedThroughDsh: lateFailure('close ENOSPC\nstat ENOENT\nfirst', '', 'No space'),
  },
  {
    title: 'a symbolic link that has just appeared is not followed',
    script: `${race('TRUNC', 'ln -s ../state d/new')}; cat state`,
    expected: 'status 0\nremote\n',
    expectedThroughDsh: lateFailure('close EEXIST', 'precious\n', 'File exists'),
  },
  {
    title: 'a command that is killed meanwhile creates nothing, and later commands agree',
    script: `${race('EXCL', 'kill -9 $command; until grep -q zombie /proc/$command/status; do sleep 0.05; done')}
      is_gone() { ! $on test -e d/new; }; wait_for is_gone; $on ls d; ls d`,
    expected: 'status -9\nfirst\nfirst\n',
  },
];
