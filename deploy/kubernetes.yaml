# Nodes that join an existing mesh, each with a volume of its own: see docs/fleet.md.
#   ampmesh invite --trusted --uses 3 | kubectl create secret generic ampmesh --from-file=link=/dev/stdin
#   kubectl apply -f kubernetes.yaml
apiVersion: v1
kind: Service
metadata:
  name: ampmesh
spec:
  clusterIP: None
  selector: { app: ampmesh }
  ports: [{ name: libp2p, port: 4001 }, { name: agents, port: 7700 }]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: ampmesh
spec:
  serviceName: ampmesh
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: ampmesh }
  template:
    metadata:
      labels: { app: ampmesh }
    spec:
      # Kubernetes would set AMPMESH_PORT and others for a Service called ampmesh, and a node reads those as settings.
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      securityContext: { runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000, fsGroupChangePolicy: OnRootMismatch }
      containers:
        - name: ampmesh
          # Build it from deploy/Containerfile, and name your registry here.
          image: ampmesh
          # A pod that has joined ignores the invitation, so it also starts after that has expired.
          args: [up, /invitation/link, --foreground]
          env:
            - { name: AMPMESH_HOME, value: /data/home }
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            # The names by which agents in other pods reach this one. A node answers any other with status 421.
            - name: AMPMESH_HOSTS
              value: "$(POD_IP),\
                ampmesh,ampmesh.$(NAMESPACE),ampmesh.$(NAMESPACE).svc,ampmesh.$(NAMESPACE).svc.cluster.local,\
                $(POD).ampmesh,$(POD).ampmesh.$(NAMESPACE),$(POD).ampmesh.$(NAMESPACE).svc,$(POD).ampmesh.$(NAMESPACE).svc.cluster.local"
          ports: [{ name: libp2p, containerPort: 4001 }, { name: agents, containerPort: 7700 }]
          readinessProbe:
            httpGet: { path: /readyz, port: 7700, httpHeaders: [{ name: Host, value: localhost }] }
          resources:
            requests: { cpu: 100m, memory: 512Mi }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: invitation, mountPath: /invitation, readOnly: true }
      volumes:
        - name: invitation
          secret: { secretName: ampmesh }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
