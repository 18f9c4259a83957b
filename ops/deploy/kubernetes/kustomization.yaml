# Run kubectl apply -k ., then continue with docs/operations/containers.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: port67
resources: [namespace.yaml, port67.yaml]
images:
  - {name: port67, newName: registry.example.org/port67, newTag: 1.3.0}
configMapGenerator:
  - {name: port67, files: [dhcp.yaml]}
# An existing cluster is configured with dhcpctl, so a change of this file must not restart the pods.
generatorOptions: {disableNameSuffixHash: true}
