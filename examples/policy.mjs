// Uses nodes with `tags=desktop` in the cluster file only when the others have no CPU to spare.
// Usage: cp policy.mjs ~/.config/dsh && dshctl up

/** @type {import('dsh-cluster').Policy} */
export default {
  name: 'spare-desktops',
  cost: ({ load, cpus, tags }) => load / cpus + (tags.includes('desktop') ? 1 : 0),
};
