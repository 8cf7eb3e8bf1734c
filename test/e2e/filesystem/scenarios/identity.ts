/**
 * Tests that file operations use the caller's current credentials, and that access decisions, owners
 * and ACLs are right for every ID, whether or not the node has uidmap. anna is a member of `crew`
 * and `big`, but not of `far`. `big`, `far` and the user `dora` have IDs above 65535.
 */
import { afterAll, beforeAll, describe } from 'vitest';
import type { Scenario, ScenarioLab } from '../../../fixtures/scenario-lab.ts';

/** Defines the tests. */
export default function testIdentity(lab: ScenarioLab): void {
  describe('IDs', { tags: ['acl'] }, () => {
    beforeAll(async () => {
      for (const name of ['setfacl', 'getfacl']) await lab.addProgram(name);
      await lab.runAsRoot('h1', addAccounts);
    });
    afterAll(() => lab.runAsRoot('h1', removeAccounts));

    lab.compare(credentials);
    describe('with uidmap', () => {
      lab.compare(withAgent('uidmap', [...common, ...withUidmap]));
      lab.compare(withAgent('uidmap', otherCallers));
    });
    describe('without uidmap', () => {
      beforeAll(() => lab.runAsRoot('h2', 'mv /usr/bin/newuidmap /usr/bin/newuidmap.off'));
      afterAll(() => lab.runAsRoot('h2', 'mv /usr/bin/newuidmap.off /usr/bin/newuidmap'));
      lab.compare(withAgent('single', [...common, ...otherCallers].map(ignoreNotices)));
      lab.compare(withAgent('single', withoutUidmap));
      lab.compare(withAgent('placement', [placement]));
    });
    describe('as root', () => lab.compare(withAgent('root', asRoot), { user: 'root' }));
  });
}

const addAccounts = `groupadd -g 2001 crew; groupadd -g 300000 big; groupadd -g 300001 far
  usermod -aG crew,big anna; groupadd -g 400001 dora; useradd -l -m -u 400000 -g dora -G big dora
  cp -r ~anna/.ssh ~dora; sed -i 's|/home/anna|/home/dora|; 1i User anna' ~dora/.ssh/config; chown -R dora: ~dora`;
const removeAccounts = `userdel -rf dora
  for group in crew big far; do groupdel $group; done`;

/** Gives the scenarios an agent, and so a mount, of their own. */
function withAgent(name: string, scenarios: readonly Scenario[]): Scenario[] {
  const prefix = `export DSH_AGENT=/tmp/${name}-$UID.sock DSH_AGENT_IDLE=10\n`;
  return scenarios.map((scenario) => ({ ...scenario, script: prefix + scenario.script }));
}

/** Filters the notices about substitutes out of a scenario's standard error. */
function ignoreNotices(scenario: Scenario): Scenario {
  const filter = "grep -v '^dsh: .* set up uidmap there' >&2";
  return { ...scenario, script: `{ { ${scenario.script}\n} 2>&1 >&8 8>&- | ${filter}; } 8>&1` };
}

const credentials: readonly Scenario[] = [
  {
    title: 'a command has the groups of its caller, not those of the agent',
    setup: 'install -d -m 2770 -g big team',
    script: `export DSH_AGENT=$PWD/agent.sock DSH_AGENT_IDLE=3
      probe="$on sh -c 'id -Gn; touch team/f 2>/dev/null; echo \\$?; mktemp -p . | xargs stat -c %G'"
      login() { as_root setpriv --reuid anna "$@" sh -c "$probe"; }
      login --regid anna --groups big; login --regid anna --clear-groups; login --regid big --groups anna`,
    expected: 'anna big\n0\nanna\nanna\n1\nanna\nbig anna\n0\nbig\n',
  },
  {
    title: 'access is right for a member of more groups than an ID map can hold',
    setup: 'install -d -m 2770 -g 1000800 team',
    script: `export DSH_AGENT=$PWD/agent.sock DSH_AGENT_IDLE=3
      as_root setpriv --reuid anna --regid anna --groups $(seq -s, 1000000 2 1000800) \\
        sh -c "$on touch team/f; stat -c %g team/f"`,
    expected: '1000800\n',
    expectedThroughDsh: /^1000800\ndsh: .* substitute .*\n$/,
  },
];

