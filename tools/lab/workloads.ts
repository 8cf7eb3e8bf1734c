/**
 * The everyday commands with which tests count round trips, and the `links` benchmark measures
 * times. They run on the root filesystem `debian-workloads` (`tools/provision/debian-root.mjs`).
 */

/** A command, and the bash scripts around it. All of them run in the workload's own directory. */
export interface Workload {
  /** Creates the input files, once. */
  readonly setup?: string;
  /** Removes the results of an earlier run. */
  readonly reset?: string;
  /** A simple command, so that `dsh` can be put before it. */
  readonly command: string;
  /** Fails unless the command had the right result. It gets the command's output on stdin. */
  readonly check: string;
}

/** The packages of `node-project/package.json`, in the root filesystem. */
const NODE_PROJECT = '/srv/node-project';

/** Defines `make_tree DIRECTORY COUNT`, which creates COUNT directories of 20 small files each. */
const makeTree = String.raw`make_tree() {
  for ((d = 0; d < $2; d++)); do
    mkdir -p $1/d$((d / 10))/e$d
    for f in {1..20}; do printf "$d $f %s\n" {1..200} >$1/d$((d / 10))/e$d/f$f.c; done
  done
}`;

const makeArchive = `${makeTree}; make_tree t 80; tar cf t.tar t; rm -r t`;

/** The workloads, by name. */
export const workloads = {
  true: { command: 'true', check: '! grep -q .' },
  gcc: {
    setup: String.raw`printf '#include <%s.h>\n' stdio stdlib string >a.c
      echo 'int main(void) { return puts("a") < 0; }' >>a.c`,
    reset: 'rm -f a.o',
    command: 'gcc -O2 -c a.c',
    check: 'nm a.o | grep -q "T main"',
  },
  'g++': {
    setup: String.raw`printf '#include <%s>\n' algorithm iostream map memory string vector >b.cc
      echo 'int main() { std::map<std::string, std::vector<int>> m; std::cout << m.size(); }' >>b.cc`,
    reset: 'rm -f b.o',
    command: 'g++ -c b.cc',
    check: 'nm b.o | grep -q "T main"',
  },
  pandas: {
    command: 'python3 -c "import numpy, pandas; print(pandas.__name__)"',
    check: 'grep -qx pandas',
  },
  pytest: {
    setup: String.raw`for i in {1..10}; do
        echo "def f(x): return x + $i" >m$i.py
        printf '%s\n' "from m$i import f" "def test_a(): assert f(0) == $i" \
          'def test_b(tmp_path): (tmp_path / "a").write_text("a")' >test_$i.py
      done`,
    command: 'python3 -m pytest -q',
    check: 'grep -q "^20 passed"',
  },
  git: {
    // git rereads files that are not older than its index.
    setup: `${makeTree}; make_tree . 250; find . -type f -exec touch -d '1 hour ago' {} +
      git init -q; git add .; git -c user.name=a -c user.email=a@example.org commit -qm a
      git gc -q; touch untracked`,
    reset: 'git update-index -q --refresh',
    command: 'git status --short',
    check: '[ "$(cat)" = "?? untracked" ]',
  },
  eslint: {
    setup: `cp -R ${NODE_PROJECT}/. .; echo 'console.log(1);' >a.js`,
    command: 'node node_modules/eslint/bin/eslint.js a.js',
    check: '! grep -q .',
  },
  tsc: {
    setup: `cp -R ${NODE_PROJECT}/. .
      echo 'import * as fs from "fs"; console.log(fs.existsSync("a"));' >b.ts`,
    reset: 'rm -rf out',
    command: 'node node_modules/typescript/bin/tsc --skipLibCheck --outDir out b.ts',
    check: 'grep -q "fs.existsSync" out/b.js',
  },
  tar: {
    setup: makeArchive,
    reset: 'rm -rf t',
    command: 'tar xf t.tar --no-same-owner --no-same-permissions',
    check: 'tar df t.tar',
  },
  rm: {
    setup: makeArchive,
    reset: 'rm -rf t; tar xf t.tar',
    command: 'rm -r t',
    check: '[ ! -e t ]',
  },
  configure: {
    setup: String.raw`printf '%s\n' 'AC_INIT([a],[1])' AC_PROG_CC \
        'AC_CHECK_HEADERS([fcntl.h limits.h netdb.h poll.h sys/time.h])' \
        'AC_CHECK_FUNCS([fork mmap poll strdup strlcpy])' \
        'AC_CONFIG_HEADERS([config.h])' 'AC_CONFIG_FILES([Makefile])' AC_OUTPUT >configure.ac
      echo 'CC = @CC@' >Makefile.in; autoconf; autoheader; rm -r autom4te.cache`,
    reset: 'rm -f config.h config.log config.status Makefile',
    command: './configure -q',
    check: 'grep -q "define HAVE_POLL 1" config.h && grep -qx "CC = gcc" Makefile',
  },
  cargo: {
    setup: String.raw`mkdir src; printf '[package]\nname = "a"\nversion = "0.1.0"\n' >Cargo.toml
      echo 'fn main() { println!("a"); }' >src/main.rs`,
    reset: 'rm -rf target',
    command: 'cargo build -q --offline',
    check: '[ "$(target/debug/a)" = a ]',
  },
  read: {
    setup: 'head -c 200M /dev/urandom >in; cksum in >sum',
    command: 'cksum in',
    check: 'cmp - sum',
  },
  write: {
    reset: 'rm -f out',
    command: 'dd if=/dev/urandom of=out bs=1M count=200 status=none',
    check: '[ "$(stat -c %s out)" = $((200 << 20)) ]',
  },
} as const satisfies Record<string, Workload>;

/** The name of a workload. */
export type WorkloadName = keyof typeof workloads;
