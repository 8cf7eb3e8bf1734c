/**
 * Ends with a line for each tool that a build needs and this machine lacks. This runs before npm,
 * which would fail a minute later and blame itself. So any Node.js must be able to read this file:
 * it uses no new syntax.
 *
 * Scripts preload this file with `-r`, which checks Node.js alone.
 */
const { spawnSync } = require('child_process');
const { engines } = require('../../package.json');

// The Node.js that runs npm decides which packages are installed.
const ofNpm = / node\/v(\S+)/.exec(process.env.npm_config_user_agent || '');
const problems = [
  explainNode((ofNpm && ofNpm[1]) || process.versions.node),
  require.main === module ? explainCompiler() : '',
].filter(Boolean);
for (const problem of problems) process.stderr.write(`build: ${problem}\n`);
if (problems.length > 0) process.exit(1);

/**
 * Why that version cannot build dsh; empty if it can.
 * @param {string} version
 */
function explainNode(version) {
  if (engines.node.split(' || ').some((range) => isWithin(version, range))) return '';
  const wanted = (engines.node.match(/[\d.]+/g) || []).join(', ');
  return `Node.js ${version} cannot build dsh: get ${wanted} or later from https://nodejs.org/en/download`;
}
exports.explainNode = explainNode;

/**
 * `range` is `^20.19`, for the rest of version 20, or `>=24`.
 * @param {string} version
 * @param {string} range
 */
function isWithin(version, range) {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  const [leastMajor = 0, leastMinor = 0] = (range.match(/\d+/g) || []).map(Number);
  if (major === leastMajor) return minor >= leastMinor;
  return major > leastMajor && range.startsWith('>=');
}

function explainCompiler() {
  const compiler = `${process.env.CC || 'cc'} -E -include stdio.h -x c /dev/null`;
  const tools = [
    { name: 'a C compiler with the headers of the C library', line: compiler },
    { name: 'make', line: 'make --version' },
  ];
  const missing = tools.filter(
    ({ line }) => spawnSync('sh', ['-c', line], { stdio: 'ignore' }).status !== 0,
  );
  if (missing.length === 0) return '';
  const names = missing.map(({ name }) => name).join(' and ');
  return `this machine lacks ${names}; on Debian, as root: apt-get install gcc libc6-dev make`;
}
