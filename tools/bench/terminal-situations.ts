/**
 * What people do at a terminal. Each situation runs without and with dsh, and should look the same.
 * `$D` is what stands before each command: nothing, or `dsh -H h2`.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openScreen, type Screen } from '../lab/tmux.ts';

export interface Situation {
  /** The lines may come in any order. */
  readonly isUnordered?: boolean;
  /** Returns the ms from a key to the next prompt, if the situation is about that. */
  act(at: Place): Promise<number | void>;
}

interface Place extends Screen {
  /** Creates a file that a command waits for. */
  create(name: string): void;
  /** Presses a key, waits for the prompt, and returns the ms between. */
  timeToPrompt(key: string): Promise<number>;
}

export interface Sight {
  /** The screen at the end, with the modes of the terminal in the last line. */
  readonly screen: string;
  readonly promptMs: number | undefined;
}

/** @param prefix what `$D` stands for. */
export async function see(
  situation: Situation,
  prefix: string,
  environment: NodeJS.ProcessEnv,
): Promise<Sight> {
  const directory = mkdtempSync(join(tmpdir(), 'dsh-situation-'));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  const screen = await openScreen(directory, { ...environment, D: prefix }, { rows: 40 });
  const place: Place = {
    ...screen,
    create: (name) => writeFileSync(join(directory, name), ''),
    async timeToPrompt(key) {
      const began = performance.now();
      await screen.press(key);
      await screen.shows(prompt);
      return performance.now() - began;
    },
  };
  try {
    const promptMs = (await situation.act(place)) ?? undefined;
    await screen.shows(prompt);
    await screen.enter('echo modes $(stty -g)');
    const seen = await screen.shows(/^modes [^$]*\nhere>\n?$/m);
    return { screen: situation.isUnordered ? withoutOrder(seen) : seen, promptMs };
  } finally {
    await screen.close();
    rmSync(directory, { recursive: true });
  }
}

/** Commands under make end in any order, and ^C is shown before whatever make says first. */
function withoutOrder(text: string): string {
  const lines = text
    .replace(/\^[C\\](?=make)/, '')
    .replaceAll(/\d(?=\] )/g, 'N')
    .split('\n');
  return lines.toSorted().join('\n');
}

const prompt = /^here>\n?$(?![^])/m;

const files = {
  lines: String.raw`printf 'a\nb\nc\n'`,
  wait: 'ulimit -c 0; echo ready; exec sleep 60',
  until: 'echo ready; until [ -e over ]; do sleep 0.1; done; echo over',
  question: 'printf "Name? "; read -r name; echo "<$name>"',
  password: 'stty -echo; printf "Password: "; read -r word; stty echo; echo; echo "<$word>"',
  size: 'echo ready; until [ "$(stty size)" = "30 90" ]; do sleep 0.1; done; echo as wide',
  numbers: Array.from({ length: 100 }, (_, index) => `${index + 1}\n`).join(''),
  Makefile: ['lines', 'wait', 'until']
    .map((name) => `${name}: ${name}1 ${name}2 ${name}3 ${name}4\n${name}%:; @$(D) sh ${name}\n`)
    .join(''),
};

const oneReady = /^ready$/m;
const fourReady = /(?:^ready$[^]*){4}/m;

/** A key that ends what runs. */
function ending(line: string, ready: RegExp, key: string): Situation {
  return {
    isUnordered: true,
    async act(at) {
      await at.enter(line);
      await at.shows(ready);
      return at.timeToPrompt(key);
    },
  };
}

function typing(...pairs: readonly (readonly [wanted: RegExp, line: string])[]): Situation {
  return {
    async act(at) {
      for (const [wanted, line] of pairs) {
        await at.shows(wanted);
        await at.enter(line);
      }
    },
  };
}

export const situations: Readonly<Record<string, Situation>> = {
  'output of a command': typing([prompt, '$D sh lines'], [/^c\nhere>/m, 'echo']),
  'output of four at once, under make': {
    isUnordered: true,
    async act(at) {
      await at.enter('make -j4 lines');
      await at.shows(/(?:^c$[^]*){4}/m);
    },
  },
  '^C': ending('$D sh wait', oneReady, 'C-c'),
  '^\\': ending('$D sh wait', oneReady, 'C-\\'),
  '^C, under make': ending('make -j4 wait', fourReady, 'C-c'),
  '^\\, under make': ending('make -j4 wait', fourReady, 'C-\\'),
  '^Z and fg': {
    async act(at) {
      await at.enter('$D sh until');
      await at.shows(oneReady);
      const promptMs = await at.timeToPrompt('C-z');
      await at.enter('fg');
      at.create('over');
      await at.shows(/^over$/m);
      return promptMs;
    },
  },
  '^Z and fg, under make': {
    isUnordered: true,
    async act(at) {
      await at.enter('make -j4 until');
      await at.shows(fourReady);
      const promptMs = await at.timeToPrompt('C-z');
      await at.enter('fg');
      at.create('over');
      await at.shows(/(?:^over$[^]*){4}/m);
      return promptMs;
    },
  },
  'a line typed for the shell': {
    async act(at) {
      await at.enter('$D sh until');
      await at.shows(oneReady);
      await at.enter('echo typed "ahead"');
      await at.shows(/"ahead"$/m);
      at.create('over');
      await at.shows(/^typed ahead$/m);
    },
  },
  'a command that ends while keys are typed': {
    async act(at) {
      await at.enter('$D sh until');
      await at.shows(oneReady);
      for (const key of ['e', 'c', 'h', 'o', 'Space', 't', 'y', 'p', 'e', 'd']) {
        if (key === 't') at.create('over');
        await at.press(key);
      }
      await at.enter(' "meanwhile"');
      await at.shows(/^typed meanwhile$/m);
      // The prompt came somewhere between the keys.
      await at.enter('clear');
    },
  },
  'a question': typing(
    [prompt, '$D sh question'],
    [/^Name\? $|^Name\?$/m, 'Ann'],
    [/^<Ann>$/m, 'echo'],
  ),
  'a password': typing(
    [prompt, '$D sh password'],
    [/^Password:/m, 'secret'],
    [/^<secret>$/m, 'echo'],
  ),
  'an editor': typing(
    [prompt, '$D vi -u NONE -N numbers'],
    [/^1\n2\n/m, 'ddOfirst'],
    [/^first\n/m, '\u001b:wq'],
    [/^here>$/m, 'head -2 numbers'],
  ),
  'a pager behind a pipe': {
    async act(at) {
      await at.enter('seq 300 | $D less');
      await at.shows(/^39\n:$/m);
      await at.press('Space');
      await at.shows(/^78\n:$/m);
      // Typed at once, while less ends.
      await at.press('q');
      await at.enter('echo typed "behind"');
      await at.shows(/^typed behind$/m);
    },
  },
  top: {
    async act(at) {
      await at.enter('$D top -d 0.2');
      await at.shows(/^top - /m);
      await at.press('q');
      await at.shows(prompt);
      await at.enter('clear');
    },
  },
  'stty, in the command': typing(
    [prompt, '$D stty intr ^B -echo; $D stty echo; stty -a'],
    [/^intr = \^B/m, 'stty intr ^C'],
  ),
  'another size': {
    async act(at) {
      await at.enter('$D sh size');
      await at.shows(oneReady);
      await at.resize(90, 30);
      await at.shows(/^as wide$/m);
    },
  },
};
