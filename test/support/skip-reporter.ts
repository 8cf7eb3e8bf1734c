/** Ends a run with the reasons for its skipped tests, which vitest's default reporter only counts. */
import type { Reporter, TestCase, TestModule } from 'vitest/node';

export default class SkipReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    for (const module of modules.toSorted((a, b) => a.moduleId.localeCompare(b.moduleId))) {
      const reasons = [...module.children.allTests('skipped')].map(explainSkip);
      for (const reason of new Set(reasons)) {
        const count = reasons.filter((each) => each === reason).length;
        console.log(` ↓ ${module.relativeModuleId} (${count} skipped): ${reason}`);
      }
    }
  }
}

/** Returns the note of `context.skip(note)`, or the descriptions of the tags that skip the test. */
function explainSkip(test: TestCase): string {
  const result = test.result();
  if (result.state === 'skipped' && result.note) return result.note;
  const unmet = test.project.config.tags.filter(
    ({ name, skip }) => skip && test.tags.includes(name),
  );
  const reasons = new Set(unmet.map(({ description }) => description));
  return [...reasons].join(', ') || 'filtered out, or its set-up failed';
}
