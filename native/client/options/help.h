/* Prints the help texts, which `npm run generate` derives from src/cli/programs. */
#ifndef DSH_CLIENT_OPTIONS_HELP_H
#define DSH_CLIENT_OPTIONS_HELP_H

/* Prints the help of dsh, dsh-make or dsh-build, and exits. */
_Noreturn void print_help(const char *program);
/* Prints the common options of dsh, and exits. */
_Noreturn void print_short_help(void);

#endif
