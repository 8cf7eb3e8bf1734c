/**
 * Recognizes the environment variables that hold credentials, which an untrusted host must not get.
 * This is a guess. It errs toward withholding, which the user is told about and can correct.
 */
import { HIDDEN_VARIABLE_PREFIX } from './names.ts';
import { isSessionVariable } from './session-variables.ts';

/** The variable that names the credentials to send anyway. */
export const SEND_VARIABLE = 'DSH_SEND_ENV';

/** Matches the values that always pass: nothing, a boolean, or a short number such as 3e-4 or 8k. */
const HARMLESS_VALUE =
  /^(?:|true|false|yes|no|on|off|(?=.{1,12}$)[-+]?\d*\.?\d+(?:e[-+]?\d+|[kmgbt])?)$/i;

const SECRET_NAMES = [
  /TOKEN(?!I[SZ])|SECRET|PASSW(?:OR)?D|PASSPHRASE|CREDENTIAL|WEBHOOK|CONNECTION_?STRING/i,
  /KEYS?(?:_|\d*$)|(?<!ASK|BY|COM)PASS$|_(?:PWD|API|ACCESS)$/i,
  /(?:^|_)(?:PASS|PW|PAT|AUTH|AUTHORIZATION|BEARER|JWT|COOKIES?|CREDS|DSN|SID|SALT)(?:_|\d*$)/i,
];

/** Matches a variable that only says where something is, such as `HF_TOKEN_PATH=/run/token`. */
const LOCATION = /^[^=]*_(?:FILE|PATH|DIR|HOME|SOCK)=[/~]/i;

