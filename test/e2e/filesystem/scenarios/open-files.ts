/** Tests what `open` checks and what a descriptor keeps, including unnamed files. */
import type { Scenario, ScenarioLab } from '../../../fixtures/scenario-lab.ts';

/** Defines the tests. */
export default function testOpenFiles(lab: ScenarioLab): void {
  lab.compare([...permissions, ...unnamedFiles]);
}

/** Prints the outcome of opening each argument for writing, without writing. */
const tryOpen = `$on python3 -c 'import errno, os, sys
for path in sys.argv[1:]:
    try: os.open(path, os.O_WRONLY); print("opened")
    except OSError as error: print(errno.errorcode[error.errno])'`;

const permissions: readonly Scenario[] = [
  {
    title: 'open fails for a file that the user may not write',
    setup: 'touch foreign',
    script: `touch read-only; chmod 444 read-only; ${tryOpen} foreign read-only; echo $?`,
    expected: 'EACCES\nEACCES\n0\n',
  },
  {
    title: 'open fails on a read-only mount',
    script: `mount_tmpfs disk 1M; touch disk/f; ${tryOpen} disk/f
      wait_for as_root mount -o remount,ro disk 2>/dev/null; ${tryOpen} disk/f; echo $?`,
    expected: 'opened\nEROFS\n0\n',
  },
  {
    title: 'open fails for an immutable file, an append-only file and a running program',
    tags: ['loop-devices'],
    script: `mount_ext4 disk 8M; cd disk; touch i a; as_root chattr +i i; as_root chattr +a a
      cp /bin/sleep .; ./sleep 100 & wait_for test /proc/$!/exe -ef sleep
      ${tryOpen} i a sleep; $on sh -c 'echo appended >>a'; cat a; kill $!`,
    expected: 'EPERM\nEPERM\nETXTBSY\nappended\n',
  },
  {
    title: 'open fails for a file that dsh protects',
    script: `${tryOpen} ~/.ssh/known_hosts 2>/dev/null; echo $?`,
    expected: 'opened\n0\n',
    expectedThroughDsh: /^(EACCES|EROFS|EPERM)\n0\n$/,
  },
  {
    title: 'a descriptor stays writable after the file loses its permissions or its name',
    script: `touch f g; $on sh -c 'exec 3>f 4<>g; touch up; until [ -e down ]; do sleep 0.1; done
        echo one >&3; echo two >&4; cat /dev/fd/4' &
      wait_for test -e up; as_root chown root f; as_root chmod 444 f; rm g; touch down; wait $!; echo $?; cat f`,
    expected: 'two\n0\none\n',
  },
  {
    title: 'a program runs locally as soon as a command has written it',
    script: `echo 'int main(void) { return 7; }' >p.c; $on gcc -o p p.c; ./p; echo $?
      for i in $(seq 20); do $on cp p q; ./q; echo $?; done | uniq`,
    expected: '7\n7\n',
  },
];

const unnamedFiles: readonly Scenario[] = [
  {
    title: 'O_TMPFILE creates a file without a name, which linkat publishes',
    script: `umask 027; $on python3 - <<'END'; ls -A; cat named; stat -c ' %a %h' named
import os
f = os.open('.', os.O_TMPFILE | os.O_RDWR, 0o666); os.write(f, b'data')
print(os.listdir(), os.fstat(f).st_nlink, os.pread(f, 9, 0))
os.link(f'/proc/self/fd/{f}', 'named', src_dir_fd=f); os.write(f, b'+more')
print(os.listdir(), os.fstat(f).st_nlink)
END`,
    expected: "[] 0 b'data'\n['named'] 1\nnamed\ndata+more 640 1\n",
  },
  {
    title: 'O_TMPFILE honors O_EXCL and the permissions of the directory',
    script: `mkdir -m 555 closed; $on python3 - <<'END'; ls -A
import os
for directory in ('.', 'closed'):
    try:
        f = os.open(directory, os.O_TMPFILE | os.O_WRONLY | os.O_EXCL)
        os.link(f'/proc/self/fd/{f}', 'named', src_dir_fd=f)
    except OSError as error: print(error.strerror)
END`,
    expected: 'No such file or directory\nPermission denied\nclosed\n',
  },
  {
    title: 'closing an unnamed file frees its space at once',
    script: `mount_tmpfs small 64k; $on python3 - <<'END'
import os
for _ in range(20):
    f = os.open('small', os.O_TMPFILE | os.O_WRONLY); assert os.write(f, bytes(50000)) == 50000; os.close(f)
print('done')
END`,
    expected: 'done\n',
  },
  {
    title: 'an unnamed file that lost a write does not replace another',
    hasFaults: true,
    hasBystander: true,
    script: `mount_tmpfs disk 1G; cd disk; echo precious >state
      $on python3 - 2>/dev/null <<'END'; echo $?; cat state
import os
f = os.open('.', os.O_TMPFILE | os.O_WRONLY); os.write(f, b'<EIO>')
os.link(f'/proc/self/fd/{f}', 'tmp', src_dir_fd=f); os.rename('tmp', 'state')
END`,
    expected: '1\nprecious\n',
  },
];
