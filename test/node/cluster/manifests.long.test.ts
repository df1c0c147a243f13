/**
 * The manifests against a real API server, which runs no pods. It needs root, and these programs on the PATH:
 * `micromamba create -p FOLDER -c conda-forge kubernetes-server kubernetes-client etcd`
 */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { TestNetwork, whyNoHosts } from './hosts/network.ts';

const lacksServer = whyNoHosts() !== undefined || spawnSync('kube-apiserver', ['--version']).status !== 0;

test.skipIf(lacksServer)('kube-apiserver accepts the manifests, and refuses a mistyped field', async () => {
  const network = new TestNetwork();
  onTestFinished(() => network.stop());
  const { router: host } = await network.addPublicLan();
  const cwd = network.folder;
  const deploy = join(import.meta.dirname, '../../../deploy');
  host.sh(
    `cd ${cwd}; ip addr add 10.9.0.1/24 dev lan; openssl genrsa -out key 2048; echo test,admin,1,system:masters > tokens`,
  );

  const flags = {
    'etcd-servers': 'http://127.0.0.1:2379',
    'bind-address': '127.0.0.1',
    'advertise-address': '10.9.0.1',
    'cert-dir': 'certificates',
    'token-auth-file': 'tokens',
    'service-cluster-ip-range': '10.10.0.0/24',
    'service-account-issuer': 'https://kubernetes.invalid',
    'service-account-key-file': 'key',
    'service-account-signing-key-file': 'key',
  };
  host.spawn(['etcd'], { cwd, stdio: 'ignore' });
  host.spawn(['kube-apiserver', ...Object.entries(flags).map(([name, value]) => `--${name}=${value}`)], {
    cwd,
    stdio: 'ignore',
  });

  const kubectl = `HOME=${cwd} KUBECONFIG= kubectl --server https://127.0.0.1:6443 --token test --insecure-skip-tls-verify`;
  const apply = `${kubectl} apply --validate=strict --warnings-as-errors -o name -f`;
  await vi.waitFor(() => host.sh(`${kubectl} get namespace default 2>&1`), {
    timeout: 120_000,
    interval: 2_000,
  });
  console.log(host.sh(`${kubectl} version`));

  expect(
    host.sh(`${apply} ${deploy}/daemonset.yaml -f ${deploy}/kubernetes.yaml`).trim().split('\n'),
  ).toEqual(['daemonset.apps/ampmesh-hosts', 'service/ampmesh', 'statefulset.apps/ampmesh']);
  expect(() => host.sh(`sed s/readOnly/readonly/ ${deploy}/daemonset.yaml | ${apply} -`)).toThrow(
    'unknown field',
  );
});
