/* Reports the facts from which src/core/locality decides whether a recipe command must run locally. */
#ifndef DSH_RECIPE_FACTS_H
#define DSH_RECIPE_FACTS_H

#include "buffer.h"

/* Appends the fields of REQUEST about the command's words, scripts and stdin. `directory` is the physical one. */
void put_recipe_facts(struct buffer *buffer, char *const argv[], const char *directory);

#endif
