#!/bin/sh
# A job script to adapt, if "ampmesh cluster up --slurm" does not fit. Each requeue uses the invitation again.
#   ampmesh invite --trusted --uses 999 > cluster.link && sbatch --nodes 8 slurm.sbatch cluster.link [FOLDER_OR_AGENT_FILE...]
# In a mesh with people, give a folder its audience below, with --with NAMES or --open.
#SBATCH --job-name=ampmesh
#SBATCH --ntasks-per-node=1
#SBATCH --no-kill
#SBATCH --time=08:00:00
set -eu
# Each node's data is on its machine's own disk and ends with the job, so such a node must not store the queues.
# shellcheck disable=SC2016
exec srun --label --no-kill sh -euc '
  link=$1; shift
  AMPMESH_HOME=$(mktemp -d); export AMPMESH_HOME
  ampmesh up "$link" --foreground --set data="$AMPMESH_HOME/node" --set neverKeeper=true --set port=0 &
  service=$!
  trap "ampmesh down; rm -rf \"\$AMPMESH_HOME\"" EXIT
  trap exit TERM INT
  until ampmesh status >/dev/null 2>&1 || [ $? = 1 ]; do kill -0 $service; sleep 1; done
  for target in "$@"; do ampmesh add "$target"; done
  wait $service
' sh "$@"
