/** Conformance cases for common shell idioms. */
import type { Case } from '../case.ts';

/** Cases that use dsh in substitutions, pipelines and loops, and under xargs, find and make. */
export const shellCases: readonly Case[] = [
  {
    name: 'works in a command substitution',
    run: 'echo "<$($dsh printf "a\\n\\n")>"',
    expected: { stdout: '<a>\n' },
  },
  {
    name: 'preserves newlines in a command substitution',
    run: 'x=$($dsh seq 2); echo "$x"',
    expected: { stdout: '1\n2\n' },
  },
  {
    name: 'works in a subshell',
    run: '(cd /; $dsh pwd; exit 3); echo $?; $dsh pwd',
    expected: { stdout: '/\n3\n@\n' },
  },
  {
    name: 'works in every stage of a pipeline',
    run: '$dsh seq 10 | $dsh grep 1 | $dsh wc -l',
    expected: { stdout: '2\n' },
  },
  {
    name: 'propagates failures under pipefail',
    run: 'set -o pipefail; $dsh false | $dsh true; echo $?; $dsh sh -c "exit 3" | cat; echo $?',
    expected: { stdout: '1\n3\n' },
  },
  {
    name: 'works in lists and command groups',
    run: '{ $dsh echo a && $dsh false || $dsh echo b; } | cat',
    expected: { stdout: 'a\nb\n' },
  },
  {
    name: 'works in a process substitution',
    run: 'diff <($dsh seq 3) <($dsh seq 4); echo $?',
    expected: { stdout: '3a4\n> 4\n1\n' },
  },
  {
    name: 'runs a script from stdin',
    run: 'printf "echo a\\nexit 4\\n" | $dsh sh; echo $?',
    expected: { stdout: 'a\n4\n' },
  },
  {
    name: 'runs a script with arguments from a here-document',
    run: "$dsh sh -s a 'b c' <<'END'\necho $# \"$2\"\nEND",
    expected: { stdout: '2 b c\n' },
  },
  {
    name: 'works in a while-read loop with -n',
    run: 'seq 3 | while read -r i; do $on -n -- echo "$i"; done',
    directRun: 'seq 3 | while read -r i; do echo "$i" </dev/null; done',
    expected: { stdout: '1\n2\n3\n' },
  },
  {
    name: 'works in a while-read loop that reads another descriptor',
    run: 'seq 3 >list; while read -r i <&5; do $dsh echo "$i" 5<&-; done 5<list',
    expected: { stdout: '1\n2\n3\n' },
  },
  {
    name: 'works under xargs',
    run: 'seq 10 | xargs -n 4 $dsh echo',
    expected: { stdout: '1 2 3 4\n5 6 7 8\n9 10\n' },
  },
  {
    name: 'works under xargs -P',
    run: "seq 12 | xargs -P 4 -I N $dsh sh -c 'echo N' | sort -n | paste -sd ' '",
    expected: { stdout: '1 2 3 4 5 6 7 8 9 10 11 12\n' },
  },
  {
    name: 'makes xargs report a failed command',
    run: 'printf "%s\\n" true false | xargs -n 1 $dsh; echo $?',
    expected: { stdout: '123\n' },
  },
  {
    name: 'receives unusual file names from xargs -0',
    run: `touch 'a b' $'c\\nd' "e'f"; find . -type f -print0 | sort -z | xargs -0 $dsh ls -b`,
  },
  {
    name: 'works under find -exec',
    run: 'touch a b c; find . -type f -name "[ab]" -exec $dsh basename {} \\; | sort',
    expected: { stdout: 'a\nb\n' },
  },
  {
    name: 'works under find -exec with +',
    run: 'touch a b c; find . -type f -exec $dsh ls {} +',
    expected: { stdout: './a\n./b\n./c\n' },
  },
  {
    name: 'passes awk and sed programs with metacharacters',
    run: `seq 3 | $dsh awk '{ s += $1 } END { print "sum=" s }' | $dsh sed 's/[=]\\(.*\\)$/ is "\\1"/'`,
    expected: { stdout: 'sum is "6"\n' },
  },
  {
    name: 'pipes one tar into another',
    run: 'mkdir a; seq 1000 >a/f; ln -s f a/l; mkdir b; $dsh tar c a | $dsh tar x -C b; diff -r a b/a && echo same',
    expected: { stdout: 'same\n' },
  },
  {
    name: "runs the command's EXIT trap",
    run: 'exec $dsh bash -c \'trap "echo bye" EXIT; echo hi; exit 6\'',
    expected: { exit: 6, stdout: 'hi\nbye\n' },
  },
  {
    name: 'delivers set -x traces on stderr',
    run: "exec $dsh sh -xc 'a=1; echo $a'",
    expected: { stdout: '1\n', stderr: '+ a=1\n+ echo 1\n' },
  },
  {
    name: 'reports a shell syntax error',
    run: "exec $dsh sh -c 'if'",
    expected: { exit: 2, stderr: /Syntax error/ },
  },
  {
    name: 'works under the time keyword',
    run: 'TIMEFORMAT=; time $dsh echo x',
    expected: { stdout: 'x\n' },
  },
  {
    name: 'works in make recipes',
    run: String.raw`printf 'all: a b\na b:\n\t@$(RUN) sh -c "echo $@ >$@; cat $@"\n' >Makefile; exec make -s RUN="$dsh"`,
    expected: { stdout: 'a\nb\n' },
  },
  {
    name: 'reports a failed recipe under make -k -j4',
    run: String.raw`printf 'all: a b c\n%%:\n\t@$(RUN) sh -c "echo $@ >$@; test $@ != b"\n' >Makefile; make -s -k -j4 RUN="$dsh" all 2>&1 | sed 's/ .*//'; echo $PIPESTATUS`,
    expected: { stdout: /2\n$/ },
  },
  {
    name: 'runs a script with arguments through --sh',
    run: `exec $on --sh 'echo "$# $1"; exit 3' -- 'a b' c`,
    directRun: `exec sh -c 'echo "$# $1"; exit 3' sh 'a b' c`,
    expected: { exit: 3, stdout: '2 a b\n' },
  },
];
