/** Checks that built programs are hardened, and that an installation has its licences. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { expect } from 'vitest';

export const nativePrograms = ['dsh', 'sh', 'dsh-files', 'dsh-node', 'dshexec-serve'] as const;

/** The name of each component, and a phrase of its licence. */
export const licenses = {
  dsh: 'GNU GENERAL PUBLIC LICENSE',
  node: 'Copyright Node.js contributors',
  glibc: 'GNU LESSER GENERAL PUBLIC LICENSE',
  musl: 'Rich Felker',
  libgcc: 'GCC RUNTIME LIBRARY EXCEPTION',
  uplot: 'Leon Sorokin',
} as const;

export function expectLicenses(directory: string): void {
  for (const [name, phrase] of Object.entries(licenses)) {
    expect(readFileSync(`${directory}/LICENSE.${name}`, 'utf8')).toContain(phrase);
  }
}

export function readElf(...words: string[]): string {
  return execFileSync('readelf', ['--wide', ...words], { encoding: 'utf8' });
}

export function expectFullRelro(program: string): void {
  expect(readElf('--program-headers', program), program).toContain('GNU_RELRO');
  expect(readElf('--dynamic', program), program).toContain('BIND_NOW');
}

/** It takes an object file, because a static glibc has these symbols whatever the flags for dsh were. */
export function expectHardenedObject(object: string): void {
  const symbols = readElf('--symbols', object);
  expect(symbols, object).toContain('__stack_chk_fail');
  expect(symbols, object).toMatch(/UND (?:__(?!stack)\w+_chk|fortify_fail)$/m);
}
