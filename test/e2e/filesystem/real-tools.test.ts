/**
 * Tests that real tools work under the default export policy, offline and with either umask. Each
 * tool runs remotely on a fresh home directory, and on the state that a local or an earlier remote
 * run has left there. The host h1 borrows the tools from this system.
 */
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { beforeAll, describe, expect, test } from 'vitest';
import { condaPrefix, hasCondaEnvironment } from '../../../tools/provision/conda-environments.mjs';
import { isOnPath } from '../../../tools/provision/debian-packages.mjs';
import { attachDirectory } from '../../../tools/lab/attach-directory.ts';
import { type ScenarioLab, scenarioLabTags, useScenarioLab } from '../../fixtures/scenario-lab.ts';

interface Tool {
  readonly name: string;
  readonly tags?: string[];
  /** For a tool that `npm run provision` does not install. */
  readonly isAvailable?: boolean;
  /** Runs locally, and creates the project and the user's settings. */
  readonly setup: string;
  /** Runs locally or remotely, and prints `ok`. */
  readonly use: string;
}

/** A conda environment with nbconvert and ipykernel. */
const jupyterPrefix = condaPrefix('jupyter');

const tools: readonly Tool[] = [
  {
    name: 'git',
    isAvailable: isOnPath('git'),
    setup: `git config --global user.name A; git config --global user.email a@b
      mkdir -p ~/.config/git; echo '*.o' >~/.config/git/ignore`,
    use: `rm -rf a b; git init -q a; cd a; git config core.abbrev 9; touch x.o; echo ok >f; git add .
      git commit -qm one; git clone -q . ../b; cd ../b; git gc -q; cat $(git ls-files)`,
  },
  {
    name: 'ccache',
    tags: ['ccache'],
    setup: `ccache -M 1G >/dev/null; echo 'int puts(); int main() { puts("ok"); }' >a.c`,
    use: 'ccache gcc -c a.c; gcc a.o; ./a.out; ccache -s >/dev/null',
  },
  {
    name: 'cargo',
    tags: ['cargo'],
    setup: `mkdir -p ~/.cargo; printf '[net]\\noffline = true\\n' >~/.cargo/config.toml
      cargo init -q --vcs none --name hello; echo 'fn main() { println!("ok"); }' >src/main.rs`,
    use: 'cargo install -q --force --path . 2>/dev/null; ~/.cargo/bin/hello',
  },
  {
    name: 'go',
    tags: ['golang-go'],
    setup: `go env -w GOPROXY=off; go mod init hello 2>/dev/null
      echo 'package main; func main() { println("ok") }' >a.go`,
    use: 'echo // >>a.go; go install; ~/go/bin/hello 2>&1',
  },
  {
    name: 'npm',
    isAvailable: existsSync('/usr/bin/npm'),
    setup: `npm config set offline=true audit=false fund=false update-notifier=false; chmod $mode ~/.npmrc
      mkdir d; echo '{"name":"d","version":"1.0.0"}' >d/package.json; echo 'console.log("ok")' >d/index.js
      tar -czf d.tgz d; echo {} >package.json`,
    use: 'rm -rf node_modules; npm install -s ./d.tgz; node -e \'require("d")\'',
  },
  {
    name: 'pip',
    isAvailable: existsSync('/usr/lib/python3/dist-packages/pip'),
    setup: `python3 -m pip -q config set global.no-index true; python3 -m venv ~/.envs/a
      mkdir d-1.dist-info; echo 'print("ok")' >d.py; cd d-1.dist-info; touch RECORD
      printf 'Metadata-Version: 2.1\\nName: d\\nVersion: 1\\n' >METADATA
      printf 'Wheel-Version: 1.0\\nRoot-Is-Purelib: true\\n' >WHEEL; cd ..
      python3 -m zipfile -c d-1-py3-none-any.whl d.py d-1.dist-info; rm -r d.py d-1.dist-info
      . ~/.envs/a/bin/activate`,
    use: `/usr/bin/python3 -m pip -q install --user --break-system-packages --force-reinstall *.whl
      pip -q install --force-reinstall *.whl; python -m d`,
  },
  {
    name: 'conda',
    isAvailable: isOnPath('micromamba'),
    setup: `echo 'offline: true' >~/.condarc; mkdir -p info bin; echo 'echo ok' >bin/d; chmod +x bin/d
      echo '{"name":"d","version":"1","build":"0","build_number":0,"depends":[]}' >info/index.json
      echo bin/d >info/files; tar -cjf d-1-0.tar.bz2 info bin; export MAMBA_ROOT_PREFIX=~/.conda`,
    use: `name=e$(date +%N); micromamba create -qy -n $name $PWD/d-1-0.tar.bz2 >/dev/null 2>&1
      micromamba run -n $name sh -c d`,
  },
  {
    name: 'Maven',
    isAvailable: isOnPath('mvn'),
    setup: `mkdir -p ~/.m2/repository/a/parent/1
      echo '<settings><offline>true</offline></settings>' >~/.m2/settings.xml
      id='<groupId>a</groupId><artifactId>parent</artifactId><version>1</version>'
      start='<project><modelVersion>4.0.0</modelVersion><packaging>pom</packaging>'
      echo "$start$id</project>" >~/.m2/repository/a/parent/1/parent-1.pom
      echo "$start<parent>$id<relativePath/></parent><artifactId>b</artifactId></project>" >pom.xml`,
    use: 'mvn -B -q validate >log 2>&1 || cat log; echo ok',
  },
  {
    name: 'Jupyter',
    tags: ['conda:jupyter'],
    setup: `PATH=${jupyterPrefix}/bin:$PATH; jupyter --generate-config >/dev/null 2>&1 || true
      python -m ipykernel install --user --name own >/dev/null 2>&1
      python -c 'import nbformat as n; n.write(n.v4.new_notebook(cells=[n.v4.new_code_cell("print(chr(111) + chr(107))")]), "a.ipynb")'`,
    use: `jupyter nbconvert --execute --ExecutePreprocessor.kernel_name=own --to markdown a.ipynb 2>log ||
      cat log; jupyter trust a.ipynb >log 2>&1; grep -ow ok a.md`,
  },
];

