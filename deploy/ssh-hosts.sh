#!/bin/sh
# Joins SSH hosts to this machine's mesh: ssh-hosts.sh --trusted HOST..., or with --serve-only. $SSH replaces the ssh command.
exec ampmesh cluster up --ssh "${SSH:-ssh}" --set neverKeeper=false "$@"
