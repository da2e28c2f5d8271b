apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: only-front-end, namespace: shop }
spec:
  podSelector: { matchLabels: { app: orders } }
  policyTypes: [Ingress]
  ingress:
    - from: [{ podSelector: { matchLabels: { app: front } } }]
      ports: [{ port: 8080, protocol: TCP }]
