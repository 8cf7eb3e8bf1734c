/** Tests fetching Debian source packages, using a local archive in which some files are missing. */
import { createHash } from 'node:crypto';
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { ensureDebianSources, listVersions } from '../../../tools/provision/debian-sources.mjs';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

const root = createTemporaryDirectory();
const archive = `${root}/archive`;

/** Adds a source package to the archive, and returns its entry in the archive's index. */
function publish(name: string, version: string): string {
  const files = ['dsc', 'tar.xz'].map((extension) => {
    const [file, content] = [`${name}_${version}.${extension}`, `${name} ${version} ${extension}`];
    writeFileSync(`${archive}/${file}`, content);
    const digest = createHash('sha256').update(content).digest('hex');
    return ` ${digest} ${content.length} ${file}\n`;
  });
  const head = `Package: ${name}\nBinary: ${name}\nVersion: ${version}\nDirectory: .\n`;
  return `${head}Checksums-Sha256:\n${files.join('')}`;
}

test('lists each version of the named package once, and no other package', () => {
  const text = 'Package: a\nVersion: 2\n\nPackage: ab\nBinary: a\nVersion: 7\n\n';
  expect(listVersions(`${text}${text}Package: a\nVersion: 1~b1\n`, 'a')).toEqual(['2', '1~b1']);
});

describe('with an archive that lacks some files', { tags: ['dpkg-dev'] }, () => {
  test('fetches each package independently, falling back to another version if necessary', () => {
    mkdirSync(archive);
    const published = [
      publish('lost', '1'),
      publish('whole', '1'),
      publish('stale', '2'),
      publish('stale', '1'),
    ];
    writeFileSync(`${archive}/Sources`, published.join('\n'));
    for (const file of ['lost_1.tar.xz', 'stale_2.tar.xz']) rmSync(`${archive}/${file}`);
    const lists = [`deb [trusted=yes] copy:${archive} ./`, `deb copy:${root}/no-archive ./`];
    writeFileSync(`${root}/sources.list`, lists.join('\n'));

    const names = ['lost', 'stale', 'whole'];
    const options = { names, directory: `${root}/build`, aptConfigDirectory: root };
    expect(ensureDebianSources(options)).toEqual(['lost']);
    expect(readdirSync(`${root}/build`)).toEqual(['sources']);
    expect(readdirSync(`${root}/build/sources`).toSorted()).toEqual(
      ['stale_1.dsc', 'stale_1.tar.xz', 'whole_1.dsc', 'whole_1.tar.xz'].toSorted(),
    );
  });
});