describe('real tools', { tags: scenarioLabTags, timeout: 900_000 }, () => {
  const lab = useScenarioLab();
  beforeAll(() => borrowTools(lab));

  describe.for(['022', '077'])('with umask %s', (umask) => {
    for (const { name, tags = [], isAvailable = true, setup, use } of tools) {
      test(name, { tags }, async ({ skip }) => {
        skip(!isAvailable, 'the tool is not installed');
        const script = `set -e; umask ${umask}; mode=${umask === '022' ? 644 : 600}; PATH=/opt/rust/bin:$PATH
        clean() { find ~ -maxdepth 1 -name '.*' ! -name .ssh -exec rm -rf {} +; }
        cat >use <<'END'\n${use}\nEND
        clean; mkdir one two; cd one\n${setup}\n$on sh -e ../use; $on sh -e ../use; sh -e ../use
        cd ..; ! type deactivate >/dev/null 2>&1 || deactivate
        clean; cd two\n${setup}\nsh -e ../use; $on sh -e ../use`;
        expect(await lab.runThroughDsh(script, { timeoutMs: 800_000 })).toBe('ok\n'.repeat(5));
      });
    }
  });
});

/** Lays this system's /usr under that of h1, and adds the tools that are installed elsewhere. */
async function borrowTools(lab: ScenarioLab): Promise<void> {
  const host = lab.hosts.lab.host('h1');
  attachDirectory(host, '/usr', '/opt/usr');
  attachDirectory(host, '/etc', '/opt/etc');
  if (hasCondaEnvironment('jupyter')) attachDirectory(host, jupyterPrefix, jupyterPrefix);
  if (isOnPath('cargo')) {
    attachDirectory(
      host,
      execFileSync('rustc', ['--print', 'sysroot']).toString().trim(),
      '/opt/rust',
    );
  }
  await lab.runAsRoot(
    'h1',
    `mount -t overlay -o ro,lowerdir=/usr:/opt/usr none /usr
    cd /opt/etc; cp -an alternatives $(ls -d java* maven python3* 2>/dev/null) /etc || true`,
  );
}
