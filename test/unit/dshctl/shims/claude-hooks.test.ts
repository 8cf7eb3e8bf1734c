/** Tests adding and removing the SessionStart hook in Claude Code's settings. */
import { parse, type ParseError } from 'jsonc-parser';
import { expect, test } from 'vitest';
import { setSessionHook } from '../../../../src/dshctl/shims/claude-hooks.ts';

const MARKER = '# mine';
const command = `true ${MARKER}`;
const hook = { type: 'command', command };
const other = '{"hooks": [{"type": "command", "command": ":"}]}';

const add = (text: string, added = command): string => setSessionHook(text, MARKER, added);
const remove = (text: string): string => setSessionHook(text, MARKER, undefined);

function readGroups(text: string): unknown[] {
  const errors: ParseError[] = [];
  const { hooks } = parse(text, errors, { allowTrailingComma: true });
  expect(errors).toEqual([]);
  return hooks.SessionStart;
}

test.each([
  ['one line', '{"model":"x"}'],
  ['one line with a hook', `{"hooks":{"SessionStart":[${other}]}}`],
  ['comments', '// top\n{\n  /* why */\n  "allow": ["a",   "b"] // inline\n}\n'],
  ['tabs and CRLF', '{\r\n\t"model": "x"\r\n}\r\n'],
  ['trailing commas', `{\n  "hooks": {\n    "SessionStart": [\n      ${other},\n    ],\n  },\n}\n`],
  ['another hook', `{\n  "hooks": {\n    "SessionStart": [\n      ${other}\n    ]\n  }\n}\n`],
  ['a compact array', `{\n  "hooks": { "SessionStart": [${other}] }\n}\n`],
  ['another event', '{\n    "hooks": {\n        "Stop": [] // none\n    }\n}\n'],
  [
    'only a comment in the array',
    '{\n  "hooks": {\n    "SessionStart": [\n      // none\n    ]\n  }\n}\n',
  ],
])('settings with %s get the hook once, and are restored byte for byte', (_, original) => {
  const edited = add(original);
  expect(readGroups(edited).at(-1)).toEqual({ hooks: [hook] });
  expect(add(edited)).toBe(edited);
  expect(add(add(original, `old ${MARKER}`))).toBe(edited);
  expect(remove(edited)).toBe(original);
});

test.each(['', '{\n    "model": "x"\n}\n'])(
  'the hook is indented like the rest of %j',
  (original) => {
    const settings = {
      hooks: { SessionStart: [{ hooks: [hook] }] },
      ...JSON.parse(original || '{}'),
    };
    expect(add(original)).toBe(`${JSON.stringify(settings, null, original ? 4 : 2)}\n`);
  },
);

test('removal preserves adjacent user hooks and comments', () => {
  const around = (hooks: string): string => `{"hooks": {"SessionStart": [{"hooks": [${hooks}]}]}}`;
  expect(remove(around(`{"command": ":"}, // theirs\n${JSON.stringify(hook)}`))).toBe(
    around('{"command": ":"} // theirs\n'),
  );
});

test.each([
  ['{\n"model": ', 'invalid JSON in line 2'],
  ['{} x', 'invalid JSON in line 1'],
  ['[]', 'expected a JSON object'],
  ['{"hooks": []}', '"hooks" is not an object'],
  ['{"hooks": {"SessionStart": {}}}', '"SessionStart" is not an array'],
  ['{"hooks": {}, "hooks": {}}', 'duplicate key "hooks"'],
  ['{"hooks": {"SessionStart": [], "SessionStart": []}}', 'duplicate key "SessionStart"'],
])('rejects the settings %j', (text, reason) => {
  expect(() => add(text)).toThrow(reason);
});
