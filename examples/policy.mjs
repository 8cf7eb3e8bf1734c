// Uses nodes with `tags=desktop` in the cluster file only when the others have no CPU to spare.
// Usage: dshd --policy "$PWD/policy.mjs"

/** @type {import('dsh-cluster').Policy} */
export default {
  name: 'spare-desktops',
  cost: ({ load, cpus, tags }) => load / cpus + (tags.includes('desktop') ? 1 : 0),
};
