/*
 * The installation that this program belongs to: ROOT/dist/MACHINE has the native programs and Node.js, and
 * ROOT/dist has the scripts.
 */
#ifndef DSH_INSTALLATION_H
#define DSH_INSTALLATION_H

/*
 * Marks this version as in use, so that an upgrade does not remove it. The mark is a shared flock(2) on
 * dist/digest, which packaging/install tests. It therefore also works across users, containers and NFS clients.
 * It lasts until exit, exec or close_descriptors_except. Failure is ignored: the file system may lack locks.
 */
void hold_installation(void);

/*
 * Executes this installation's Node.js with `arguments`, which end in NULL. Every Node.js process of dsh starts
 * here: it holds the installation, and SIGUSR1 cannot open its debugger. Returns only after printing why it failed.
 */
void become_node(char *const arguments[]);

/* Like become_node, for the script dist/NAME. */
void become_script(const char *name, char *const arguments[]);

#endif
