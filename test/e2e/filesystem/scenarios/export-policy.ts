/** Tests the export policy from a user's point of view: what works, what fails, and what dsh says. */
import { expect, test } from 'vitest';
import type { Scenario, ScenarioLab } from '../../../fixtures/scenario-lab.ts';

/** Defines the tests. They use ben's home directory, because they change its start-up files. */
export default function testExportPolicy(lab: ScenarioLab): void {
  lab.compare([...usable, ...refused], { user: 'ben' });
  lab.compare(asRoot, { user: 'root' });

  test("leaves no owner-only file on the node's disk", async () => {
    const script = `for i in $(seq 20); do echo "print('public-marker')" >$i.py; done
      (umask 077; echo unopened-marker >.env; echo opened-marker >key)
      $on grep -rl --include='*.py' nothing .; $on cat key
      $on sh -c 'umask 077; yes written-marker | head -c 4M >written; cksum written >/dev/null'`;
    expect(await lab.runThroughDsh(script, { user: 'ben' })).toBe('opened-marker\n');
    const search = "cat /var/tmp/dsh-$(id -u ben)/files/*/* | grep -ao '[a-z]*-marker' | sort -u";
    expect(await lab.runAsRoot('h2', search)).toBe('public-marker');
  });

  test('answers a login on the node only while a process runs in the mount', async () => {
    const script = `intrude() {
        ssh h2 "for p in \\$(grep -ls 'fuse.dsh' /proc/[0-9]*/mounts | cut -d/ -f3); do
          nsenter -t \\$p -U -m --preserve-credentials cat $PWD/$1; done" 2>/dev/null | sort -u
      }
      $on sh -c 'setsid sh -c "until [ -e stop ]; do sleep 0.1; done; echo >stopped" <&- >&- 2>&- &'
      echo during >a; intrude a; touch stop; wait_for test -e stopped
      is_closed() { name=$RANDOM$RANDOM; echo x >$name; [ -z "$(intrude $name)" ]; }
      wait_for is_closed; echo after >b; intrude b; $on cat b /proc/self/comm; intrude c
      echo again >c; intrude c; $on cat c`;
    expect(await lab.runThroughDsh(script, { user: 'ben' })).toBe('during\nafter\ncat\nagain\n');
  });
}

/** Returns the line with which dsh reports a refusal. */
function refusal(verb: string, path: string): string {
  return `dsh: remote commands may not ${verb} ${path}; to permit it, pass --allow ${path} or add it to DSH_ALLOW\n`;
}

const usable: readonly Scenario[] = [
  {
    title: 'copies and removes project files that have the names of secrets',
    script: `mkdir -p p/fx/.aws; touch p/fx/x p/fx/.aws/config; (umask 077; echo a >p/fx/.netrc)
      $on sh -c 'cp -a p q && tar -c p | tar -t | wc -l && diff -r p q && rm -r p
        cd $(mktemp -d) && mkdir .gnupg && echo b >.netrc && cat .netrc'; cat q/fx/.netrc`,
    expected: '6\nb\na\n',
  },
  {
    title: 'a command uses what it creates under a dot-name, with umask 077',
    script: `umask 077; $on sh -c 'mkdir -p ~/.new/a; cd ~/.new; echo 1 >a/t; mv a b; chmod 400 b/t; cat b/t'
      $on sh -c 'cat ~/.new/b/t; rm -rf ~/.new'`,
    expected: '1\n1\n',
  },
  {
    title: 'the repository, the environment and caches are usable under dot-names, with umask 077',
    script: `umask 077; mkdir -p ~/.w/repo/{.git,src} ~/.e/bin ~/.e/lib ~/.v ~/.cache/t; cd ~/.w/repo/src
      echo 1 >../top; echo 2 >~/.e/lib/f; echo 3 >~/.v/f; echo 4 >~/.cache/t/f
      echo 'cat ../top ~/.e/lib/f ~/.v/f ~/.cache/t/f ~/.gitconfig' >~/.e/bin/tool; chmod +x ~/.e/bin/tool
      echo 5 >~/.gitconfig; PATH=~/.e/bin:$PATH VIRTUAL_ENV=~/.v $on sh -c tool; rm -r ~/.[wev] ~/.gitconfig`,
    expected: '1\n2\n3\n4\n5\n',
  },
  {
    title: 'a protected file can be passed on stdin',
    script: `echo s >~/.pgpass; $on cat <~/.pgpass; rm ~/.pgpass`,
    expected: 's\n',
  },
  {
    title: 'a batch job runs its script, starts a step and submits another job',
    script: `PATH=/usr/local/lib/dsh/bin/slurm:$PATH; cd $(mktemp -d)
      sbatch -Q -W -o out -w h$((\${#on} ? 2 : 1)) --wrap 'srun echo step; squeue -h -o %T; sbatch -Q -W -o out2 --wrap "echo inner"' >/dev/null
      cat out out2`,
    expected: 'step\nRUNNING\ninner\n',
  },
  {
    title: 'directories can be setgid, and a setuid file can lose permissions',
    script: `mkdir d; touch f; chmod 4755 f; $on sh -c 'chmod g+s d; mkdir d/e; chmod o-rx f'; stat -c %a d d/e f`,
    expected: '2755\n2755\n4750\n',
  },
  {
    title: 'ssh uses a forwarded agent, although it cannot create its control socket',
    script: `eval $(ssh-agent) >/dev/null; ssh-add -q
      ssh-keygen -yf ~/.ssh/id_ed25519 >~/.ssh/id_ed25519.pub
      $on \${on:+-e 'ssh -A'} ssh -o ControlMaster=auto -o ControlPath=~/.ssh/control h1 uname -n 2>/dev/null
      ssh-agent -k >/dev/null`,
    expected: 'h1\n',
  },
];

