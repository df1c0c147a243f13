#!/bin/sh
# Joins SSH hosts to this machine's mesh: ssh-hosts.sh HOST... See docs/cluster.md.
# $SSH replaces the ssh command, as in SSH="ssh -l deploy".
set -eu
[ $# -gt 0 ] || { echo "usage: $0 HOST..." >&2; exit 2; }
link=$(ampmesh invite "ssh hosts" --uses $# --until 1h)
# The link goes through stdin, because other users can read a command line. A login shell finds ampmesh.
export link SSH="${SSH:-ssh}"
# shellcheck disable=SC2016
printf '%s\n' "$@" | xargs -P 16 -I {} sh -c '
  printf "%s\n" "$link" | $SSH -o BatchMode=yes -- "$1" "sh -lc \"ampmesh up - --per-host\"" || { echo "$1 has not joined." >&2; exit 1; }
' sh {}
