/**
 * Tests write errors that dsh cannot foresee, and so learns of after `write` has returned. Data that
 * contains a marker such as `<EIO>` cannot be written; see `inject-faults.c`.
 */
import type { Scenario, ScenarioLab } from '../../../fixtures/scenario-lab.ts';

/** Defines the tests. */
export default function testWriteErrors(lab: ScenarioLab): void {
  const options = { hasFaults: true, hasBystander: true, setup: mountDisk };
  lab.compare([...reporting, ...protection], options);
}

/** After a late error, writes to that disk are synchronous for a while. So each test gets a new one. */
const mountDisk = `mount -t tmpfs -o size=1G,mode=755 none .; cd $PWD
  echo precious >state; chown -R $user: .`;

/** Runs Python code for each order of `calls`, on a new disk, and prints the set that it fills. */
function forEachOrder(code: string): string {
  return `for i in $(seq 0 23); do mount_tmpfs $i 1G; cp state $i; done
    $on python3 - <<'END'; echo $?; sort -u */state
${calls}
seen = set()
for index, order in enumerate(itertools.permutations(calls.values())):
    os.chdir(str(index)); f = os.open('tmp', os.O_CREAT | os.O_WRONLY)
    ${code}
    attempt(os.close, f); attempt(os.unlink, 'tmp'); os.chdir('..')
print(*sorted(seen, key=str))
END`;
}

/** Python code that defines the calls that may follow a failed write to `tmp`. */
const calls = `import errno, itertools, os
calls = {
    'write': lambda f: os.write(f, b'more'), 'fsync': os.fsync,
    'close': lambda f: os.close(os.dup(f)), 'rename': lambda f: os.rename('tmp', 'state'),
}
def attempt(call, *arguments):
    try: call(*arguments)
    except OSError as error: return errno.errorcode[error.errno]`;

const reporting: readonly Scenario[] = [
  {
    title: 'each order of write, fsync, close and rename reports the error before the rename',
    script: forEachOrder(`marker = [b'<EIO>', b'<EDQUOT>', b'<ENOSPC>'][index % 3]
    seen.add(attempt(lambda: [os.write(f, marker), *(call(f) for call in order)]))`),
    expected: 'EDQUOT EIO ENOSPC\n0\nprecious\n',
  },
  {
    title: 'an error that was reported late sticks to its handle, in each order of calls',
    script: forEachOrder(`attempt(os.write, f, b'<EDQUOT>'); attempt(os.fsync, f)
    seen.update(attempt(call, f) for call in order)`),
    expected: 'None\n0\nmore\n',
    expectedThroughDsh: 'EDQUOT\n0\nprecious\n',
  },
  {
    title: 'an endless writer gets the error from write',
    script: `$on timeout 60 sh -c 'yes "<EDQUOT>" >f'; echo $?`,
    expected: '1\nyes: standard output: Disk quota exceeded\n',
    // The error sticks to the handle, so close fails too.
    expectedThroughDsh:
      '1\nyes: standard output: Disk quota exceeded\nyes: write error: Disk quota exceeded\n',
  },
  {
    title: 'a program that handles the error of write or fsync exits 0',
    script: `$on python3 - <<'END'; echo $?
${calls}
for name, data in enumerate([b'<EIO>', b'<fsync:ENOSPC>']):
    f = os.open(str(name), os.O_CREAT | os.O_WRONLY)
    print(attempt(os.write, f, data) or attempt(os.fsync, f))
END`,
    expected: 'EIO\nENOSPC\n0\n',
  },
  {
    title: 'an error that the disk reports on close, as NFS does, reaches the program',
    script: `echo '<close:EDQUOT>' | $on dd of=f status=none 2>&1 | grep ^dd; echo \${PIPESTATUS[1]}`,
    expected: "dd: closing output file 'f': Disk quota exceeded\n1\n",
  },
  ...[
    ['write, despite futimens', "os.write(f, b'<EDQUOT>'), os.utime(f)"],
    ['close, despite fstat', "os.write(f, b'<close:EDQUOT>'), os.fstat(f)"],
    ['close, despite futimens', "os.write(f, b'<close:EDQUOT>'), os.utime(f)"],
    ['a write after futimens', "os.write(f, b'good'), os.utime(f), os.write(f, b'<EDQUOT>')"],
  ].map(([title, steps]) => ({
    title: `a program gets the error of ${title}`,
    script: `$on python3 - <<'END' 2>/dev/null
${calls}
f = os.open('f', os.O_CREAT | os.O_WRONLY); print(attempt(lambda: [${steps}, os.close(f)]))
END`,
    expected: 'EDQUOT\n',
  })),
  ...[
    ['a shell ignores the error of close', `echo "<EIO>" >lost`],
    ['the writer is killed before it closes', `(exec >lost; echo "<EIO>"; kill -9 $BASHPID)`],
    ['the file is renamed afterwards', `echo "<EIO>" >lost; mv lost lost2`],
    ['the file is only appended to afterwards', `echo "<EIO>" >lost; echo more >>lost`],
    ['only one of its names is removed', `echo "<EIO>" >lost; ln lost lost2; rm lost`],
  ].map(([title, commands]) => ({
    title: `dsh fails and names the file if ${title}`,
    script: `$on bash -c 'exec 2>/dev/null; ${commands}; true'; echo $?`,
    expected: '0\n',
    expectedThroughDsh: /^1\ndsh: .*\/lost.*Input\/output error.*\n$/,
  })),
  ...[
    ['removes', 'rm f', ''],
    ['rewrites', 'echo good >f', 'good\n'],
    ['replaces', 'echo good >g; mv g f', 'good\n'],
  ].map(([title, commands, content]) => ({
    title: `a command that ${title} the file that lost a write exits 0`,
    script: `$on bash -c 'echo "<EIO>" >f 2>/dev/null; ${commands}'; echo $?; cat f 2>/dev/null`,
    expected: `0\n${content}`,
  })),
  {
    title: 'a lost write neither fails nor restricts another command that has the file open',
    script: `$on bash -ec 'exec 3>>log; echo 1 >&3; touch up; until [ -e down ]; do sleep 0.1; done
        echo 2 >&3; exec 3>&-; rm state' & other=$!
      wait_for test -e up
      $on bash -c 'echo "<EIO>" >>log && touch down && until [ ! -e state ]; do sleep 0.1; done' 2>/dev/null &
      wait_for eval '[ -e down ] || ! kill -0 $! 2>/dev/null'; touch down
      wait $other; echo $?; wait $!; echo $?; cat log`,
    expected: '0\n1\n1\n2\n',
  },
  {
    title: 'a lost write of a daemon does not fail a later command',
    script: `$on setsid -f bash -c 'until [ -e up ]; do sleep 0.1; done; echo "<EIO>" >f; touch down' &>/dev/null
      $on sh -c 'touch up; until [ -e down ]; do sleep 0.1; done; rm state'; echo $?`,
    expected: '0\n',
  },
];

