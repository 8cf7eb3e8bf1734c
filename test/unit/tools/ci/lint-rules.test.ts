/** Tests the project's own lint rules, in oxlint. */
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';

const root = join(import.meta.dirname, '../../../..');

/** Each line of code, and the rule that it breaks. */
const cases = [
  ['a = 1; a++; for (a = 0; a < 9; a += 1);', ''],
  ['print(`${(a = 1)}`);', 'no-nested-assignment'],
  ['if (++a > 3) stop();', 'no-nested-assignment'],
  ['for (; (a = next()); );', 'no-nested-assignment'],
  ['if (seen.has(a)) seen.delete(a);', ''],
  ['a = b ?? (() => seen.delete(a));', ''],
  ['if (!seen.delete(a)) stop();', 'no-effect-in-condition'],
  ['a = () => stdin.end() && exited;', 'no-effect-in-condition'],
  ['{ let a, b, c, d = 0; use(() => { [a, b, c] = d; }); }', ''],
  ['{ let a, b, c, d; [a, b, c, d] = e; }', ''],
  ['{ let a, b, c, d; use(() => { [a, b, c, d] = e; }); }', 'max-shared-variables'],
  ['if (a) throw new NodeError(b);', ''],
  ['try { a(); } catch (e) { throw e; }', ''],
  ['try { a(); } catch (e) { throw new NodeError(b, { cause: e }); }', ''],
  ['try { a(); } catch (e) { throw wrap(b, e as Error); }', ''],
  ['try { a(); } catch (e) { throw isKnown(e.code) ? wrap(b, { cause: e }) : e; }', ''],
  ['try { a(); } catch (e) { throw Object.assign(new Error(b, { cause: e }), c); }', ''],
  ['try { a(); } catch (e) { throw new NodeError(e.message); }', 'require-cause'],
  ['try { a(); } catch (e) { throw new NodeError(e); }', 'require-cause'],
  ['try { a(); } catch (e) { throw new NodeError(b, { cause: c }); }', 'require-cause'],
  ['try { a(); } catch (e) { throw wrap(describe(e)); }', 'require-cause'],
  ['try { a(); } catch (e) { throw b ? wrap(b) : e; }', 'require-cause'],
  ['try { a(); } catch { throw new Error(b); }', 'require-cause'],
  ['a.catch((cause) => { throw new Error(b, { cause }); });', ''],
  ['a.catch((e) => { throw new Error(e.message); });', 'require-cause'],
  ['a.catch(({ message }) => Promise.reject(wrap(message)));', 'require-cause'],
  ['a.then(() => { throw new Error(b); });', ''],
  ['a.then(b, () => { throw new Error(c); });', 'require-cause'],
  ["a.on('exit', () => reject(new Error(b)));", ''],
  ["a.on('error', (e) => reject(new Error(e.message)));", 'require-cause'],
  ['a = (b, cause) => new Error(b, { cause });', ''],
  ['a = (b, error) => new Error(describe(error));', 'require-cause'],
  ['a = ({ message }: Error) => new Error(message);', 'require-cause'],
];

test('the rules reject only compressed code and lost causes', { tags: ['slow'] }, () => {
  const path = `${createTemporaryDirectory()}/cases.ts`;
  writeFileSync(path, cases.map(([code]) => code).join('\n'));
  const args = ['--format=unix', '--config=.oxlintrc.json', path];
  const { stdout } = spawnSync('node_modules/.bin/oxlint', args, { cwd: root, encoding: 'utf8' });
  const findings = [...stdout.matchAll(/:(\d+):\d+:.*dsh\((.*)\)/g)];
  const rules = new Map(findings.map(([, line, rule]) => [Number(line), rule]));
  expect(cases.map(([code], index) => [code, rules.get(index + 1) ?? ''])).toEqual(cases);
});
