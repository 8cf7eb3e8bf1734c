/**
 * Defines the shell function `open_own temporary|persistent [create]`, the counterpart of
 * `src/system/private-directory.ts` for hosts where dsh may not be installed. No shell script spells these paths.
 *
 * The function sets `$own` to the per-user directory. It returns 0 if that is a directory rather than a symbolic
 * link, belongs to this user and has mode 0700; 1 if it does not exist; and 2, after printing why, if it is unsafe.
 *
 * The text is one line without single quotes or exclamation marks, because it passes through login shells such
 * as csh. A single stat(1) decides, so the path cannot change between two checks.
 */
export const OPEN_OWN_FUNCTION = [
  'open_own() { own_uid=$(id -u)',
  'case $1 in temporary) own=/tmp/dsh-$own_uid ;; *) own=/var/tmp/dsh-$own_uid ;; esac',
  '[ -z "${2-}" ] || [ -e $own ] || [ -h $own ] || (umask 077 && mkdir $own) || [ -e $own ] || return 1',
  'case $(stat -c %u%A $own 2>/dev/null) in "") return 1 ;; "$own_uid"drwx--[-S]---) return 0 ;; esac',
  'echo "$own is not a directory of yours with mode 0700; remove it" >&2',
  'return 2',
  '}',
].join('; ');
