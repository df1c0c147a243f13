/** Finds the keys of vendors, whose formats secretlint knows. */
import type { FoundCredential } from './found-credential.ts';

/**
 * The rules in use, each with the texts of which a match contains one. `rules.ts` replaces those for AWS, URLs and private
 * keys, which report more than the secret. The preset's filter would let a comment in the text end the scan.
 */
export const vendorTriggers: Readonly<Record<string, readonly string[]>> = {
  '1password': ['ops_ey'],
  anthropic: ['sk-ant-'],
  cloudflare: ['cfk_', 'cfut_', 'cfat_'],
  databricks: ['dapi'],
  docker: ['dckr_pat_'],
  figma: ['figd_'],
  github: ['ghp_', 'gho_', 'ghu_', 'ghs_', 'ghr_', 'github_pat_'],
  gitlab: ['glpat-'],
  grafana: ['glc_', 'glsa_'],
  groq: ['gsk_'],
  'hashicorp-vault': ['hvs.', 'hvb.', 'hvr.'],
  huggingface: ['hf_'],
  linear: ['lin_api_'],
  notion: ['ntn_'],
  npm: ['npm_'],
  openai: ['T3BlbkFJ'],
  sendgrid: ['SG.'],
  shopify: ['shppa_', 'shpca_', 'shpat_', 'shpss_'],
  slack: ['xox', 'xapp-', 'hooks.slack'],
  stripe: ['k_live_', 'k_test_'],
  tailscale: ['tskey-'],
  vercel: ['vcp_', 'vci_', 'vca_', 'vcr_', 'vck_'],
};

/** Some steps of secretlint take quadratic time, so it gets the text in windows. They overlap by more than its longest token. */
const windowChars = 16_384;
const overlapChars = 2_048;

let secretlint: ReturnType<typeof loadSecretlint> | undefined;

export async function findVendorFormats(text: string): Promise<FoundCredential[]> {
  secretlint ??= loadSecretlint();
  const lint = await secretlint;
  const found: FoundCredential[] = [];

  for (let at = 0; at < text.length; at += windowChars) {
    const { messages } = await lint(text.slice(at, at + windowChars + overlapChars));
    for (const { range, ruleId } of messages) {
      found.push({ start: at + range[0], end: at + range[1], kind: ruleId });
    }
  }
  return found;
}

async function loadSecretlint() {
  const { lintSource } = await import('@secretlint/core');
  const { secretLintProfiler } = await import('@secretlint/profiler');
  const preset = await import('@secretlint/secretlint-rule-preset-recommend');

  // The profiler keeps about 100 marks of each scan for ever, and has no switch.
  secretLintProfiler.mark = () => undefined;

  const rules = preset.rules
    .map((rule) => ({ id: rule.meta.id.replace('@secretlint/secretlint-rule-', ''), rule }))
    .filter(({ id }) => id in vendorTriggers);

  return (content: string) =>
    lintSource({
      source: { content, filePath: 'text', contentType: 'text' },
      options: { config: { rules }, noPhysicFilePath: true },
    });
}
