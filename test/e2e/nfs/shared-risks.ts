/**
 * Shows how plain ssh with NFS or rsync loses data. The guide may call a risk "the same without dsh"
 * only if it has a test in this file. No test runs dsh. h1 is the caller, and h2 the remote host.
 */
import { expect, test } from 'vitest';
import type { Hosts } from './fixtures/hosts.ts';
import { prepareSshSessions, type SshSessions } from './fixtures/ssh-sessions.ts';
import { testInputs } from './shared-input-risks.ts';

const cut = (address: string): string => `ip route add blackhole ${address}`;
const mend = (address: string): string => `ip route del blackhole ${address}`;

/** Registers the tests of ssh with NFS. */
export function testSharedRisks(hosts: Hosts): void {
  const sessions = prepareSshSessions(hosts);
  testSockets(sessions);
  testWrites(sessions);
  testMappings(sessions);
  testLostCommands(sessions);
  testOutages(sessions);
  testHostState(sessions);
  testDescriptors(sessions);
  testInputs(sessions);
  testCopies(sessions);
}

function testSockets({ shell, lockstep }: SshSessions): void {
  test('localhost is the remote host, for TCP, UDP and other loopback addresses', async () => {
    const script = `
      h1,h2: from socket import *; from select import select
      h1,h2: usual, other = ('localhost', 5432), ('127.0.1.1', 5432)
      h1,h2: servers = [create_server(usual), create_server(other), socket(type=SOCK_DGRAM)]
      h1,h2: servers[2].bind(usual)
      h2: create_connection(usual); create_connection(other); socket(type=SOCK_DGRAM).sendto(b'x', usual)
      h2: sum(len(select([each], [], [], 60)[0]) for each in servers)
      h1: len(select(servers, [], [], 0)[0])`;
    expect(await lockstep(script)).toEqual(['h2: 3', 'h1: 0']);
  });

  test("a lost command's forwarded Unix connection ends with a plain end of file", async () => {
    const script = `/usr/bin/python3 -IS - <<'END'
import os, socket
server = socket.socket(socket.AF_UNIX); server.bind('/run/server'); server.listen()
ssh = os.popen("""$SSH -S none -nR /run/forwarded:/run/server h2 'echo $PPID | nc -U /run/forwarded' 2>&1""")
connection, _ = server.accept()
sshd = int(connection.recv(100))
os.system(f'$SSH -n h2 kill -KILL {sshd}')
print(connection.recv(100)); ssh.read(); print(ssh.close() >> 8)
END`;
    expect(await shell(script)).toEqual(["b''", '255']);
  });

  test('a forwarded TCP connection ends normally if ssh is killed', async () => {
    const script = `/usr/bin/python3 -IS - <<'END'
import os, socket, subprocess
server = socket.create_server(('127.0.0.1', 5433))
command = "exec $SSH -S none -nR 5433:127.0.0.1:5433 h2 '(printf half; sleep 60) | nc 127.0.0.1 5433'"
ssh = subprocess.Popen(command, shell=True, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
connection, _ = server.accept()
print(connection.recv(100)); ssh.kill(); print(connection.recv(100))
END`;
    expect(await shell(script)).toEqual(["b'half'", "b''"]);
  });

  test('a live Unix socket looks stale on another host', async () => {
    const script = `
      h1,h2: from socket import *
      h1: stream = socket(AF_UNIX); stream.bind('local'); stream.listen()
      h1: datagram = socket(AF_UNIX, SOCK_DGRAM); datagram.bind('datagram')
      h2: stream = socket(AF_UNIX); stream.bind('remote'); stream.listen()
      h2: moved = socket(AF_UNIX); moved.bind('new'); os.rename('new', 'moved'); moved.listen()
      h1,h2: socket(AF_UNIX).connect('local')
      h1,h2: _ = socket(AF_UNIX, SOCK_DGRAM).sendto(b'x', 'datagram')
      h1,h2: socket(AF_UNIX).connect('remote')
      h1,h2: socket(AF_UNIX).connect('moved')`;
    const refused = ['h2', 'h2', 'h1', 'h1'].map((host) => `${host}: ECONNREFUSED`);
    expect(await lockstep(script)).toEqual(refused);
  });
}