const SECRET_VALUES = [
  // A URL with a password, or with a token as its user. Proxies and databases may omit the scheme.
  /:\/\/(?:[^\s/:@]*:[^\s/]+|\w{20,})@/,
  /^[^\s/:@]+:[^\s/@]+@(?!sha256:)\w/,
  // A query, a connection string, an option or JSON.
  /(?:token|secret|password|passwd|api[-_]?key|[?&;](?:key|pwd|sig|signature))"?[=:] ?"?[^\s"$]{4}/i,
  /--[\w-]*(?:token|secret|password|api-key) [^\s$-]|(?:^| )(?:-u|--user) ?[^\s:]+:[^\s\d]/i,
  /\b(?:Bearer|Basic) [\w+/=.-]{16}|Authorization: \w/,
  /-----BEGIN [A-Z ]*PRIVATE KEY|AGE-SECRET-KEY-/,
  // The prefixes by which services mark their tokens, and the start of a JSON Web Token.
  /\b(?:gh[oprsu]_|github_pat_|glpat-|hf_|npm_|pypi-|[rs]k_(?:live|test)_|sk-|xox[a-z]-)(?=[\w-]{20})[\w-]*[A-Za-z\d]{16}/,
  /\b(?:A[KS]IA[A-Z\d]{16}|AIza[\w-]{35}|eyJ[\w-]{8,}\.eyJ)/,
];

/** Matches the names of the variables without which a package manager would use the public registry. */
const REGISTRY_NAME =
  /^(?:(?:PIP|UV)_\w*INDEX(?:_URL)?|(?:NPM|PNPM|BUN|YARN)_\w*REGISTRY(?:_SERVER)?|GOPROXY|CONDA_CHANNELS?(?:_ALIAS)?)$/i;
/** What such a variable becomes. Its reserved domain never resolves, so the tool fails. */
const WITHHELD_REGISTRY = 'https://withheld-by-dsh.invalid/';

/**
 * Returns a function that gives what an untrusted host gets of a `NAME=value` entry: that entry, a
 * substitute, or nothing.
 *
 * @param environment The entries among which DSH_SEND_ENV is.
 */
export function createCredentialFilter(
  environment: readonly string[],
): (entry: string) => string | undefined {
  const isSent = parseSendList(environment.find((each) => getName(each) === SEND_VARIABLE) ?? '');
  return (entry) => {
    const name = getName(entry);
    if (isSent(name) || !isSecret(entry)) return entry;
    return REGISTRY_NAME.test(name) ? `${name}=${WITHHELD_REGISTRY}` : undefined;
  };
}

/** Returns the sorted names of the variables that an untrusted host does not get. */
export function listWithheld(environment: readonly string[]): string[] {
  const filter = createCredentialFilter(environment);
  return [...new Set(environment.filter((entry) => filter(entry) !== entry).map(getName))].sort();
}

/** Matches a literal assignment in a shell script, an INI file or a JSON object. */
const ASSIGNMENT = /\b([A-Za-z_][\w-]*)(?: ?= ?|": ?)["']?([^\s"'$`(){}]+)(?=["'\s]|$)/g;

/** Returns the names of the credentials that a file of settings assigns, except those to send anyway. */
export function listStoredCredentials(text: string, environment: readonly string[]): string[] {
  const filter = createCredentialFilter(environment);
  const withheld = text.matchAll(ASSIGNMENT).filter(([, name = '', value]) => {
    // A script's own variables, such as `key`, are in lowercase, so only their values count.
    const isCandidate = name === name.toUpperCase() || isSecret(`VALUE=${value}`);
    return isCandidate && filter(`${name}=${value}`) !== `${name}=${value}`;
  });
  return [...new Set(withheld.map(([, name]) => name!))];
}

/** Returns whether the name or the value of a `NAME=value` entry looks like a credential. */
function isSecret(entry: string): boolean {
  const value = getValue(entry);
  if (HARMLESS_VALUE.test(value) || isSessionVariable(entry)) return false;
  const hasSecretName = SECRET_NAMES.some((pattern) => pattern.test(getName(entry)));
  return (
    (hasSecretName && !LOCATION.test(entry)) ||
    SECRET_VALUES.some((pattern) => pattern.test(value)) ||
    hasRandomText(value)
  );
}

/** Matches a path, which may have random parts, as those of temporary directories do. */
const PATH = /(?<=^|[\s:=]|-[A-Z])[~.]{0,2}\/[\w.-]+\/[^\s:]*/g;
const LONG_WORD = /[A-Za-z\d]{20,}/g;
/** Matches a change between letters and digits, or to a capital. Random text has one in every three characters. */
const CLASS_CHANGE = /[a-z](?=[A-Z\d])|[A-Z](?=\d)|\d(?=[A-Za-z])/g;
const CHARACTERS_PER_CHANGE_MAX = 4;

/** Looks for a long run of random letters in both cases. Hexadecimal digits are usually a commit or a checksum. */
function hasRandomText(value: string): boolean {
  return (value.replaceAll(PATH, '').match(LONG_WORD) ?? []).some(
    (word) =>
      /[A-Z]/.test(word) &&
      /[a-z]/.test(word) &&
      word.length <= CHARACTERS_PER_CHANGE_MAX * (word.match(CLASS_CHANGE)?.length ?? 0),
  );
}

/** Returns a test for the names of a list, which may have the wildcards of ssh's SendEnv. */
function parseSendList(entry: string): (name: string) => boolean {
  const patterns = (getValue(entry).match(/[^\s,:]+/g) ?? []).map((each) =>
    each.replaceAll(/\W/g, (sign) => ({ '*': '.*', '?': '.' })[sign] ?? RegExp.escape(sign)),
  );
  const pattern = new RegExp(`^(?:${patterns.join('|')})$`);
  return (name) => pattern.test(name);
}

/** Returns the name that the user knows. dsh hides some variables from its own processes. */
function getName(entry: string): string {
  const name = entry.split('=', 1)[0]!;
  return name.startsWith(HIDDEN_VARIABLE_PREFIX) ? name.slice(HIDDEN_VARIABLE_PREFIX.length) : name;
}

function getValue(entry: string): string {
  return entry.slice(entry.indexOf('=') + 1);
}
