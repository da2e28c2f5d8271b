# The provisioner accepts no connections, and connects only to the API.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: fmp-local-path-provisioner, namespace: kube-system }
spec:
  podSelector: { matchLabels: { app: local-path-provisioner } }
  policyTypes: [Ingress, Egress]
  egress:
    - ports: [{ port: 6443, protocol: TCP }]
