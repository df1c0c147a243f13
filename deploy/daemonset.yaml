# A node on every machine of a Kubernetes cluster, which shares the logs of its pods: see docs/fleet.md.
#   ampmesh invite --serve-only --label cluster=kubernetes --uses 500 --until 90d | kubectl create secret generic ampmesh-hosts --from-file=link=/dev/stdin
#   kubectl create configmap ampmesh-hosts --from-file=profile.yaml=profiles/kubernetes-node.yaml
#   kubectl apply -f daemonset.yaml
# These nodes only answer. Run the mesh's three trusted machines apart from public workloads, such as with kubernetes.yaml.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: ampmesh-hosts
spec:
  selector:
    matchLabels: { app: ampmesh-hosts }
  updateStrategy:
    rollingUpdate: { maxUnavailable: 10% }
  template:
    metadata:
      labels: { app: ampmesh-hosts }
    spec:
      # A node would read the variables of a Service called ampmesh as settings.
      enableServiceLinks: false
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      nodeSelector: { kubernetes.io/os: linux }
      tolerations: [{ operator: Exists, effect: NoSchedule }]
      containers:
        - name: ampmesh
          # Build it from deploy/Containerfile, and name your registry here.
          image: ampmesh
          args: [up, /invitation/link, --foreground, --name, $(MACHINE), --profile, /profile/profile.yaml]
          env:
            - { name: MACHINE, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
            - { name: AMPMESH_HOME, value: /data/home }
          # The logs of pods belong to root.
          securityContext: { runAsUser: 0, allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          ports: [{ name: libp2p, containerPort: 4001 }]
          readinessProbe:
            httpGet: { path: /readyz, port: 7700, httpHeaders: [{ name: Host, value: localhost }] }
          resources:
            requests: { cpu: 50m, memory: 256Mi }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: logs, mountPath: /var/log/pods, readOnly: true }
            - { name: profile, mountPath: /profile, readOnly: true }
            - { name: invitation, mountPath: /invitation, readOnly: true }
      volumes:
        # The machine keeps its key, so a new pod uses no invitation.
        - { name: data, hostPath: { path: /var/lib/ampmesh-hosts, type: DirectoryOrCreate } }
        - { name: logs, hostPath: { path: /var/log/pods, type: Directory } }
        - { name: profile, configMap: { name: ampmesh-hosts } }
        - { name: invitation, secret: { secretName: ampmesh-hosts } }
