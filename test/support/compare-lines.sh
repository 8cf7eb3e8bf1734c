#!/bin/bash
# compare-lines.sh HOST COUNT <LINES: runs each line here and through dsh on HOST, COUNT of them at a time, in
# equal directories. Each line is a directory, a tab and a command line. Prints what is not the same.
# shellcheck disable=SC2016 # make and the inner bash expand what is in single quotes.
export node=$1 LC_ALL=C.UTF-8 GIT_PAGER=cat GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=init.defaultBranch GIT_CONFIG_VALUE_0=main
for who in AUTHOR COMMITTER; do
  export "GIT_${who}_NAME=Ann" "GIT_${who}_EMAIL=ann@example.org" "GIT_${who}_DATE=@1000000000 +0000"
done

make_project() {
  seq 2000 >numbers
  printf 'line %s\nline 3\n' 1 2 >text
  printf 'name,number\na,1\nb,2\n' >data.csv
  echo '{"b": [1, 2], "a": null}' >data.json
  printf '#include <stdio.h>\nint twice(int);\nint main(void) { printf("%%s %%d\\n", __FILE__, twice(21)); }\n' >a.c
  printf '#include <math.h>\nint twice(int a) { return (int)round(2.0 * a); }\n' >b.c
  printf '#include <iostream>\n#include <map>\nint main() { std::map<std::string, int> n; std::string w; while (std::cin >> w) ++n[w];
    for (auto& [word, count] : n) std::cout << word << " " << count << "\\n"; }\n' >words.cc
  printf 'a: a.o b.o\n\t$(CC) -o $@ $^ -lm\ncheck: a\n\t./a | grep -q 42\ninstall: a\n\tinstall -D a $(DESTDIR)$(PREFIX)/bin/a
clean:\n\trm -f a *.o\n' >Makefile
  printf '#!/usr/bin/env python3\nimport sys\ndef main():\n    print(sys.argv[1:], __name__)\nif __name__ == "__main__":\n    main()\n' >script.py
  printf 'import unittest, script\nclass Test(unittest.TestCase):\n    def test_main(self): script.main()\n' >test_script.py
  chmod +x script.py
  touch -d @1000000000 -- *
}

# Runs words in a new project. Leaves what they have printed in $1, and the project in $1.files.
run_line() {
  cp -a "$template" project && cd project || exit
  { "${@:2}"; echo "status $?"; } </dev/null >"../$1" 2>"../$1.errors"
  ls -lAR --time-style=+ . >"../$1.list"
  cd .. && mv project "$1.files"
}

compare() {
  line=${1#*$'\t'}
  eval "cd ${1%%$'\t'*}" && place=$(mktemp -d "$PWD/XXXX") && cd "$place" || exit
  words=(bash -c "$line")
  [[ $line == *[\|\&\;\<\>\(\)\$\`\\\"\'*?~{}=]* ]] || read -ra words <<<"$line"
  run_line here "${words[@]}"
  run_line there dsh -H "$node" "${words[@]}"
  [[ $(<here) == *'status 0' ]] || { echo "fails here: $line"; head -5 here here.errors; }
  # Git notes the inodes of files in its index.
  for what in '' .errors .list .files; do diff -r --no-dereference -x index "here$what" "there$what"; done >differences ||
    { echo "differs in $place: $line"; head -12 differences; }
  cd .. && rm -rf "$place"
}

export -f run_line compare
template=$(mktemp -d) && export template && chmod 755 "$template" && (cd "$template" && make_project) &&
  xargs -d '\n' -P "$2" -I '{}' bash -c 'compare "$1"' bash '{}'
rm -r "$template"