/** Prints what access(2) predicts and what open, rename and unlink do for each file. */
const accessMatrix = `import os, sys
def can(call, *arguments):
    try: call(*arguments)
    except OSError: return False
    return True
for top in sys.argv[1:]:
    for name in sorted(os.listdir(top)):
        path = f'{top}/{name}'
        opens = [can(lambda: os.close(os.open(path, flag))) for flag in (os.O_RDONLY, os.O_WRONLY)]
        print(path, [os.access(path, bit) for bit in (4, 2, 1)], opens, can(os.rename, path, path + '+'), can(os.unlink, path + '+'))`;

const teamFiles = `install -d -m 2770 -g big team; install -d -o anna plain
  for file in {team,plain}/{f,g,h,i,j,k}; do echo a >$file; chown anna:crew $file; chmod 660 $file; done`;

const common: readonly Scenario[] = [
  {
    title: 'access(2), open, rename and unlink agree for all owners, groups, modes and ACLs',
    setup: `cat >matrix.py <<'END'\n${accessMatrix}\nEND
      mkdir one; cd one; install -d -o anna own; install -d -m 2770 -g big team; install -d -m 1777 sticky; mkdir closed
      for name in {own,team,sticky,closed}/{anna,ben,dora}:{crew,big,far}:{600,644,660,606,754}; do
        IFS=/: read _ owner group mode <<<$name; : >$name; chown $owner:$group $name; chmod $mode $name
      done
      for acl in u:anna:rw u:anna:- g:big:r g:far:rw u:dora:rwx; do for top in *; do
        install -m 604 -o ben /dev/null $top/$acl; setfacl -m $acl $top/$acl
      done; done; cp -a ../one ../two`,
    script: `diff <(cd one; python3 ../matrix.py *) <(cd two; $on python3 ../matrix.py * | tee ../out); wc -l <out`,
    expected: '200\n',
  },
  {
    title: 'a directory is usable through a large group or an ACL',
    setup: `install -d -m 2770 -g big team; install -d -m 700 -o dora opened; setfacl -m u:anna:rwx opened
      install -d -m 750 -g crew listed; touch listed/f`,
    script: `$on sh -ec 'for top in team opened; do cd $top; echo a >f; echo b >>f; ln f g; mkdir d; mv f d; cd ..; done; ls listed'
      stat -c %n:%U:%G team/g opened/g`,
    expected: 'f\nteam/g:anna:big\nopened/g:anna:anna\n',
  },
  {
    title: 'tools that rewrite a file keep its group',
    setup: teamFiles,
    script: `for top in team plain; do (cd $top
        $on sh -ec 'sed -i s/a/b/ f; sed -i.bak s/a/b/ g; perl -pi -e s/a/b/ h; perl -pi.bak -e s/a/b/ i
          vi -es -c "set nocp backupskip= backupcopy=no" -c s/a/b/ -c wq j
          python3 -c "import os; s = os.stat(\\"k\\"); f = open(\\"n\\", \\"w\\"); os.fchown(f.fileno(), s.st_uid, s.st_gid); os.chmod(\\"n\\", s.st_mode); os.rename(\\"n\\", \\"k\\")"'
        stat -c %G:%a * | uniq -c); done`,
    expected: '      8 crew:660\n      8 crew:660\n',
  },
  {
    title: 'an existing file keeps its own group when it is moved over another',
    setup: teamFiles,
    script: `touch f g; $on sh -ec 'mv plain/f f; sed -i s/a/b/ plain/g; mv plain/g g'; stat -c %G f g`,
    expected: 'crew\ncrew\n',
  },
  {
    title: 'a rewritten file does not get the group of its setgid directory',
    setup: teamFiles,
    script: `cd team; chgrp anna f g; $on sh -ec 'sed -i s/a/b/ f; sed -i.bak s/a/b/ g'; stat -c %G f g`,
    expected: 'anna\nanna\n',
  },
  {
    title: "another user's file can be removed once its directory allows that",
    setup: 'install -d -o dora -g big team; touch team/f; chown dora:far team/f',
    script: `$on rm -f team/f 2>/dev/null; echo $?; as_root chmod g+w team; $on rm -f team/f; ls team`,
    expected: '1\n',
  },
  {
    title: "rewriting another user's file keeps its mode and group",
    setup: 'echo a >f; chown dora:big f; chmod 644 f',
    script: `$on sed -i s/a/b/ f; stat -c %U:%G:%a f`,
    expected: 'anna:big:644\n',
  },
  {
    title: 'a default ACL takes the place of the umask',
    setup: 'install -d -o anna team; setfacl -d -m g::rwx,g:far:rwx,o::- team',
    script: `umask 027; $on sh -ec 'for top in team .; do touch $top/f; mkdir $top/d; mkfifo $top/p; done'
      echo $(stat -c %a team/[dfp] [dfp]); getfacl -c team/f | grep far`,
    expected: '770 660 660 750 640 640\ngroup:far:rwx\t#effective:rw-\n',
  },
  {
    title: 'copying and rewriting keep ACLs that differ only in their IDs',
    script: `mkdir tree; for id in u:dora u:ben g:far g:crew; do echo a >tree/$id; setfacl -m $id:rw tree/$id; done
      setfacl -d -m g:far:rx tree; list() { (cd $1; getfacl . *); }; list tree >before
      $on sh -ec 'cp -a tree copy; sed -i s/a/b/ tree/*'; list tree | diff before -; list copy | diff before -
      $on ls -l tree | grep -c '^-rw-rw-r--+'`,
    expected: '4\n',
  },
  {
    title: 'a change of an ACL applies at once, on either node',
    setup: 'echo text >f; chmod 600 f',
    script: `read_it() { $on cat f 2>/dev/null || echo denied; }
      read_it; as_root setfacl -m u:anna:r f; read_it; as_root setfacl -m u:anna:- f; read_it
      mkdir d; $on sh -c 'setfacl -d -m o::- d; touch d/f; setfacl -m g::rwx d; stat -c %a d d/f'`,
    expected: 'denied\ntext\ndenied\n775\n640\n',
  },
  {
    title: 'user attributes can be set, read, listed, copied and removed',
    script: `touch f; attributes() { "$@" python3 -c 'import os; print({n: os.getxattr("f", n) for n in sorted(os.listxattr("f"))})'; }
      attributes $on; python3 -c 'import os; os.setxattr("f", "user.a", b"local")'; attributes $on
      $on python3 - <<'END'
import errno, os
def error(call, *arguments):
    try: call(*arguments)
    except OSError as e: return errno.errorcode[e.errno]
os.setxattr('f', 'user.b', b'\\0\\xff'); os.setxattr('f', 'user.c', b''); os.removexattr('f', 'user.a')
print(error(os.getxattr, 'f', 'user.a'), error(os.setxattr, 'f', 'user.b', b'', os.XATTR_CREATE),
      error(os.setxattr, 'f', 'user.d', b'', os.XATTR_REPLACE), error(os.setxattr, 'f', 'trusted.a', b''))
END
      $on sh -c 'cp -a f g; mv g f'; attributes`,
    expected: `{}\n{'user.a': b'local'}\nENODATA EEXIST ENODATA EPERM\n{'user.b': b'\\x00\\xff', 'user.c': b''}\n`,
  },
  {
    title: 'writing, truncating and chown clear the setuid and setgid bits',
    setup: `for name in write truncate chown other; do echo a >$name; chown anna: $name; done
      chown ben other; chmod 6777 *`,
    script: `$on sh -c 'echo b >>write; truncate -s0 truncate; chown : chown; echo b >>other; echo $(stat -c %a *)'
      echo $(stat -c %a *)`,
    expected: '777 777 777 777\n777 777 777 777\n',
  },
];

