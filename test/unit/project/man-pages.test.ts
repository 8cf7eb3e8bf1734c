/** The manual says what the code does: the same attributes, variables and endings. */
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { attributeKeys } from '../../../src/core/cluster/cluster-file.ts';
import { nativeClient } from '../../native/program.ts';

const root = join(import.meta.dirname, '../../..');
const read = (path: string): string => readFileSync(join(root, path), 'utf8');
const pages = readdirSync(join(root, 'man'));

const dshHelp = execFileSync(nativeClient, ['--help'], { encoding: 'utf8' });

/** The entries of a section's list: what stands beside `.It`, and the text below it. */
function listOf(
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

/** The rows of a Markdown table, below the line of dashes. */
function rowsOf(path: string, heading: string): readonly (readonly string[])[] {
  const [, section] = read(path).split(`## ${heading}\n`);
  const lines = section!.split('\n').filter((line) => line.startsWith('| '));
  return lines.slice(2).map((line) =>
    line
      .split('|')
      .slice(1, -1)
      .map((cell) => cell.trim()),
  );
}

describe('dsh(1)', () => {
  const endings = listOf('dsh.1', 'EXIT STATUS').map(({ tag, text }) => [tag, text]);

  it('has the table of endings, as docs/reference/exit-status.md', () => {
    const rows = rowsOf('docs/reference/exit-status.md', 'How a command can end');
    const plain = rows.map(([status, meaning]) => [status, meaning!.replaceAll('`', '')]);
    expect(plain).toEqual(endings);
  });

  it('has the exit statuses of --help', () => {
    const [, own] = dshHelp.split('COMMAND, or ');
    const named = endings.map(([status]) => status!).filter((status) => /^\d/.test(status));
    expect(own!.split('Examples')[0]!.match(/\b\d{3}\b/g)).toEqual(named);
  });

  it('has all variables that dsh reads', () => {
    const sources = ['src/agent', 'native/client'].flatMap((folder) =>
      readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
        .filter((path) => /\.(ts|c)$/.test(path))
        .map((path) => read(`${folder}/${path}`)),
    );
    const found = sources.flatMap(
      (text) => text.match(/(?<=\['|read_variable\(")DSH_[A-Z_]+(?='\]|"\))/g) ?? [],
    );
    const named = listOf('dsh.1', 'ENVIRONMENT').map(({ tag }) => tag.replace('Ev ', ''));
    expect(named).toEqual(expect.arrayContaining(found));
    expect(found.length).toBeGreaterThan(3);
  });
});

describe('dsh-cluster(5)', () => {
  it('has the attributes of a node, in the order of the parser', () => {
    const tags = listOf('dsh-cluster.5', 'ATTRIBUTES').map(({ tag }) => tag.split(' ')[1]);
    expect(tags).toEqual(attributeKeys);
  });
});

describe.each(pages)('%s', (page) => {
  it('refers only to pages that are there, or are not of dsh', () => {
    const others = [...read(`man/${page}`).matchAll(/^\.Xr (dsh\S*) (\d)/gm)];
    const names = others.map(([, name, section]) => `${name}.${section}`);
    expect(names.filter((name) => !pages.includes(name))).toEqual([]);
  });
});
