/**
 * `make archive`: builds build/dsh-VERSION-linux.tar, with programs and the runtime for each kind of
 * machine. Needs Debian's cross compiler for the other kind.
 */
import { createHash } from 'node:crypto';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { installed, writeDigest } from '../scripts/digest.mjs';
import { makeNative, projectDirectory, read, run, say } from '../scripts/run.mjs';

/** The names by `uname -m`, by npm and in Debian's packages. */
const machines = [
  { machine: 'x86_64', npm: 'x64', tools: 'x86_64-linux-gnu', packaged: 'x86-64' },
  { machine: 'aarch64', npm: 'arm64', tools: 'aarch64-linux-gnu', packaged: 'aarch64' },
];

const { version } = JSON.parse(readFileSync('package.json', 'utf8'));
const tree = `build/dsh-${version}`;

for (const { tools, packaged } of machines) {
  const compiler = `${tools}-gcc`;
  if (read([compiler, '--version'])) continue;
  fail(`cannot run ${compiler}; on Debian, as root: apt-get install gcc-${packaged}-linux-gnu`);
}
expectSuccess(['make', '--silent', 'dist/digest']);
rmSync(tree, { recursive: true, force: true });
mkdirSync(tree, { recursive: true });
for (const name of [...installed, 'LICENSE', 'CHANGELOG.md']) {
  const isOfOneMachine = (path) => machines.some(({ machine }) => path === `dist/${machine}`);
  cpSync(name, `${tree}/${name}`, {
    recursive: true,
    verbatimSymlinks: true,
    filter: (path) => !isOfOneMachine(path),
  });
}
for (const each of machines) {
  const target = `${tree}/dist/${each.machine}`;
  mkdirSync(target);
  buildPrograms(each, target);
  cpSync(findRuntime(each), `${target}/node.gz`);
}
symlinkSync('packaging/install', `${tree}/install`);
writeDigest(`${projectDirectory}/${tree}`);

const archive = `${tree}-linux.tar`;
const owner = ['--owner=0', '--group=0', '--numeric-owner', '--sort=name'];
expectSuccess(['tar', '-C', 'build', ...owner, '-cf', `${archive}.new`, `dsh-${version}`]);
renameSync(`${archive}.new`, archive);
process.stdout.write(`${archive}\n`);

function buildPrograms({ machine, tools }, target) {
  const folder = `${projectDirectory}/build/${machine}`;
  const settings = [`CC=${tools}-gcc`, 'STATIC=-static-pie', `BUILD=${folder}`];
  if (!makeNative(...settings)) fail('make failed');
  for (const name of ['dsh', 'dsh-files', 'dsh-node', 'dshexec-serve', 'sh']) {
    expectSuccess([`${tools}-strip`, '-o', `${target}/${name}`, `${folder}/${name}`]);
  }
}

/** The path of the stripped and compressed runtime. It is kept, since this takes a while. */
function findRuntime({ npm, tools }) {
  const name = `node-linux-${npm}`;
  const lock = JSON.parse(readFileSync('package-lock.json', 'utf8'));
  const wanted = lock.packages[`node_modules/${name}`];
  const folder = `build/runtime/${name}-${wanted.version}`;
  if (existsSync(`${folder}/node.gz`)) return `${folder}/node.gz`;
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  const packing = ['npm', 'pack', '--silent', '--pack-destination', folder];
  if (read([...packing, `${name}@${wanted.version}`]) === undefined) fail(`cannot fetch ${name}`);
  const packed = `${folder}/${readdirSync(folder)[0]}`;
  const digest = createHash('sha512').update(readFileSync(packed)).digest('base64');
  if (`sha512-${digest}` !== wanted.integrity)
    fail(`${packed} is not what package-lock.json names`);
  expectSuccess(['tar', '-xzf', packed, '-C', folder, '--strip-components=2', 'package/bin/node']);
  expectSuccess([`${tools}-strip`, `${folder}/node`]);
  rmSync(packed);
  expectSuccess(['gzip', '-n', `${folder}/node`]);
  return `${folder}/node.gz`;
}

function expectSuccess(words) {
  if (!run(words)) fail(`${words[0]} failed`);
}

function fail(message) {
  say(`archive: ${message}`);
  process.exit(1);
}