function testWrites({ lockstep }: SshSessions): void {
  test('a message to a third host overtakes a write', async () => {
    const script = `
      h2,h3: from socket import *; file = open('file', 'wb', 0); address = ('10.77.0.13', 5432)
      h3: server = create_server(address)
      h2: file.write(b'data'); create_connection(address).send(b'written')
      h3: server.accept()[0].recv(100), open('file').read()
      h2: file.close()
      h3: open('file').read()`;
    expect(await lockstep(script)).toEqual(["h3: (b'written', '')", 'h3: data']);
  });

  test('a write error is reported late, and does not protect other files', async () => {
    // stat starts writeback, so that the next write finds the error.
    const script = `
      h2: open('old', 'w').close()
      h2: a, b = (open(f'../full/{name}', 'wb', 0) for name in 'ab')
      h2: a.write(bytes(100000)), b.write(bytes(100000))
      h2: os.fsync(a)
      h2: b.close()
      h2: a.write(bytes(100000)); os.stat(a.name)
      h2: a.write(bytes(1))
      h2: del a
      h2: os.system('setsid -w sh -c "echo new >../full/c && rm old"'), os.listdir()
      h2: _ = os.system('rm ../full/[abc]')`;
    expect(await lockstep(script)).toEqual([
      'h2: (100000, 100000)',
      'h2: ENOSPC',
      'h2: ENOSPC',
      'h2: ENOSPC',
      'h2: (0, [])',
    ]);
  });

  test("sync and syncfs skip the caller's writes, but do flush the command's", async () => {
    const script = `
      h1,h2: file = open(os.uname().nodename, 'wb', 0); file.write(b'data')
      h2: os.system('sync && sync -f .')
      server: os.stat('h1').st_size, os.stat('h2').st_size`;
    expect(await lockstep(script)).toEqual(['h2: 0', 'server: (0, 4)']);
  });
}

const mapFile = `import mmap; file = open('file', 'r+b', 0); memory = mmap.mmap(file.fileno(), 0)`;
const createFile = `with open('file', 'wb') as file: file.write(bytes(1))`;

function testMappings({ lockstep }: SshSessions): void {
  test('SQLite in WAL mode loses a committed row', async () => {
    // After the checkpoint, h2 overwrites the start of the log, where h1 still reads the old page.
    const script = `
      h1,h2: import sqlite3; db = sqlite3.connect('db'); run = db.executescript; run('pragma synchronous=normal')
      h1: _ = run('create table t(x); pragma journal_mode=wal; insert into t values (1); pragma wal_checkpoint')
      h2: _ = run('insert into t values (2)')
      h1: _ = run('insert into t values (3)')
      h1: db.execute('select x from t').fetchall()
      h1,h2: db.close()`;
    expect(await lockstep(script)).toEqual(['h1: [(1,), (3,)]']);
  });

  test('a file that another host has mapped is stale, and a counter in it loses updates', async () => {
    const script = `
      h1: ${createFile}
      h1: os.utime('file', (0, 0))
      h1,h2: ${mapFile}
      h1: memory[0] += 1
      h2: memory[0]
      h3: os.stat('file').st_mtime, open('file', 'rb').read()[0]
      h2: memory[0] += 1
      h1,h2: memory.flush(); memory.close(); file.close()
      server: open('file', 'rb').read()[0]`;
    expect(await lockstep(script)).toEqual(['h2: 0', 'h3: (0.0, 0)', 'server: 1']);
  });

  test('a change that keeps the size and the ctime is missed until the file is touched', async () => {
    const script = `
      server: ${createFile}
      server: ${mapFile}; memory[0] = 1
      h2: open('file', 'rb').read()[0]
      server: memory[0] = 2; memory.close(); file.close()
      server,h2: open('file', 'rb').read()[0]
      server: _ = os.system('touch file')
      h2: open('file', 'rb').read()[0]`;
    expect(await lockstep(script)).toEqual(['h2: 1', 'server: 2', 'h2: 1', 'h2: 2']);
  });
}

function testLostCommands({ shell }: SshSessions): void {
  test('make keeps an incomplete target that is precious, a directory, or whose errors it ignores', async () => {
    // Creating a file invalidates h1's negative lookups, which would hide the target from make.
    const script = `cat >Makefile <<'END'
.DELETE_ON_ERROR:
.PRECIOUS: precious
killed = $(SSH) h2 'cd $(CURDIR) && $1; kill -KILL $$$$' || { : >$@.failed; exit 1; }
ordinary precious: ; $(call killed,echo half >$@)
directory: ; $(call killed,mkdir $@)
ignored: ; -$(call killed,echo half >$@)
END
      make -sk ordinary precious directory ignored 2>&1 | grep -o 'Deleting.*'
      make precious directory ignored`;
    const kept = ['precious', 'directory', 'ignored'].map(
      (name) => `make: '${name}' is up to date.`,
    );
    expect(await shell(script)).toEqual(["Deleting file 'ordinary'", ...kept]);
  });

  test('a lost command leaves a checkpoint partially overwritten', async () => {
    // The command kills its sshd, and then dies of SIGPIPE when it prints its progress.
    const script = `echo old >checkpoint
      SSH="$SSH -S none" on 'exec 3>checkpoint; flock 3; echo first half >&3
        kill -KILL $PPID; while echo progress; do :; done; echo second half >&3' >/dev/null 2>&1
      echo $?; flock checkpoint cat checkpoint`;
    expect(await shell(script)).toEqual(['255', 'first half']);
  });

  test("a canceled command overwrites its successor's output, and other commands read that", async () => {
    const script = `mkfifo started go finished
      $SSH -S none h2 "cd $PWD || exit; echo; : <go; echo late >result; : >finished" >started &
      read line <started
      ${cut('10.77.0.12')}; kill -KILL $!; wait; echo new >result; ${mend('10.77.0.12')}
      on ': >go; : <finished; cat result'; cat result`;
    expect(await shell(script)).toEqual(['late', 'late']);
  });
}

