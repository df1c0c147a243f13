/** The variables that tell a program where its models and GPUs are, and what its scheduler has allocated. */

const families = [
  ...['SLURMD?', 'CUDA', 'NVIDIA', 'NCCL', 'ROCR', 'ROCM', 'HIP', 'HSA', 'OMP', 'MKL', 'OPENBLAS'],
  ...['HF', 'TRANSFORMERS', '(PY)?TORCH', 'TRITON', 'VLLM', 'SGLANG', 'LLAMA', 'GGML', 'OLLAMA'],
];
const resourceVariable = new RegExp(`^((${families.join('|')})_\\w+|LD_LIBRARY_PATH|XDG_CACHE_HOME)$`);
/** As in `HF_TOKEN`, `VLLM_API_KEY` and `SLURM_JWT`. */
const secretWord = /_(KEY|TOKEN|SECRET|PASSWORD|JWT|AUTH|CREDENTIALS?|HEADERS)(_|$)/;

/** A resource variable is no secret, so every part gets it. */
export function isResourceVariable(name: string): boolean {
  return resourceVariable.test(name) && !secretWord.test(name);
}

/** An allocation variable holds only for one job or shell, so a permanent service must not keep it. */
export function isAllocationVariable(name: string): boolean {
  return /^SLURMD?_|_VISIBLE_DEVICES$|_NUM_THREADS$/.test(name);
}
