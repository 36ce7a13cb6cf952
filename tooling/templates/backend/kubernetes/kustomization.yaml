# kubectl create secret generic backend-keys --from-env-file=.env
# kubectl apply --kustomize kubernetes
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [data.yaml, api.yaml, worker.yaml]
images:
  - { name: backend, newName: registry.example/backend, newTag: "1" }
  # Change this tag only to upgrade mosaik, so that your own releases do not restart the data nodes.
  - { name: backend-data, newName: registry.example/backend, newTag: "1" }