const protection: readonly Scenario[] = [
  {
    title: 'lost data does not read as the end of the file',
    script: `$on python3 - <<'END' 2>/dev/null; echo $?
import os
f = os.open('tmp', os.O_CREAT | os.O_RDWR); os.write(f, b'<EIO>')
os.mkdir('later'); os.fstat(f); print(os.pread(f, 9, 0))
os.close(f); os.unlink('tmp')
END`,
    expected: '1\n',
  },
  {
    title: 'a refused overwrite does not make its file removable',
    script: `$on python3 - <<'END' 2>/dev/null; echo $?; cat state
import os
backup, state = os.open('backup', os.O_CREAT | os.O_WRONLY), os.open('state', os.O_RDWR)
os.write(backup, b'<EDQUOT>'); os.write(state, b'new'); os.unlink('state')
END`,
    expected: '1\nprecious\n',
  },
  ...[
    ['rename the file over another', 'mv tmp state'],
    ['rename a link to the file over another', 'ln tmp link && mv link state'],
    ['remove another file', 'rm state'],
    ['truncate another file', ': >state'],
    ['replace another file', 'echo new >new && mv new state'],
    ['overwrite another file', 'echo new 1<>state'],
    ['punch a hole in another file', 'fallocate -p -l 4096 state'],
  ].map(([title, commands]) => ({
    title: `after a lost write, a command cannot ${title}`,
    script: `$on bash -c 'echo "<EDQUOT>" >tmp && ${commands}' 2>/dev/null; echo $?; cat state`,
    expected: '1\nprecious\n',
  })),
  {
    title: 'a lost write protects the only copy of old data, even if the command created it',
    script: `$on bash -c 'cp state copy && rm state && echo "<EIO>" >tmp && rm copy' 2>/dev/null
      echo $?; cat copy`,
    expected: '1\nprecious\n',
  },
  {
    title: 'a command does not compute a result from a file that lost a write',
    script: `$on bash -c 'echo "<EIO>" >tmp && wc -c <tmp && rm tmp' 2>/dev/null; echo $?`,
    expected: '1\n',
  },
  {
    title: 'a lost write on one disk protects the files of another',
    script: `mount_tmpfs disk 1G
      $on python3 -c 'import os; os.write(os.open("disk/f", os.O_CREAT | os.O_WRONLY), b"<EIO>"); os.unlink("state")' 2>/dev/null
      echo $?; cat state`,
    expected: '1\nprecious\n',
  },
  {
    title: 'tar --remove-files keeps the input that it could not archive',
    setup: `${mountDisk}; echo '<EDQUOT>' >1; head -c 50000 /dev/zero >2; chown $user: 1 2`,
    script: `$on tar --remove-files -cf archive 1 2 2>/dev/null; echo $?; ls 1 2`,
    expected: '2\n1\n2\n',
  },
];
