/** Fetches Debian source packages from an archive made by the test, in which some files are missing. */
import { createHash } from 'node:crypto';
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { ensureDebianSources, listVersions } from '../../../tools/provision/debian-sources.mjs';
import { createTemporaryFolder } from '../../fixtures/temporary-directory.ts';

const folder = createTemporaryFolder();
const archive = `${folder}/archive`;

/** Adds a source package to the archive, and returns its entry in the archive's index. */
function publish(name: string, version: string): string {
  const files = ['dsc', 'tar.xz'].map((ending) => {
    const [file, content] = [`${name}_${version}.${ending}`, `${name} ${version} ${ending}`];
    writeFileSync(`${archive}/${file}`, content);
    const digest = createHash('sha256').update(content).digest('hex');
    return ` ${digest} ${content.length} ${file}\n`;
  });
  const head = `Package: ${name}\nBinary: ${name}\nVersion: ${version}\nDirectory: .\n`;
  return `${head}Checksums-Sha256:\n${files.join('')}`;
}

test('only versions of the package itself are listed, each once', () => {
  const text = 'Package: a\nVersion: 2\n\nPackage: ab\nBinary: a\nVersion: 7\n\n';
  expect(listVersions(`${text}${text}Package: a\nVersion: 1~b1\n`, 'a')).toEqual(['2', '1~b1']);
});

describe('from an archive that lacks files', { tags: ['dpkg-dev'] }, () => {
  test('each package is fetched by itself, in another version if need be', () => {
    mkdirSync(archive);
    const published = [
      publish('lost', '1'),
      publish('whole', '1'),
      publish('stale', '2'),
      publish('stale', '1'),
    ];
    writeFileSync(`${archive}/Sources`, published.join('\n'));
    for (const file of ['lost_1.tar.xz', 'stale_2.tar.xz']) rmSync(`${archive}/${file}`);
    const lists = [`deb [trusted=yes] copy:${archive} ./`, `deb copy:${folder}/no-archive ./`];
    writeFileSync(`${folder}/sources.list`, lists.join('\n'));

    const names = ['lost', 'stale', 'whole'];
    const place = { names, directory: `${folder}/build`, configuration: folder };
    expect(ensureDebianSources(place)).toEqual(['lost']);
    expect(readdirSync(`${folder}/build`)).toEqual(['sources']);
    expect(readdirSync(`${folder}/build/sources`).toSorted()).toEqual(
      ['stale_1.dsc', 'stale_1.tar.xz', 'whole_1.dsc', 'whole_1.tar.xz'].toSorted(),
    );
  });
});
