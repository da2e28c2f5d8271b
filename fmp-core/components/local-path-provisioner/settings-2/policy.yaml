# Helper pods only create and remove folders. They need no network.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: fmp-helpers, namespace: fmp-volumes }
spec:
  podSelector: {}
  policyTypes: [Ingress, Egress]
