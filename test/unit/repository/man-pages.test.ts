/**
 * Checks the manual pages against the code: node attributes, environment variables and exit
 * statuses.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { attributeKeys } from '../../../src/core/cluster/cluster-file.ts';

const root = join(import.meta.dirname, '../../..');
const read = (path: string): string => readFileSync(join(root, path), 'utf8');
const pages = readdirSync(join(root, 'man'));

const dshHelp = read('test/unit/cli/help/dsh.txt');

/**
 * Returns the items of the first list in a section: the arguments of each `.It`, and the text below
 * it.
 */
function readManualList(
  page: string,
  section: string,
): readonly { readonly tag: string; readonly text: string }[] {
  const [, rest] = read(`man/${page}`).split(`.Sh ${section}\n`);
  const [list] = rest!.split('\n.El\n');
  const [, ...items] = list!.split('\n.It ');
  return items.map((item) => {
    const [tag, ...lines] = item.split('\n');
    return { tag: tag!, text: lines.join(' ').replace('.Fl -', '--') };
  });
}

/** Returns the cells of the Markdown table under a heading, without the header rows. */
function readTableRows(path: string, heading: string): readonly (readonly string[])[] {
  const [, section] = read(path).split(`## ${heading}\n`);
  const lines = section!
    .split('\n## ')[0]!
    .split('\n')
    .filter((line) => line.startsWith('| '));
  return lines.slice(2).map((line) =>
    line
      .split('|')
      .slice(1, -1)
      .map((cell) => cell.trim()),
  );
}

describe('dsh(1)', () => {
  const statuses = readManualList('dsh.1', 'EXIT STATUS').map(({ tag, text }) => [tag, text]);

  it('lists the same exit statuses as docs/commands.md', () => {
    const rows = readTableRows('docs/commands.md', 'Exit status');
    const plain = rows.map(([status, meaning]) => [status, meaning!.replaceAll('`', '')]);
    expect(plain).toEqual(statuses);
  });

  it('lists the same exit statuses as --help', () => {
    const [, statusHelp] = dshHelp.split('COMMAND, or ');
    const documented = statuses.map(([status]) => status!).filter((status) => /^\d/.test(status));
    expect(statusHelp!.split('Examples')[0]!.match(/\b\d{3}\b/g)).toEqual(documented);
  });

  it('documents every environment variable that dsh reads, except internal ones', () => {
    const internal = ['DSH_PARENT_JOB'];
    const sources = ['src/agent', 'native/client'].flatMap((directory) =>
      readdirSync(join(root, directory), { recursive: true, encoding: 'utf8' })
        .filter((path) => /\.(tsx?|c)$/.test(path))
        .map((path) => read(`${directory}/${path}`)),
    );
    const found = sources.flatMap(
      (text) => text.match(/(?<=\['|getenv_\w+\(")DSH_(?!TEST_)[A-Z_]+(?='\]|"\))/g) ?? [],
    );
    const documented = readManualList('dsh.1', 'ENVIRONMENT').flatMap(({ tag }) =>
      tag.replace('Ev ', '').split(' , '),
    );
    expect([...documented, ...internal]).toEqual(expect.arrayContaining(found));
    expect(found.length).toBeGreaterThan(3);
  });
});

describe('dsh-cluster(5)', () => {
  it('lists all node attributes in the same order as the parser', () => {
    const tags = readManualList('dsh-cluster.5', 'ATTRIBUTES').map(({ tag }) => tag.split(' ')[1]);
    expect(tags).toEqual(attributeKeys);
  });
});

describe.each(pages)('%s', (page) => {
  it('refers only to dsh manual pages that exist', () => {
    const others = [...read(`man/${page}`).matchAll(/^\.Xr (dsh\S*) (\d)/gm)];
    const names = others.map(([, name, section]) => `${name}.${section}`);
    expect(names.filter((name) => !pages.includes(name))).toEqual([]);
  });
});
