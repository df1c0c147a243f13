/** Release 0.5.0 did not store the Slurm cluster of a job, so it is read from the stored options of `sbatch`. */
export function findJobCluster(sbatch = ''): string | undefined {
  // Captures the name in `--cluster=NAME`, `--clusters NAME` or `-M NAME`, unless it is `all`.
  return /(?:^|\s)(?:--clusters?[= ]|-M ?)(?!all\b)([\w.-]+)(?=\s|$)/.exec(sbatch)?.[1];
}
