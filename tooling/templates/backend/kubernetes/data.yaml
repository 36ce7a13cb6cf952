apiVersion: v1
kind: Service
metadata: { name: data }
spec:
  clusterIP: None
  publishNotReadyAddresses: true # data nodes must find each other before they are ready
  selector: { app: data }
  ports: [{ name: mosaik, port: 4180 }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: data }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: data } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: data }
spec:
  serviceName: data
  replicas: 3
  podManagementPolicy: Parallel # the first pod is ready only when all three are running
  # A rolling update would stop a healthy pod while another is sick. Use scripts/restart-data.sh.
  updateStrategy: { type: OnDelete }
  selector: { matchLabels: { app: data } }
  template:
    metadata:
      labels: { app: data }
      annotations: { prometheus.io/scrape: "true", prometheus.io/port: "9464" }
    spec:
      terminationGracePeriodSeconds: 40
      securityContext: { runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000 }
      affinity:
        podAntiAffinity: # a pod waits for a machine of its own
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: { matchLabels: { app: data } }
      containers:
        - name: data
          image: backend-data
          command: [mosaik, node, --dir=/data/node, "--listen=0.0.0.0:4180", --log-format=json]
          args: [--tag=name=$(POD)]
          envFrom: [{ secretRef: { name: backend-keys } }]
          env:
            - { name: MOSAIK_NETWORK, value: backend }
            - { name: MOSAIK_SEED, value: "data-0.data:4180,data-1.data:4180,data-2.data:4180" }
            - { name: MOSAIK_HEALTH, value: "0.0.0.0:8080" }
            - { name: MOSAIK_METRICS, value: "0.0.0.0:9464" }
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
          # There is no liveness probe, because a restart would not help a data node that is
          # loading or catching up.
          readinessProbe:
            { httpGet: { path: /readyz, port: 8080 }, periodSeconds: 5, timeoutSeconds: 5 }
          resources: { requests: { cpu: 500m, memory: 512Mi } }
          volumeMounts: [{ name: data, mountPath: /data }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }
