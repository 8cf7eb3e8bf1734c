/** Checks the GitHub Actions workflow, including its shell scripts if shellcheck is installed. */
import { execa } from 'execa';
import { expect, test } from 'vitest';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { condaPrefix } from '../../../tools/provision/conda-environments.mjs';

test('actionlint finds no problem', { tags: ['conda:actionlint'] }, async () => {
  const actionlint = `${condaPrefix('actionlint')}/bin/actionlint`;
  const workflow = `${projectDirectory}/.github/workflows/ci.yml`;
  const { exitCode, stdout } = await execa(actionlint, [workflow], { reject: false });
  expect({ exitCode, stdout }).toEqual({ exitCode: 0, stdout: '' });
});
