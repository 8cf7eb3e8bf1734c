/**
 * Checks the build prerequisites, and exits with one error line for each that is missing. This
 * script runs before npm, because npm would fail a minute later with a misleading error. The script
 * avoids recent syntax so that any version of Node.js can parse it.
 *
 * When preloaded with `node -r`, it checks only the Node.js version.
 */
const { spawnSync } = require('child_process');
const { engines } = require('../../package.json');

// Check the Node.js that runs npm, because its version determines which packages are installed.
const npmNodeVersion = / node\/v(\S+)/.exec(process.env.npm_config_user_agent || '');
const problems = [
  checkNodeVersion((npmNodeVersion && npmNodeVersion[1]) || process.versions.node),
  require.main === module ? checkCompiler() : '',
].filter(Boolean);
for (const problem of problems) process.stderr.write(`build: ${problem}\n`);
if (problems.length > 0) process.exit(1);

/**
 * Returns an error message if this Node.js version cannot build dsh, or else an empty string.
 * @param {string} version
 */
function checkNodeVersion(version) {
  const minimum = Number(engines.node.replace('>=', ''));
  if (parseInt(version, 10) >= minimum) return '';
  return `Node.js ${version} cannot build dsh: get ${minimum} or later from https://nodejs.org/en/download`;
}
exports.checkNodeVersion = checkNodeVersion;

function checkCompiler() {
  const compiler = `${process.env.CC || 'cc'} -E -include stdio.h -x c /dev/null`;
  const tools = [
    { name: 'a C compiler with the C library headers', command: compiler },
    { name: 'make', command: 'make --version' },
  ];
  const missing = tools.filter(
    ({ command }) => spawnSync('sh', ['-c', command], { stdio: 'ignore' }).status !== 0,
  );
  if (missing.length === 0) return '';
  const names = missing.map(({ name }) => name).join(' and ');
  return `cannot find ${names}; on Debian, as root: apt-get install gcc libc6-dev make`;
}
