/** Recognizes the lines of other programs' host lists, which users paste into the cluster file. */

const LOGIN = String.raw`(?:(?<user>[\w.-]+)?@)?(?<host>[\w.-]+)`;

const formats = [
  // MPICH's `node:8`, and distcc's `@node/8,lzo` and `node:3632/8`.
  new RegExp(String.raw`^${LOGIN}(?::\d+(?=/))?[:/](?<cpus>\d+)(?:,[\w,]+)?$`),
  // GNU parallel's `8/user@node`.
  new RegExp(String.raw`^(?<cpus>\d+)/${LOGIN}$`),
  // An ssh destination, and distcc's `node,lzo`.
  new RegExp(String.raw`^(?=.*[@,])${LOGIN}(?:,(?:lzo|cpp|auth))*$`),
];

/** Returns what to write instead of a line, or undefined if it is in none of these formats. */
export function translateHostList([first = '', ...others]: readonly string[]): string | undefined {
  // The name of a node that says how to reach it may be anything.
  if (first.includes(':') && others.some((each) => /^(?:ssh|address)=/.test(each))) {
    return undefined;
  }
  if (/^(?:\d+\/)?:$/.test(first)) return "write this host's name instead";
  // The lists and ranges of Slurm and pdsh.
  const [, name] = /^(?:NodeName=)?([\w.-]+)(?:\[\d|,(?!lzo|cpp|auth))/.exec(first) ?? [];
  const [number = ''] = /(?<=^[^,]*\[)\d+/.exec(first) ?? [];
  if (name !== undefined) return `write '${name}${number}', with one node on each line`;

  const isLimit = (field: string): boolean => /^max[-_]slots=/.test(field);
  const groups = formats.map((format) => format.exec(first)?.groups).find(Boolean);
  if (!groups && !others.some(isLimit)) return undefined;
  const { user, host = first, cpus } = groups ?? {};
  const attributes = others.filter((each) => each.includes('=') && !isLimit(each));
  const line = [host, cpus && `cpus=${cpus}`, user && `ssh=${user}@${host}`, ...attributes];
  return `write '${line.filter(Boolean).join(' ')}', with one node on each line`;
}