const refused: readonly Scenario[] = [
  {
    title: 'lists a secret, refuses to open it, names it once, and obeys --allow and DSH_ALLOW',
    script: `mkdir -p ~/.cache/huggingface; cd ~/.cache/huggingface; echo t >token
      try='ls; stat -c %s token; for i in 1 2; do (exec <token) 2>/dev/null || echo refused; done'
      $on sh -c "$try" 2>&1 >out; cat out; $on \${on:+--allow token} cat token
      DSH_ALLOW=~/.cache/huggingface/token $on cat token; $on \${on:+-q} cat token 2>/dev/null; rm -r $PWD`,
    expected: 'out\ntoken\n2\nt\nt\nt\n',
    expectedThroughDsh: `${refusal('read', '/home/ben/.cache/huggingface/token')}out\ntoken\n2\nrefused\nrefused\nt\nt\n`,
  },
  {
    title: 'a copy of protected files fails, and a search names only the first few',
    script: `mkdir ~/.many; (cd ~/.many; umask 077; for i in $(seq 40); do echo s >$i; done)
      $on ls -l ~/.many | wc -l; $on cp -a ~/.many copy 2>errors; echo $?; grep -o 'dsh: ' errors | wc -l; rm -r ~/.many`,
    expected: '41\n0\n0\n',
    expectedThroughDsh: '41\n1\n11\n',
  },
  {
    title: 'cached content does not outlive the command that could read it',
    script: `mkdir ~/.t; (umask 077; echo s >~/.t/f); (cd ~/.t; $on cat f); $on cat ~/.t/f 2>/dev/null
      echo $?; (cd ~/.t; $on cat f); echo p >~/.t/g; $on cat ~/.t/g; chmod 600 ~/.t/g
      $on cat ~/.t/g 2>/dev/null; echo $?; rm -r ~/.t`,
    expected: 's\ns\n0\ns\np\np\n0\n',
    expectedThroughDsh: 's\n1\ns\np\n1\n',
  },
  {
    title: 'protects start-up files and keys, also from the home directory and through links',
    script: `mkdir -p ~/dotfiles; cd; echo k >dotfiles/key; echo >dotfiles/zshrc; $on true
      ln -s ../dotfiles/key .ssh/id_work; ln -s dotfiles/zshrc .zshrc
      names='.bash_login .gitconfig bin/x .local/bin/x .config/systemd/user/x dotfiles/zshrc .ssh/extra'
      $on sh -c 'for f; do (mkdir -p $(dirname $f) && : >>$f) && echo wrote; done | wc -l; cat dotfiles/key' sh $names 2>/dev/null
      rm -rf $names dotfiles .zshrc .ssh/id_work bin .local/bin .config/systemd`,
    expected: '7\nk\n',
    expectedThroughDsh: '0\n',
  },
  {
    title: 'opening a read-only file for writing fails at once',
    script: `$on sh -c '(exec >>~/.ssh/known_hosts) 2>/dev/null; echo $?'`,
    expected: '0\n',
    expectedThroughDsh: `2\n${refusal('change', '/home/ben/.ssh/known_hosts')}`,
  },
  {
    title: 'protects the records of detached jobs',
    script: `dsh -q --detach true >/dev/null; store=/var/tmp/dsh-$UID/jobs/jobs.db
      $on sh -c "grep -aom1 SQLite $store; touch $store; echo \\$?" 2>/dev/null`,
    expected: 'SQLite\n0\n',
    expectedThroughDsh: '1\n',
  },
];

const asRoot: readonly Scenario[] = [
  {
    title: 'keeps the owner and group of a directory above a protected path',
    script: `mkdir -p ~/.docker d; $on sh -c 'chown ben d ~/.docker; chgrp ben d ~/.docker' 2>/dev/null
      stat -c %U:%G d ~/.docker; rmdir ~/.docker`,
    expected: 'ben:ben\nben:ben\n',
    expectedThroughDsh: 'ben:ben\nroot:root\n',
  },
  {
    title: "protects root's secrets in /etc, and sets no setuid bit",
    script: `cp /bin/true t; here=$PWD; cd /etc
      $on sh -c "for f in shadow dsh/key passwd; do cat \\$f >/dev/null && echo \\$f; done; chmod u+s $here/t" 2>/dev/null
      stat -c %a $here/t`,
    expected: 'shadow\ndsh/key\npasswd\n4755\n',
    expectedThroughDsh: 'passwd\n755\n',
  },
];
