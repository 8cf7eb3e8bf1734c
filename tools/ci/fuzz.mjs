/**
 * Fuzzes the C parsers with libFuzzer, under AddressSanitizer and UBSan.
 *
 *     npm run fuzz -- [frames|requests|server]... [--seconds 600] [--save]
 *
 * Each target starts from its committed corpus, and from what earlier runs left in `build/fuzz`.
 * `--save` replaces the committed corpus with a minimal set of inputs that has the same coverage.
 */
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { execa } from 'execa';
import {
  formatMissingPackagesMessage,
  fuzzPackages,
  listMissingPackages,
} from '../provision/debian-packages.mjs';

/** The options of each target. The server's steps take 16 bytes each, and it forks for each input. */
const targets = new Map([
  ['frames', ['-max_len=8192']],
  ['requests', ['-max_len=8192']],
  ['server', ['-max_len=1024', '-len_control=0', '-detect_leaks=0']],
]);

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { seconds: { type: 'string', default: '600' }, save: { type: 'boolean' } },
});
const missing = listMissingPackages(fuzzPackages);
if (missing.length > 0) fail(formatMissingPackagesMessage(missing));
for (const name of positionals.length > 0 ? positionals : targets.keys()) await fuzz(name);

/** @param {string} name */
async function fuzz(name) {
  const options =
    targets.get(name) ?? fail(`unknown target ${name}; expected frames, requests or server`);
  const make = ['-s', `-j${availableParallelism()}`, '-C', 'native', 'LIBFUZZER=1', 'CC=clang'];
  await execa('make', [...make, `fuzz-${name}`], { stdio: 'inherit' });
  const directory = `build/fuzz/${name}`;
  const corpusFile = `native/fuzz/corpus/${name}.txt`;
  mkdirSync(directory, { recursive: true });
  for (const [index, line] of readFileSync(corpusFile, 'utf8').split('\n').entries()) {
    writeFileSync(`${directory}/committed-${index}`, Buffer.from(line, 'base64'));
  }
  await runFuzzer(name, [...options, `-max_total_time=${values.seconds}`, directory]);
  if (!values.save) return;
  const minimal = `${directory}-minimal`;
  rmSync(minimal, { recursive: true, force: true });
  mkdirSync(minimal);
  await runFuzzer(name, [...options, '-set_cover_merge=1', '-use_counters=0', minimal, directory]);
  const lines = readdirSync(minimal).map((file) => readFileSync(`${minimal}/${file}`, 'base64'));
  writeFileSync(corpusFile, `${lines.toSorted().join('\n')}\n`);
}

/**
 * Runs a target, and exits on a finding. libFuzzer names the file in which it has saved the input.
 * @param {string} name
 * @param {readonly string[]} options
 */
async function runFuzzer(name, options) {
  const program = `build/native/libfuzzer/fuzz-${name}`;
  const argv = [`-artifact_prefix=build/fuzz/${name}-`, '-print_funcs=0', ...options];
  const env = { UBSAN_OPTIONS: 'print_stacktrace=1' };
  const fuzzer = execa(program, argv, { env, reject: false, buffer: false });
  for await (const line of fuzzer.iterable({ from: 'stderr' })) {
    // The server's sandbox contains no symbolizer, so its stack traces have only addresses.
    const address = /^ +#\d+ \w+ +\(.*fuzz-server\+(\w+)\)/.exec(line)?.[1];
    const place = address && (await execa('addr2line', ['-fipse', program, address])).stdout;
    console.error(place ? `    ${place}` : line);
  }
  if ((await fuzzer).failed) fail(`the target ${name} has failed; see the report above`);
}

/**
 * @param {string} message
 * @returns {never}
 */
function fail(message) {
  console.error(`fuzz: ${message}`);
  process.exit(1);
}
