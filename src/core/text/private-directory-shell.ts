/**
 * Shell code that finds the user's _private directory_, where dsh keeps that user's files on a
 * host. The code does the same as `src/installation/private-directory.ts`, but also works on hosts where
 * dsh is not installed. No other shell script hard-codes these paths.
 */

/**
 * Defines the shell function `find_private_directory temporary|persistent|home [create]`.
 *
 * The function sets `$private` to the user's private directory. It returns 0 if that path is a
 * directory (not a symbolic link) that the user owns with mode 0700; 1 if it does not exist; and 2,
 * after printing an error, if it is unsafe.
 *
 * The definition is one line without single quotes or exclamation marks, because it passes through
 * login shells such as csh. It uses a single stat(1) call, so the path cannot change between
 * checks.
 */
export const PRIVATE_DIRECTORY_FUNCTION = [
  'find_private_directory() { private_uid=$(id -u)',
  'case $1 in temporary) private=/tmp/dsh-$private_uid ;; persistent) private=/var/tmp/dsh-$private_uid ;; *) private=$HOME/.local/state/dsh/programs/$(uname -n) ;; esac',
  '[ -e "$private" ] || [ -h "$private" ] || { [ -n "${2-}" ] && (umask 077 && mkdir -p "$private"); } || return 1',
  'case $(stat -c %u%A "$private" 2>/dev/null) in "") return 1 ;; "$private_uid"drwx--[-S]---) return 0 ;; esac',
  'echo "$private is not a directory of yours with mode 0700; remove it" >&2',
  'return 2',
  '}',
].join('; ');
