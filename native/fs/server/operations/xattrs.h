/* The handlers for extended attributes. */
#ifndef DSH_SERVER_XATTRS_H
#define DSH_SERVER_XATTRS_H

#include "request.h"
#include "server/protocol/decoder.h"

/* Handles GETXATTR. */
int do_getxattr(struct filesystem *fs, struct request *request, const struct xattr_args *in);
/* Handles LISTXATTR. */
int do_listxattr(struct filesystem *fs, struct request *request, const struct xattr_args *in);
/* Handles SETXATTR and REMOVEXATTR. */
int do_change_xattr(struct filesystem *fs, struct request *request, const struct xattr_args *in);

#endif
