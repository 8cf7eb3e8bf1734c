/** Tests what a handed-over job finds: the project's shape, and the node's login and own files. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { LABEL_FUNCTION, parseLabels } from '../../fixtures/labels.ts';
import { useLaptop } from '../../fixtures/laptop.ts';

const PROJECT = `cd "$(mktemp -d ~/'my [project].XXXX')"; git init -q
  commit() { git add -A; git -c user.name=a -c user.email=a@example.org commit -qm "$1"; }
  follow() { job=$(dsh --detach=h2 "$@") && dshctl logs -f $job; }\n`;
const VENV = 'python3 -m venv --without-pip .venv; echo .venv/ >>.gitignore\n';
const IN_VENV = `python3 -c "import sys; print(sys.prefix != sys.base_prefix)"`;
/** Installs a program that prints a word. */
const program = (path: string, word: string) =>
  `printf '#!/bin/sh\\necho ${word}' | install -D /dev/stdin ${path}\n`;

describe('a handed-over job', {
  tags: ['namespaces', 'iproute2', 'openssh-server', 'debian-root'],
}, () => {
  const { run, check, getHosts } = useLaptop(['h1', 'h2']);

  /** Changes h2 for one test. */
  async function changeNode(script: string, undo: string): Promise<void> {
    await check(script, 'h2');
    onTestFinished(async () => void (await check(undo, 'h2')));
  }
  const addToBashrc = (text: string) =>
    changeNode(`cp .bashrc saved; cat >>.bashrc <<'END'\n${text}\nEND`, 'mv saved .bashrc');

  describe("has the project's shape", () => {
    test('with every directory, down to the top of each ignored one', async () => {
      const { stdout, stderr } =
        await run(`${PROJECT} printf '%s\\n' checkpoints/ '*.pt' .env >.gitignore
        mkdir -p checkpoints/old runs/1/empty :odd src; touch checkpoints/old/a runs/1/a.pt .env src/{a,b.pt}
        dshctl uninclude --ignored >&2
        follow --sh 'touch checkpoints/new runs/1/new; find * -type d | sort' sh checkpoints runs runs/1/empty`);
      expect(stdout, stderr).toBe(':odd\ncheckpoints\nruns\nruns/1\nruns/1/empty\nsrc\n');
    });

    test('but a directory that is left empty still counts as missing', async () => {
      const { stdout, stderr } =
        await run(`${PROJECT} printf 'lib/\\ntools/\\nbin/ls\\n' >.gitignore; dshctl uninclude lib tools bin/ls >&2
        mkdir lib; touch lib/a.py; PYTHONPATH=lib follow true; label libraryStatus echo $?
        ${program('tools/perl', 'mine')} ${program('bin/ls', 'mine')} ${program('bin/sed', 'mine')} touch tools/env
        PATH=$PWD/tools:$PWD/bin:$PATH follow --sh '${LABEL_FUNCTION} label perl perl -v; label ls ls; label sed sed; label env env echo works'`);
      expect(stderr).toContain('lib is not in the snapshot');
      expect(parseLabels(stdout)).toEqual({
        libraryStatus: '125',
        perl: expect.stringMatching(/^.*perl was not handed over.*$/),
        ls: expect.stringMatching(/^.*ls was not handed over.*$/),
        sed: 'mine',
        env: 'works',
      });
    });

    test.for([
      ['a branch', ''],
      ['a detached HEAD', 'git checkout -q --detach'],
      ['a worktree', 'git worktree add -qb other "$PWD.tree"; cd "$PWD.tree"'],
      ['SHA-256', 'rm -rf .git; git init -q --object-format=sha256; commit third'],
    ])('and git reports the same on %s', async ([, setup]) => {
      const report = `git diff-index --name-only HEAD; git status -sb; git diff HEAD; git log -1 --format=%H%s`;
      const output =
        await check(`${PROJECT} mkdir d; echo a | tee {edited,staged,gone,d/same} >&2; ln -s d link; ln -s "$PWD/d" absolute
        commit first; echo b >edited; commit second; ${setup}
        ${VENV} echo c | tee edited staged new >&2; git add staged; rm gone; ${report}; echo ====; follow --sh '${report}'`);
      const [local, remote] = output.split('====');
      expect(local).toContain('M  staged');
      expect(remote!.trim()).toBe(local!.trim());
    });

    test('whose objects are not sent again after another commit', async () => {
      const project = await check(
        `${PROJECT} head -c 3M /dev/urandom >large; commit first; follow true; pwd`,
      );
      const laptop = getHosts().lab.host('h1');
      const before = laptop.countLinkBytes().up;
      await check(`${PROJECT} cd '${project}'; date >added; commit second; follow git fsck`);
      expect(laptop.countLinkBytes().up - before).toBeLessThan(300_000);
    });

    test('without history, configuration or hooks, and the repository is no result', async () => {
      const output = await check(`${PROJECT} echo SECRET >a; commit first; echo b >a; commit second
        git remote add origin https://SECRET@example.org; echo SECRET >.git/hooks/pre-push; git branch SECRET
        label remoteCommitCount follow --sh 'git fsck && git rev-list --all --count; git cat-file --batch-all-objects --batch | grep SECRET
          grep -r SECRET .git; git branch --list SECRET; git -c user.name=a -c user.email=a@b commit -qm c --allow-empty'
        dshctl clean --force $job >&2; label localCommits git log --format=%s`);
      expect(parseLabels(output)).toEqual({
        remoteCommitCount: '1',
        localCommits: 'second\nfirst',
      });
    });

    test.for([
      ['protected', 'echo a >krb5cc_1; commit a; rm krb5cc_1'],
      ['filter lfs', 'echo "* filter=lfs" >.gitattributes; commit a'],
      ['submodule', 'git init -q lib; (cd lib; touch a; commit a); commit a 2>&1'],
      ['another repository', 'git init -q lib; touch lib/a'],
      ['left out', 'touch .env; commit a; dshctl uninclude .env'],
      ['sparse', 'mkdir a b; touch a/a b/b; commit a; git sparse-checkout set a'],
      ['configuration', 'touch a; commit a; git config core.fileMode false; chmod +x a'],
      [
        'DSH_SNAPSHOT_LIMIT',
        'head -c 700K /dev/urandom >a; commit a; export DSH_SNAPSHOT_LIMIT=1M',
      ],
    ])("and neither its repository nor the node's (%s)", async ([reason, setup]) => {
      await changeNode('git init -q', 'rm -rf .git');
      const { stdout, stderr } = await run(`${PROJECT} { ${setup}; } >&2
        follow --sh '${LABEL_FUNCTION} git rev-parse 2>&-; label gitStatus echo $?
          env -i git rev-parse 2>&-; label emptyEnvironmentStatus echo $?; git init -q /tmp/$$'
        label jobStatus echo $?; dshctl fetch $job >&2; label fetchStatus echo $?; label temporary ls -d /tmp/dsh-repository-*`);
      expect(parseLabels(stdout)).toEqual({
        gitStatus: '128',
        emptyEnvironmentStatus: '128',
        jobStatus: '0',
        fetchStatus: '0',
        temporary: expect.any(String),
      });
      expect(stderr).toMatch(new RegExp(`skipped the git repository: .*${reason}`));
      await expect.poll(() => check('find /tmp -maxdepth 1 -name "dsh-repository-*"')).toBe('');
    });

    test('with its virtualenv, which is not in PATH unless it is active', async () => {
      const script = `mkdir src; echo 'print(1)' >src/own.py; echo "$PWD/src" >$(echo .venv/lib/*/site-packages)/a.pth
        follow --sh '${LABEL_FUNCTION} label inactive ${IN_VENV}; . .venv/bin/activate; label active ${IN_VENV}; label imported python -c "import own"'
        dshctl fetch $job >&2; label results ls dsh-results/*`;
      const output =
        await check(`git init -q plain; ln -s plain alias; ${PROJECT} cd ~/plain; python3 -m venv --without-pip ~/alias/.venv
${script}`);
      expect(parseLabels(output)).toEqual({
        inactive: 'False',
        active: 'True',
        imported: '1',
        results: '',
      });
    });

    test.for([
      ['is broken', 'ln -sf /missing .venv/bin/python', /cannot run/],
      ['was moved', 'mv "$PWD" "$PWD.new"; cd -P .', /refers to/],
      ['is too large', 'truncate -s 17G .venv/large', /DSH_SNAPSHOT_LIMIT/],
      ['imports from elsewhere', 'echo ~ >$(echo .venv/lib/*/site-packages)/a.pth', /imports from/],
      ['links to the laptop', 'ln -s ~/.profile .venv/a', /does not share/],
      ['fails to arrive', 'touch .venv/a; chmod 0 .venv/a', /Permission denied/],
    ] as const)('and without an inactive virtualenv that %s', async ([, setup, reason]) => {
      const { stdout, stderr } = await run(
        `${PROJECT + VENV + setup}; follow --sh 'ls -A .venv && echo empty'`,
      );
      expect(stdout, stderr).toBe('empty\n');
      expect(/skipped the virtualenv .venv: .*/.exec(stderr)?.[0]).toMatch(reason);
    });
  });

  test.for(['/usr/bin/python3', '/usr/bin/env python3', '/usr/bin/env -S python3 -u'])(
    'is refused if a script for %s would lack the packages in ~/.local',
    async (interpreter) => {
      onTestFinished(async () => void (await check('rm -r .local/lib/python3*')));
      const { stdout, stderr } = await run(`${PROJECT} mkdir -p $(python3 -m site --user-site)
        printf '#!${interpreter}\\nprint("ran")' >train.py; chmod +x train.py
        follow ./train.py; label status echo $?; label withoutUserSite; PYTHONNOUSERSITE=1 follow ./train.py`);
      expect(parseLabels(stdout), stderr).toEqual({ status: '125', withoutUserSite: 'ran' });
      expect(stderr).toContain('set PYTHONNOUSERSITE=1');
    },
  );

  describe("starts from the node's login", () => {
    const PROFILE = `echo welcome; read -p 'continue? ' answer; sleep 5 &
      [ -n "$TMUX" ] || exec tmux
      export PATH=~/conda/bin:$PATH HF_HOME=/hf GIT_DIR=/dotfiles MINE=node TMPDIR=/var/tmp DSH_SNAPSHOT=x DSH_ARRAY_INDEX=9 OMP_NUM_THREADS=64
      export PYTHONPATH=/python CONDA_PREFIX=/conda LD_LIBRARY_PATH=/libraries BYTES=$'\\377'; echo >>~/logins`;
    const installConda = () =>
      changeNode(
        ['python3', 'only', 'tool'].map((name) => program(`conda/bin/${name}`, 'conda')).join(''),
        'rm -rf conda logins',
      );
    /** Each remote shell command has its own connection. */
    const noMount = (name: string) => `dsh --no-mount -H h2 -e 'ssh -o SetEnv=TEST=${name}'`;

    test('as does --no-mount, which reads it for each command, whereas other commands never do', async () => {
      await installConda();
      await addToBashrc(PROFILE);
      const report = `--cpus 1 --sh 'python3; echo $HF_HOME $MINE $TMPDIR $OMP_NUM_THREADS $PYTHONPATH [$DSH_ARRAY_INDEX]; printf $BYTES | od -An -to1'`;
      const expected = 'conda\n/hf mine /var/tmp 1 /python []\n 377';
      const { stdout, stderr } = await run(`export MINE=mine TMPDIR=/tmp
        dsh -H h2 printenv HF_HOME; dsh --node-system -H h2 printenv HF_HOME; ssh h2 'test ! -e logins' || exit
        for each in first second; do label $each ${noMount('once')} ${report}; done; label logins ssh h2 'wc -l <logins'
        ${PROJECT} label handedOver follow -q ${report}`);
      expect({ ...parseLabels(stdout), stderr }).toEqual({
        first: expected,
        second: expected,
        logins: '2',
        handedOver: expected,
        stderr: '',
      });
    });

    test('but a copied environment comes first, and gets no libraries from it', async () => {
      await installConda();
      await addToBashrc(PROFILE);
      const script = `. .venv/bin/activate; follow --sh '${LABEL_FUNCTION} label inVirtualenv ${IN_VENV}; label nodeProgram only
        label variables echo $HF_HOME $GIT_DIR $PYTHONPATH $CONDA_PREFIX $LD_LIBRARY_PATH'`;
      expect(parseLabels(await check(PROJECT + VENV + script))).toEqual({
        inVirtualenv: 'True',
        nodeProgram: 'conda',
        variables: '/hf',
      });
    });

    test('and so does a shared directory', async () => {
      await installConda();
      await addToBashrc(PROFILE);
      const bin = `${getHosts().shared}/bin`;
      const script = `${program(`${bin}/tool`, 'shared')} PATH=$PATH:${bin} follow tool`;
      expect(await check(PROJECT + script)).toBe('shared');
    });

    test("and finds the node's programs, unless the caller has its own", async () => {
      await installConda();
      await addToBashrc(PROFILE);
      const { stdout, stderr } =
        await run(`${PROJECT} label byName follow only; label byPath follow ~/conda/bin/only; follow typo; label typoStatus echo $?
        ${program('~/own/tool', 'mine')} ${program('~/own/ls', 'mine')} ${program('~/own/uv', 'mine')} PATH=$PATH:~/own
        follow tool; label ownToolStatus echo $?; label script follow --sh 'ls -d .; tool; uv run a'; follow uv run python train.py`);
      expect(parseLabels(stdout)).toEqual({
        byName: 'conda',
        byPath: 'conda',
        typoStatus: '127',
        ownToolStatus: '125',
        script: expect.stringMatching(/^\.\n.*tool was not handed over.*\n.*: uv run dsh .*$/),
      });
      expect(stderr).toContain('typo: command not found');
      expect(stderr).toContain(': uv run dsh --detach=h2 COMMAND\n');
    });

    test("or --node-system chooses the node's, but never for the project or for data", async () => {
      await installConda();
      await addToBashrc(PROFILE);
      const { stdout, stderr } = await run(`${PROJECT} ${program('~/toolchain/tool', 'mine')}
        echo '#!/usr/bin/env tool' >script; chmod +x script; touch ~/toolchain/data; PATH=~/toolchain:$PATH
        for name in tool ./script; do follow $name; label "$name status" echo $?; label "--node-system $name" follow --node-system $name; done
        follow --node-system cat ~/toolchain/data; label dataStatus echo $?
        PYTHONPATH=~/toolchain follow --node-system true; label libraryStatus echo $?
        ${program('bin/tool', 'project')} label projectTool; PATH=$PWD/bin:$PATH follow --node-system tool`);
      expect(parseLabels(stdout), stderr).toEqual({
        'tool status': '125',
        '--node-system tool': 'conda',
        './script status': '125',
        '--node-system ./script': 'conda',
        dataStatus: '125',
        libraryStatus: '125',
        projectTool: 'project',
      });
      expect(stderr.match(/add --node-system$/gm)).toHaveLength(2);
    });

    test('and the job is refused if the node lacks that program', async () => {
      const { status, stdout, stderr } = await run(`${PROJECT} ${program('~/sdk/compiler', 'mine')}
        PATH=~/sdk:$PATH dsh --detach=h2 --node-system compiler`);
      expect({ status, stdout }).toEqual({ status: 127, stdout: '' });
      expect(stderr).toContain('compiler: command not found on h2; install it there');
    });

    test.for([
      ['exits', 'exit'],
      ['hangs', 'sleep 999'],
    ])('or says that the profile %s', async ([name, text]) => {
      await addToBashrc(text!);
      await getHosts().run('h2', 'echo export SITE=yes >/etc/profile.d/site.sh');
      const { stdout, stderr } = await run(
        `${noMount(name!)} printenv SITE & ${PROJECT} follow printenv SITE; wait`,
      );
      expect(stdout).toBe('yes\nyes\n');
      expect(
        stderr.match(/cannot read the login environment on h2.*non-interactive/g),
      ).toHaveLength(2);
      expect((await run('grep -ls "^sleep.999" /proc/*/cmdline', 'h2')).stdout).toBe('');
    });
  });

  describe("names the paths that refer to the node's own files", () => {
    async function readNotice(script: string): Promise<string[]> {
      const { status, stderr } = await run(PROJECT + script);
      expect(status, stderr).toBe(0);
      return stderr
        .split('\n')
        .filter((line) => /^dsh: (?!copying|the job runs|not copying)/.test(line));
    }

    test('in the command and the variables, whether they exist or not', async () => {
      const script = `mkdir -p ~/dataset; HF_HOME=~/.cache/hf DATA=~/dataset:$PWD/a OUT=${getHosts().shared}/out \\
        dsh --detach=h2 --sh 'cat ~/a "$HOME"/b /x/home/anna/c' sh --out=$HOME/runs/first "$PWD/new"`;
      const lines = await readNotice(script);
      expect(lines).toEqual([expect.stringContaining("will use h2's own files")]);
      const names = lines[0]!.match(/(?<=\/home\/anna\/)[^, ]+/g);
      expect(names?.sort()).toEqual(['.cache/hf', 'a', 'b', 'dataset', 'runs/first']);
    });

    test('at the paths of the project and the environment', async () => {
      await changeNode('mkdir sim env', 'rmdir sim env');
      const script = `git init -q ~/sim; cd ~/sim; python3 -m venv --without-pip ~/env; . ~/env/bin/activate
        dsh --detach=h2 true`;
      expect(await readNotice(script)).toEqual([
        expect.stringMatching(/h2 has different files at \/home\/anna\/sim, \/home\/anna\/env, /),
      ]);
    });

    test('but none in a desktop session with conda, nvm and pyenv', async () => {
      const script = `export CONDA_EXE=~/miniconda3/bin/conda CONDA_PYTHON_EXE=~/miniconda3/bin/python CONDA_PREFIX_1=~/miniconda3 \\
        NVM_DIR=~/.nvm NVM_BIN=~/.nvm/v22/bin NVM_INC=~/.nvm/v22/include PYENV_ROOT=~/.pyenv OLDPWD=~/old XAUTHORITY=~/.Xauthority \\
        XDG_DATA_DIRS=~/.local/share/flatpak/exports/share:/usr/share GTK2_RC_FILES=~/.gtkrc-2.0 GIT_ASKPASS=~/.vscode/askpass.sh \\
        PATH=~/miniconda3/condabin:~/.nvm/v22/bin:~/.pyenv/shims:$PATH; dsh --detach=h2 true`;
      expect(await readNotice(script)).toEqual([]);
    });
  });
});
