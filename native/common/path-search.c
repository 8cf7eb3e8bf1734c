/* Tries each element of a search path in turn. */
#include "path-search.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* Returns whether `path` is a directory. Avoids stat(2), which glibc before 2.33 does not export. */
static bool is_directory(const char *path)
{
	int directory = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
	return directory >= 0 && close(directory) == 0;
}

bool find_executable(const char *name, const char *search_path, char path[PATH_MAX])
{
	if (strchr(name, '/') != NULL)
		return snprintf(path, PATH_MAX, "%s", name) < PATH_MAX;
	for (const char *element = search_path != NULL ? search_path : "/bin:/usr/bin"; element != NULL;) {
		int length = (int)strcspn(element, ":");
		snprintf(path, PATH_MAX, "%.*s/%s", length > 0 ? length : 1, length > 0 ? element : ".",
		         name);
		if (access(path, X_OK) == 0 && !is_directory(path))
			return true;
		element = element[length] == ':' ? element + length + 1 : NULL;
	}
	return false;
}
