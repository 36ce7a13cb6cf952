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
  maxUnavailable: 1 # however many pods there are, because any two may hold the same space
  selector: { matchLabels: { app: data } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: data }
spec:
  serviceName: data
  # Set the number of pods with `kubectl scale`, to three or more. With `replicas` here, every
  # `kubectl apply` would remove the pods that were added since, without draining them.
  podManagementPolicy: Parallel # the first pod is ready only when all three founders are running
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
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: data } }
      containers:
        - name: data
          image: backend-data
          command: [mosaik, node, --dir=/data/node, "--listen=0.0.0.0:4180", --log-format=json]
          args: [--tag=name=$(POD), --tag=failure-domain=$(ZONE)]
          envFrom:
            - secretRef: { name: backend-keys }
            # Create this after the first start, as the README says. It sets MOSAIK_JOIN_ONLY.
            - configMapRef: { name: data-founded, optional: true }
          env:
            - { name: MOSAIK_NETWORK, value: backend }
            - { name: MOSAIK_SEED, value: "data:4180" } # the headless service, which lists all pods
            # Only these pods may start the store, so new pods never start a second one.
            - { name: MOSAIK_FOUNDERS, value: "name=data-0,name=data-1,name=data-2" }
            - { name: MOSAIK_HEALTH, value: "0.0.0.0:8080" }
            - { name: MOSAIK_METRICS, value: "0.0.0.0:9464" }
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            # Kubernetes 1.35 and later copy this label from the machine. Without it, zones are ignored.
            - name: ZONE
              valueFrom:
                fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" }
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