const withUidmap: readonly Scenario[] = [
  {
    title: 'tools that copy a tree keep the groups of its files',
    setup: `install -d -o anna -g crew tree tree/sub; cd tree; touch one two sub/three; ln -s one link
      chown -h anna:crew * sub/*; chgrp big two; chgrp anna sub/three; touch -d 2020-01-01 . sub *[eo] sub/three`,
    script: `mount_tmpfs disk 1m; list() { (cd $1; find . ! -type l -printf '%p %g %m\\n' | sort); }
      $on sh -ec 'cp -a tree copied; rsync -a tree/ synced; cp -a tree moved; mv moved disk; cp -p tree/two two.old; cp tree/one one; touch -r tree/one one'
      for copy in copied synced disk/moved; do diff <(list tree) <(list $copy); done; stat -c %G one two.old`,
    expected: 'anna\nbig\n',
  },
  {
    title: 'overwriting a file in place gives it the group that it gets locally',
    setup: teamFiles,
    script: `cd plain; touch copy; chmod 640 f
      $on sh -ec 'cp -p f copy; vi -es -c "set nocp backupskip= backupcopy=yes" -c s/a/b/ -c wq g'; stat -c %G copy g`,
    expected: 'crew\ncrew\n',
  },
  {
    title: 'asking for attributes that a file lacks costs no round trip',
    setup: 'touch f',
    // A request has more than 40 bytes, so forwarding one kind of them would add over 80,000.
    script: `received() {
        for process in $(as_root grep -lsz "^DSH_AGENT=$DSH_AGENT" /proc/[0-9]*/environ); do
          ! grep -qsz '^serve$' \${process%/*}/cmdline || as_root grep rchar \${process%/*}/io
        done | tr -dc 0-9
      }
      ask='import os, sys
for _ in range(int(sys.argv[1])):
    os.listxattr("f")
    for name in "user.a", "system.posix_acl_access", "security.capability":
        try: os.getxattr("f", name)
        except OSError: pass'
      $on python3 -c "$ask" 1; before=$(received); $on python3 -c "$ask" 2000
      [ -z "$on" ] || (( before > 0 && $(received) - before < 40000 )); echo $?`,
    expected: '0\n',
  },
  {
    title: 'chgrp and setfacl work with the groups of the caller, and with substitutes',
    setup: 'touch model; chown dora:far model',
    script: `touch f; $on sh -c 'chgrp big f; stat -c %G f; setfacl -m g:big:r,u:ben:r,u:$(stat -c %u model):w f'
      getfacl -c f | grep -E '^(user|group):[a-z]'`,
    expected: 'big\nuser:ben:r--\nuser:dora:-w-\ngroup:big:r--\n',
  },
];

