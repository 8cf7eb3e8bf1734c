/**
 * Ends a vitest run with the skipped tests and their reasons, the outcome of the main job, and the
 * failed tests with the command that replays them. A test that is skipped without a reason fails the run.
 */
import { appendFileSync } from 'node:fs';
import { stripVTControlCharacters } from 'node:util';
import type { Reporter, TestCase, TestModule, TestSuite, Vitest } from 'vitest/node';

type Task = TestModule | TestSuite | TestCase;

const FAILURES_MAX = 20;
const NO_REASON = 'FAILED: skipped without a reason; use needs() or skipFor()';

export default class SummaryReporter implements Reporter {
  #namePattern: RegExp | undefined;

  onInit(vitest: Vitest): void {
    this.#namePattern = vitest.config.testNamePattern;
  }

  onTestRunEnd(modules: readonly TestModule[], _: unknown, end: string): void {
    if (end === 'interrupted') return;
    const sorted = modules.toSorted((a, b) => a.moduleId.localeCompare(b.moduleId));
    const lines = [
      ...describeSkips(sorted, this.#namePattern),
      ...describeMainJob(sorted),
      ...describeFailures(sorted),
    ];
    if (lines.includes(NO_REASON)) process.exitCode = 1;
    const text = lines.map((line) => `${line}\n`).join('');
    // `scripts/test.mjs` prints that file after its last stage.
    const file = process.env['DSH_TEST_SUMMARY'];
    if (file) appendFileSync(file, text);
    else process.stdout.write(text);
  }
}

/** Groups by reason. A suite whose tests all have the same reason takes one line. */
function describeSkips(modules: readonly TestModule[], pattern: RegExp | undefined): string[] {
  const byReason = new Map<string, string[]>();
  const visit = (task: Task): void => {
    const tests = testsOf(task);
    const [reason, ...others] = new Set(tests.map((test) => explainSkip(test, pattern)));
    if (others.length > 0 && task.type !== 'test') for (const child of task.children) visit(child);
    else if (reason !== undefined) {
      const name =
        tests.length === 1 ? nameOf(tests[0]!) : `${nameOf(task)} (${tests.length} tests)`;
      byReason.set(reason, [...(byReason.get(reason) ?? []), `  ${name}`]);
    }
  };
  for (const module of modules) visit(module);
  return [...byReason].flatMap(([reason, names]) => [reason, ...names]);
}

function explainSkip(test: TestCase, pattern: RegExp | undefined): string | undefined {
  const result = test.result();
  if (result.state !== 'skipped') return undefined;
  if (pattern && !pattern.test(test.fullName.replaceAll(' > ', ' '))) {
    return `skipped: not selected by -t ${pattern.source}`;
  }
  const reason = result.note ?? test.meta().skipReason;
  if (reason) return `skipped: ${reason}`;
  return hasFailedHook(test.parent) ? 'skipped: the set-up failed' : NO_REASON;
}

function hasFailedHook(suite: TestSuite | TestModule): boolean {
  return suite.errors().length > 0 || (suite.type === 'suite' && hasFailedHook(suite.parent));
}

/** The title of the suite in `test/e2e/build.test.ts` names the transport. */
function describeMainJob(modules: readonly TestModule[]): string[] {
  return modules
    .filter(({ project }) => project.name === 'build')
    .flatMap((module) => [...module.children.suites()])
    .map((suite) => `main job ${suite.state()}: ${suite.name}`);
}

/** Repeats the failures, because often only the end of a long log is kept. */
function describeFailures(modules: readonly TestModule[]): string[] {
  const tasks = modules.flatMap((module) => [
    module,
    ...module.children.allSuites(),
    ...module.children.allTests(),
  ]);
  const failures = tasks.flatMap((task) => {
    const [error] = (task.type === 'test' ? task.result().errors : task.errors()) ?? [];
    if (!error) return [];
    const text = stripVTControlCharacters([error.message, error.diff as string].join('\n'));
    // Of a diff, only the lines that differ.
    const message = text.split('\n').filter((line) => /^\S/.test(line));
    const seed = process.env['DSH_TEST_SEED'];
    const replay = `replay: DSH_TEST_SEED=${seed} npx vitest run ${fileOf(task)}`;
    return [[`FAILED: ${nameOf(task)}`, ...message.slice(0, 12), replay].join('\n  ')];
  });
  return failures.slice(0, FAILURES_MAX);
}

function testsOf(task: Task): readonly TestCase[] {
  return task.type === 'test' ? [task] : [...task.children.allTests()];
}

function nameOf(task: Task): string {
  return task.type === 'module' ? fileOf(task) : `${fileOf(task)} > ${task.fullName}`;
}

function fileOf(task: Task): string {
  return (task.type === 'module' ? task : task.module).relativeModuleId;
}