function testOutages({ lockstep }: SshSessions): void {
  test("a killed process's write still completes, and another process saves its mapped data", async () => {
    // h2 cannot reach the server, so the child is killed while its synchronous write is blocked.
    const script = `
      h2: mender = os.popen('read line; ${mend('10.77.0.2')}', 'w')
      h2: ${createFile}
      h2: ${mapFile}; memory[0] = 1; result = os.open('result', os.O_WRONLY | os.O_CREAT | os.O_SYNC)
      h2: os.write(result, b'old'); os.system('${cut('10.77.0.2')}')
      h2: if not (pid := os.fork()): memory[0] = 2; os.pwrite(result, b'late', 0); os._exit(0)
      h2: while open(f'/proc/{pid}/stat').read().split()[2] != 'D': os.sched_yield()
      h2: os.kill(pid, 9)
      server: os.stat('result').st_size
      h2: print(file=mender); mender.close(); os.fsync(result); memory.flush()
      h2: os.wait()[1]
      server: open('result').read(), open('file', 'rb').read()[0]`;
    expect(await lockstep(script)).toEqual(['server: 3', 'h2: 9', "server: ('late', 2)"]);
  });

  test('a process that outlives its NFS lease loses its writes and locks', async () => {
    // The server is told to expire the lease, which would otherwise take an outage of 90 s.
    const script = `
      h1,h2: from fcntl import *; file = open('file', 'wb', 0)
      h2: flock(file, LOCK_EX); file.write(b'data')
      h1: flock(file, LOCK_EX | LOCK_NB)
      server: _ = os.system('echo expire >$(dirname $(grep -l " h2" /proc/fs/nfsd/clients/*/info))/ctl')
      h1: flock(file, LOCK_EX)
      h2: file.close()
      server: os.stat('file').st_size`;
    expect(await lockstep(script)).toEqual(['h1: EAGAIN', 'h2: EIO', 'server: 0']);
  });
}

function testHostState({ shell, lockstep }: SshSessions): void {
  test('rm --one-file-system enters another disk that the host has not used yet', async () => {
    const script = `
      server: os.makedirs('tree/disk'); os.system('mount -t tmpfs tmpfs tree/disk; : >tree/disk/precious')
      server: _ = os.system('/usr/sbin/exportfs -o rw,no_root_squash,insecure,fsid=100 "*:$PWD/tree/disk"')
      server,h2: _ = subprocess.getoutput('rm -rf --one-file-system tree'); left = os.listdir('tree/disk')
      server,h2: left`;
    expect(await lockstep(script)).toEqual(["server: ['precious']", 'h2: []']);
  });

  test("an ordinary user's copy loses a file's capabilities", async () => {
    const script = `
      server: os.chmod('.', 0o777); open('file', 'w').close()
      server: os.setxattr('file', 'security.capability', bytes([1, 0, 0, 2, 0, 32]) + bytes(14))
      h2: os.system('setpriv --reuid 1000 --clear-groups cp -a file copy')
      server: os.listxattr('file'), os.listxattr('copy')`;
    expect(await lockstep(script)).toEqual(['h2: 0', "server: (['security.capability'], [])"]);
  });

  test('the PID file of a live process looks stale on another host', async () => {
    // An unrelated process on h2 may have the same PID, in which case the test tries another.
    const script = `for attempt in $(seq 100); do
        sleep 600 & echo $! >pid
        result=$(on 'kill -0 $(cat pid)' 2>&1)
        kill $! && [ "$result" ] && echo "$result" && break
      done`;
    expect(await shell(script)).toEqual([expect.stringContaining('No such process')]);
  });

  test('a lock on a directory or on a file in /usr does not exclude another host', async () => {
    const script = `exec 3>file 4<. 5</usr/bin/env; flock 3; flock 4; flock 5
      try='for path in file . /usr/bin/env; do flock -n $path true && echo granted || echo busy; done'
      echo $(eval "$try"); echo $(on "$try")`;
    expect(await shell(script)).toEqual(['busy busy busy', 'busy granted granted']);
  });

  test('output to /dev/shm or /run stays on the remote host', async () => {
    const script = `list='find /dev/shm /run -name result'
      on "echo >/dev/shm/result; echo >/run/result; $list"; echo local; $list`;
    expect(await shell(script)).toEqual(['/dev/shm/result', '/run/result', 'local']);
  });
}

