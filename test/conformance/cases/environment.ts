/** Conformance cases for environment variables. */
import type { Case } from '../case.ts';

/** A redirection that filters the variables used by dsh and ssh out of the output of `env`. */
const filterOutput = `> >(grep -avE '^(DSH|SSH|XDG)_')`;
const emptyEnv = 'exec env -i "${lab[@]}"';

/** Cases in which the command must see the caller's environment, byte for byte and in order. */
export const environmentCases: readonly Case[] = [
  {
    name: 'passes an empty environment',
    run: `${emptyEnv} $dsh env ${filterOutput}`,
    expected: { stdout: '' },
  },
  {
    name: 'preserves the order of variables',
    run: `${emptyEnv} B=2 A=1 'C=two words' $dsh env ${filterOutput}`,
    expected: { stdout: 'B=2\nA=1\nC=two words\n' },
  },
  {
    name: 'preserves names with lowercase letters and leading digits',
    run: `${emptyEnv} path=x 9=nine 1x=y 0=z $dsh env ${filterOutput}`,
  },
  {
    name: 'preserves names that are not shell identifiers',
    run: `${emptyEnv} a.b=1 'x y=2' 'BASH_FUNC_f%%=() { echo f; }' '%=3' -x=4 'é=5' $dsh env ${filterOutput}`,
    expected: { stdout: 'a.b=1\nx y=2\nBASH_FUNC_f%%=() { echo f; }\n%=3\n-x=4\n\xc3\xa9=5\n' },
  },
  {
    name: 'preserves names that are properties of JavaScript objects',
    run: `${emptyEnv} __proto__=1 constructor=2 toString=3 hasOwnProperty=4 $dsh env ${filterOutput}`,
    expected: { stdout: '__proto__=1\nconstructor=2\ntoString=3\nhasOwnProperty=4\n' },
  },
  {
    name: 'preserves names that are not UTF-8',
    run: `${emptyEnv} $'\\xff=1' $'a\\x80=2' $dsh env ${filterOutput}`,
  },
  {
    name: 'distinguishes names that differ only in case',
    run: `${emptyEnv} a=1 A=2 $dsh env ${filterOutput}`,
  },
  {
    name: 'preserves variables that are special to shells',
    run: `${emptyEnv} UID=7 PPID=8 IFS=x OPTIND=9 LINENO=5 PS4=+ $dsh env ${filterOutput}`,
  },
  {
    name: 'preserves an empty value',
    run: `${emptyEnv} EMPTY= $dsh env ${filterOutput}`,
    expected: { stdout: 'EMPTY=\n' },
  },
  {
    name: 'preserves a value with newlines',
    run: `${emptyEnv} $'TEXT=a\\nb\\n\\nc\\n' $dsh env ${filterOutput}`,
  },
  {
    name: 'preserves a value with equals signs',
    run: `${emptyEnv} X==a=b= $dsh env ${filterOutput}`,
  },
  {
    name: 'preserves a value with quotes, dollar signs and backslashes',
    run: `${emptyEnv} 'X=$A \`b\` "c" '\\''d'\\'' \\e' $dsh env ${filterOutput}`,
  },
  {
    name: 'preserves a value that is not UTF-8',
    run: `${emptyEnv} $'RAW=\\xff\\xfe\\x80' $dsh env ${filterOutput}`,
    expected: { stdout: 'RAW=\xff\xfe\x80\n' },
  },
  {
    name: 'preserves a long value',
    run: 'printf -v LONG %100000s; export LONG; exec $dsh sh -c \'expr length "$LONG"\'',
  },
  {
    name: 'passes 2,000 variables',
    run: `for i in {1..2000}; do export VARIABLE_$i=$i; done; exec $dsh env > >(grep ^VARIABLE_ | sha256sum)`,
  },
  {
    name: "looks up the program in the caller's PATH",
    run: `mkdir bin; printf '#!/bin/sh\\necho mine\\n' >bin/date; chmod +x bin/date; PATH=$PWD/bin:$PATH; exec $dsh date`,
    expected: { stdout: 'mine\n' },
  },
  {
    name: 'honors a relative PATH entry',
    run: `mkdir bin; printf '#!/bin/sh\\necho $0\\n' >bin/tool; chmod +x bin/tool; PATH=bin:$PATH; exec $dsh tool`,
    expected: { stdout: 'bin/tool\n' },
  },
  {
    name: 'treats an empty PATH entry as the working directory',
    run: `printf '#!/bin/sh\\necho found\\n' >tool; chmod +x tool; PATH=$PATH:; exec $dsh tool`,
    expected: { stdout: 'found\n' },
  },
  {
    name: 'uses the default search path if PATH is unset',
    run: `${emptyEnv} $dsh sh -c 'echo found'`,
    expected: { stdout: 'found\n' },
  },
  {
    name: 'runs an absolute path if PATH is empty',
    run: 'export PATH=; exec $dsh /bin/echo found',
    expected: { stdout: 'found\n' },
  },
  {
    name: 'passes the locale',
    run: `exec env LC_ALL=C $dsh sh -c 'printf "a\\nB\\n" | sort'`,
    expected: { stdout: 'B\na\n' },
  },
  { name: 'passes the time zone', run: 'exec env TZ=Asia/Tokyo $dsh date -d @0 +%c' },
  {
    name: 'leaves HOME unset',
    run: `${emptyEnv} PATH=$PATH $dsh sh -c 'echo "\${HOME-none}"'`,
    expected: { stdout: 'none\n' },
  },
  {
    name: 'passes NODE_OPTIONS',
    run: 'exec env NODE_OPTIONS=--no-warnings $dsh printenv NODE_OPTIONS',
  },
  {
    name: 'passes an incorrect PWD unchanged',
    run: 'exec env PWD=/nowhere $dsh printenv PWD',
    expected: { stdout: '/nowhere\n' },
  },
  {
    name: 'passes only exported shell variables',
    run: 'A=1; export A; B=2; exec $dsh sh -c \'echo "$A-$B"\'',
    expected: { stdout: '1-\n' },
  },
  {
    name: 'passes DISPLAY',
    run: 'exec env DISPLAY=:7 $dsh printenv DISPLAY',
    expected: { stdout: ':7\n' },
    difference: { on: ['remote'], exit: 1, stdout: '', reason: 'node-local environment variables' },
  },
];