const withoutUidmap: readonly Scenario[] = [
  {
    title: 'each command that opens or creates a file with a substitute group gets one notice',
    setup: teamFiles,
    script: `touch own; count() { $on "$@" 2>&1 | grep -c '^dsh: .* substitute .* uidmap '; }
      count cp -p plain/f plain/g .; count cp -p plain/f copy; count tar cf archive plain; count cp -p own team
      $on sh -c 'cp -p own other; sed -i s/a/b/ other; gzip other'; chgrp crew own; count cat own`,
    expected: '0\n0\n0\n0\n0\n',
    expectedThroughDsh: '1\n1\n1\n1\n1\n',
  },
  {
    title: 'a new file keeps the group of the one that it replaces, whatever its mode',
    setup: teamFiles,
    script: `cd plain; $on sh -c 'echo b >new; mv new f; echo c >new'; stat -c %G f new`,
    expected: 'anna\nanna\n',
    expectedThroughDsh: /^crew\nanna\ndsh: kept the previous group of \S+\/f, .*\n$/,
  },
  {
    title: 'an explicit change of the group either works or fails visibly',
    script: `touch f g; chgrp crew f; $on chgrp anna f 2>&1 | grep -c uidmap; $on chgrp crew g 2>/dev/null; echo $? $(stat -c %G f g)`,
    expected: '0\n0 anna crew\n',
    expectedThroughDsh: '1\n1 crew anna\n',
  },
  {
    title: 'an ID that stat reported is not written back',
    script: `touch f; chgrp crew f; $on sh -c 'chown $(stat -c %u:%g f) f' 2>/dev/null; echo $? $(stat -c %G f)`,
    expected: '0 crew\n',
  },
  {
    title: 'an ACL that getfacl reported is not written back',
    script: `touch f; setfacl -m u:dora:rw f
      $on sh -c 'getfacl f | setfacl --set-file=- f' 2>/dev/null; echo $?; getfacl -c f | grep '^user:[a-z]'`,
    expected: '0\nuser:dora:rw-\n',
    expectedThroughDsh: '1\nuser:dora:rw-\n',
  },
];

