apiVersion: v1
kind: Namespace
metadata:
  name: port67
  # Only privileged pods may use the host network.
  labels: {pod-security.kubernetes.io/enforce: privileged}
