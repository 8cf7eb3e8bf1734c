// Tries several learning rates at once, each on a free CPU of the cluster, and prints the best.
// Usage: node sweep.ts
import { run } from 'dsh-cluster';

// Put your own program here. This one minimizes x² by gradient descent, and prints the loss.
const train = 'BEGIN { x = 1; for (i = 0; i < 3; i++) x -= rate * 2 * x; print x * x }';

const trials = await Promise.all(
  [0.05, 0.25, 0.4, 0.9].map(async (rate) => {
    const { stdout, node } = await run('awk', ['-v', `rate=${rate}`, train], { cpus: 1, retry: 2 });
    console.log(`rate ${rate}: loss ${stdout} on ${node}`);
    return { rate, loss: Number(stdout) };
  }),
);

const best = trials.reduce((one, other) => (other.loss < one.loss ? other : one));
console.log(`best rate: ${best.rate}`);