function testDescriptors({ shell }: SshSessions): void {
  test('redirected output is a pipe, so a command notices neither a full disk nor its own output', async () => {
    const script = `on 'stat -Lc %F /proc/self/fd/1' >type; cat type
      mkdir d; echo data >d/file; on 'tar -cf - --remove-files d' >/dev/full 2>&1
      echo data >all; cat all 2>&1 >>all; on 'test ! -e d && cat all' >>all; cat all`;
    const refusal = 'cat: all: input file is output file';
    expect(await shell(script)).toEqual(['fifo', refusal, 'data', 'data']);
  });

  test('inherited files are not passed on, so a script loses its output and its lock', async () => {
    const script = `on 'echo text >&3; flock 9; echo continued' 3>>log 9>lock 2>errors
      echo $?; grep -c 'Bad file descriptor' errors; wc -c <log`;
    expect(await shell(script)).toEqual(['continued', '0', '2', '0']);
  });

  test('ssh returns before a background process with redirected output has finished', async () => {
    const script = `mkfifo go; on '(: <go; echo done >result) >/dev/null 2>&1 &'; echo $? $(ls); on ': >go'`;
    expect(await shell(script)).toEqual(['0 go']);
  });

  test('such a process loses its output to an inherited pipe', async () => {
    const script = `mkfifo go done; job='(: <go; echo text >&3; : >done) >/dev/null 2>&1 &'
      try() { $1 "$job" 3>&1; echo $?; $1 ': >go; : <done'; }
      try eval | xargs; try on | xargs`;
    expect(await shell(script)).toEqual(['0 text', '0']);
  });

  test('such a process sees the end of its input, although the writer is still there', async () => {
    const script = `mkfifo input done; exec 8<>input
      on 'exec 4<&0; (cat <&4; echo $? >done) >/dev/null 2>&1 &' <input; echo $?; on 'cat done' </dev/null`;
    expect(await shell(script)).toEqual(['0', '0']);
  });

  test('ssh reads ahead from a pipe or a here-document on standard input', async () => {
    // The command reads a line, so that it cannot exit before ssh has read anything.
    const script = `loop() { while read item; do $1 'read line'; printf $item; done; echo; }
      seq 4 | loop eval; seq 4 | loop on; loop on <<END
$(seq 4)
END`;
    expect(await shell(script)).toEqual(['13', '1', '1']);
  });
}

/** The project is in /var/tmp, which the hosts do not share. */
function testCopies({ shell, lockstep }: SshSessions): void {
  const options = { tags: ['rsync'] };

  test(
    'a copied project gets the packages, paths and output directories of its host',
    options,
    async () => {
      const script = `cd $(mktemp -d -p /var/tmp); mkdir project; export HOME=$PWD
      site=$(/usr/bin/python3 -m site --user-site); mkdir -p $site; : >$site/mine.py
      echo "/usr/bin/python3 -c 'import mine' 2>/dev/null; echo \\$?; echo >$PWD/result" >project/run
      rsync -aR -e "$SSH" $PWD/project h2:/; on "HOME=$PWD sh project/run"; ls; sh project/run`;
      expect(await shell(script)).toEqual(['1', 'project', '0']);
    },
  );

  test(
    'rsync misses a write through a memory map on tmpfs, and one to a file that it replaces',
    options,
    async () => {
      const script = `
      h2: os.chdir(subprocess.getoutput('mktemp -d -p /var/tmp'))
      h2: ${createFile}
      h2: ${mapFile}; memory[0] = 1; os.system('rsync -a file copy')
      h2: memory[0] = 2; memory.close(); os.system('rsync -a file copy')
      h2: open('copy', 'rb').read()[0]
      h2: os.system('echo upload >new; rsync -a new file'); file.write(b'result')
      h2: open('file').read().strip()`;
      expect(await lockstep(script)).toEqual(['h2: 1', 'h2: upload']);
    },
  );
}
