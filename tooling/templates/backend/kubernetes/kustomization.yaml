# kubectl create secret generic backend-keys --from-env-file=.env
# kubectl apply --kustomize kubernetes
# kubectl scale statefulset/data --replicas 3
# Once the data pods are ready:
# kubectl create configmap data-founded --from-literal=MOSAIK_JOIN_ONLY=true
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [data.yaml, api.yaml, worker.yaml, verdict.yaml]
images:
  - { name: backend, newName: registry.example/backend, newTag: "1" }
  # Change this tag only to upgrade mosaik, and then run scripts/restart-data.sh.
  - { name: backend-data, newName: registry.example/backend, newTag: "1" }
