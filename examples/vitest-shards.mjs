// Runs a project's tests in shards across the cluster, and prints one merged report.
// Usage: node vitest-shards.mjs [SHARDS]
import { spawnSync } from 'node:child_process';
import { existsSync, rmSync } from 'node:fs';
import { run } from 'dsh-cluster';

const vitest = 'node_modules/.bin/vitest';
const reports = '.vitest-reports';
const count = Number(process.argv[2] ?? 4);

rmSync(reports, { recursive: true, force: true });
const shards = Array.from({ length: count }, async (_, index) => {
  const shard = `${index + 1}/${count}`;
  // The shard writes its report to the local disk, wherever it runs.
  const report = `${reports}/${index}.json`;
  const args = ['run', `--shard=${shard}`, '--reporter=blob', `--outputFile=${report}`];
  const result = await run(vitest, [...args, '--maxWorkers=1'], { cpus: 1, reject: false });
  // Failed tests belong in the merged report, but a missing shard would go unnoticed there.
  if (result.kind !== 'exited' || !existsSync(report)) {
    throw new Error(`shard ${shard} did not finish (${result.kind}): ${result.stderr}`);
  }
  console.log(`shard ${shard} ran on ${result.node}`);
  return result.exitCode;
});
const statuses = await Promise.all(shards);

const merge = spawnSync(vitest, ['run', `--merge-reports=${reports}`], { stdio: 'inherit' });
process.exitCode = Math.max(merge.status ?? 1, ...statuses);
