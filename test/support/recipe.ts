/** A section of docs/recipes.md or of another page, as tests run it. */
import { readFileSync } from 'node:fs';
import { projectDirectory } from '../../lab/project.ts';

export interface Recipe {
  /** The code blocks, in order. */
  readonly blocks: readonly string[];
  /** What stands between single backticks, in the text and in the blocks. */
  readonly spans: readonly string[];
}

export function readRecipe(heading: string, path = 'docs/recipes.md'): Recipe {
  const page = readFileSync(`${projectDirectory}/${path}`, 'utf8');
  // A block of Markdown has headings of its own.
  const found = new RegExp(`^##? ${heading}\n((?:^\`\`\`[^]*?^\`\`\`$|(?!^## )[^])*)`, 'm').exec(
    page,
  );
  if (!found) throw new Error(`${path} has no section '${heading}'`);
  const section = found[1]!;
  return {
    blocks: [...section.matchAll(/^```\w*\n([^]*?)^```$/gm)].map(([, block]) => block!),
    spans: [...section.matchAll(/(?<!`)`([^`]+)`(?!`)/g)].map(([, span]) => span!),
  };
}
