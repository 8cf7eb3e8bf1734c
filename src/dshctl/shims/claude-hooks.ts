/** Adds or removes a SessionStart hook in Claude Code's settings, preserving comments and formatting. */
import {
  applyEdits,
  type Edit,
  findNodeAtLocation,
  format,
  getNodePath,
  type JSONPath,
  modify,
  type Node,
  type ParseError,
  parseTree,
  printParseErrorCode,
  visit,
} from 'jsonc-parser';

/**
 * The location of the SessionStart hooks in the settings. It holds an array of groups, each of the
 * form `{ "hooks": [...] }`.
 */
const GROUPS_PATH = ['hooks', 'SessionStart'];

/**
 * Returns the edited settings. Removes every hook whose command ends with `marker`, and then,
 * unless `command` is undefined, adds one hook that runs `command`.
 *
 * @throws If the settings are malformed.
 */
export function setSessionHook(
  settings: string,
  marker: string,
  command: string | undefined,
): string {
  const text = settings.trim() === '' ? '{}\n' : settings;
  const existing = listHookCommands(text).filter(({ value }) => String(value).endsWith(marker));
  if (existing.length === 1 && existing[0]!.value === command) return text;
  if (existing[0])
    return setSessionHook(removeHook(text, getNodePath(existing[0]).slice(0, -1)), marker, command);
  return command === undefined
    ? text
    : appendGroup(text, { hooks: [{ type: 'command', command }] });
}

function listHookCommands(text: string): Node[] {
  const groups = findNodeAtLocation(parseSettings(text), GROUPS_PATH)?.children ?? [];
  return groups
    .flatMap((group) => findNodeAtLocation(group, ['hooks'])?.children ?? [])
    .flatMap((hook) => findNodeAtLocation(hook, ['command']) ?? []);
}

function parseSettings(text: string): Node {
  const errors: ParseError[] = [];
  const root = parseTree(text, errors, { allowTrailingComma: true });
  if (errors[0]) {
    const line = text.slice(0, errors[0].offset).split('\n').length;
    throw new Error(`invalid JSON in line ${line} (${printParseErrorCode(errors[0].error)})`);
  }
  if (root?.type !== 'object') throw new Error('expected a JSON object');
  const hooks = findUniqueProperty(root, 'hooks');
  if (hooks && hooks.type !== 'object') throw new Error('"hooks" is not an object');
  const groups = hooks && findUniqueProperty(hooks, 'SessionStart');
  if (groups && groups.type !== 'array') throw new Error('"SessionStart" is not an array');
  return root;
}

/**
 * Returns the value of a property, and throws if its key occurs twice: jsonc-parser would edit the
 * first occurrence, but JSON.parse uses the last.
 */
function findUniqueProperty(object: Node, key: string): Node | undefined {
  const matches = object.children!.filter(({ children }) => children![0]!.value === key);
  if (matches.length > 1) throw new Error(`duplicate key "${key}"`);
  return matches[0]?.children![1];
}

/**
 * Appends a hook group, and formats only the inserted text. The formatting option of jsonc-parser's
 * `modify` is not used, because it would also reformat the existing text on the affected lines.
 */
function appendGroup(text: string, group: object): string {
  // If the edit adds a property, make it the first in its object, so that it cannot come between an
  // existing property and that property's trailing comment.
  const [edit] = modify(text, [...GROUPS_PATH, -1], group, { getInsertionIndex: () => 0 });
  const inserted = applyEdits(text, [edit!]);
  if (text.trim() === '{}') return `${JSON.stringify(JSON.parse(inserted), null, 2)}\n`;
  const indent = /^[ \t]+(?=")/m.exec(text)?.[0];
  if (indent === undefined) return inserted;
  const range = { offset: edit!.offset - 1, length: edit!.content.length + 1 };
  const style = { insertSpaces: !indent.includes('\t'), tabSize: indent.length };
  return applyEdits(inserted, format(inserted, range, style));
}

/** Removes the hook at `path`, and each enclosing value that has no other content. */
function removeHook(text: string, path: JSONPath): string {
  const root = parseSettings(text);
  const punctuation = findPunctuation(text);
  const isOnlyContent = ({ parent }: Node): boolean =>
    parent !== root &&
    (parent!.type === 'property' || parent!.children!.length === 1) &&
    !punctuation.commentEnds.some((offset) => offset > parent!.offset && offset < endOf(parent!));
  let node = findNodeAtLocation(root, path)!;
  while (isOnlyContent(node)) node = node.parent!;
  const member = node.parent!.type === 'property' ? node.parent! : node;
  return applyEdits(text, deleteMember(text, member, punctuation));
}

/**
 * Returns the edits that delete a property or an array element, and one comma. This avoids
 * jsonc-parser's `modify`, which also deletes the adjacent comments, and corrupts an array that has
 * no space before its `]`.
 */
function deleteMember(text: string, member: Node, { commas, commentEnds }: Punctuation): Edit[] {
  const parent = member.parent!;
  const siblings = parent.children!;
  const nextMemberOffset = siblings[siblings.indexOf(member) + 1]?.offset ?? endOf(parent);
  const comma =
    commas.find((offset) => offset >= endOf(member) && offset < nextMemberOffset) ??
    commas.findLast((offset) => offset > parent.offset && offset < member.offset);
  const whitespaceStart = text.slice(0, member.offset).trimEnd().length;
  // The line break after a comment must stay, unless another line break follows the member.
  const mustKeepLineBreak =
    commentEnds.some((offset) => offset >= whitespaceStart && offset <= member.offset) &&
    !/^,?\r?\n/.test(text.slice(endOf(member)));
  const start = mustKeepLineBreak ? member.offset : whitespaceStart;
  const edits = [{ offset: start, length: endOf(member) - start, content: '' }];
  return comma === undefined ? edits : [...edits, { offset: comma, length: 1, content: '' }];
}

/** The offsets of the tokens that the syntax tree omits. */
interface Punctuation {
  readonly commas: number[];
  readonly commentEnds: number[];
}

function findPunctuation(text: string): Punctuation {
  const found: Punctuation = { commas: [], commentEnds: [] };
  visit(text, {
    onSeparator(character, offset) {
      if (character === ',') found.commas.push(offset);
    },
    onComment: (offset, length) => void found.commentEnds.push(offset + length),
  });
  return found;
}

function endOf({ offset, length }: Node): number {
  return offset + length;
}
