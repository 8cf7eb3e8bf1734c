/* The extended attributes that file forwarding supports. */
#ifndef DSH_XATTR_NAMES_H
#define DSH_XATTR_NAMES_H

#include <stdbool.h>
#include <string.h>

/* The names of the attributes that hold POSIX ACLs. */
#define ACCESS_ACL_NAME "system.posix_acl_access"
#define DEFAULT_ACL_NAME "system.posix_acl_default"

/* Returns true if the attribute holds a POSIX ACL. */
static inline bool is_acl_xattr(const char *name)
{
	return strcmp(name, ACCESS_ACL_NAME) == 0 || strcmp(name, DEFAULT_ACL_NAME) == 0;
}

/* Returns true if remote nodes may use the attribute. */
static inline bool is_exported_xattr(const char *name)
{
	return strncmp(name, "user.", strlen("user.")) == 0 || is_acl_xattr(name);
}

#endif