const placement: Scenario = {
  title: "placement skips the node only in another group's directory",
  setup: `${teamFiles}; chgrp crew plain`,
  script: `for directory in team . plain /tmp; do
      (cd $directory; \${on:+dsh -x h1} hostname 2>&1 | grep -oE '^h.$|cannot map the group')
    done; cd team; $on hostname
    for i in $(seq 8); do \${on:+dsh} hostname & done | uniq`,
  expected: 'h1\n'.repeat(6),
  expectedThroughDsh: 'cannot map the group\nh2\ncannot map the group\nh2\nh2\nh1\n',
};

const otherCallers: readonly Scenario[] = [
  {
    title: 'a caller with large IDs logs in to the node as another user',
    parent: '/tmp',
    setup: 'chown dora: .; install -d -m 2770 -g big team; echo a >team/f; chmod 660 team/f',
    script: `as_root setpriv --reuid dora --regid dora --init-groups env HOME=/home/dora DSH_AGENT=$PWD/agent.sock \\
      sh -c "$on sh -ec 'id -un; sed -i s/a/b/ team/f; touch g'; stat -c %U:%G team/f g"`,
    expected: 'dora\ndora:big\ndora:dora\n',
  },
  {
    title: 'root logs in to the node as an ordinary user',
    user: 'root',
    setup:
      'install -d -m 700 -o dora private; echo a >private/f; chown dora:far private/f; chmod 640 private/f',
    script: `DSH_RSH='ssh -l anna' $on sh -ec 'cd private; echo b >>f; sed -i.bak s/a/c/ f; touch h'; stat -c %U:%G:%a private/*`,
    expected: 'dora:far:640\ndora:far:640\nroot:root:644\n',
  },
];

const asRoot: readonly Scenario[] = [
  {
    title: "another user's write clears the setuid bit of root's file",
    script: `echo a >f; chmod 6777 f; $on setpriv --reuid ben --regid ben --clear-groups sh -c 'echo b >>f; stat -c %a f'; stat -c %a f`,
    parent: '/tmp',
    expected: '777\n777\n',
  },
  {
    title: 'a node cannot set security or trusted attributes',
    script: `touch f; for name in security.a trusted.a; do
        $on python3 -c "import os; os.setxattr('f', '$name', b'')" 2>/dev/null; echo $?
      done; python3 -c 'import os; print(len(os.listxattr("f")))'`,
    expected: '0\n0\n2\n',
    expectedThroughDsh: '1\n1\n0\n',
  },
];
