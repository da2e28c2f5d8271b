# API servers ask metrics-server, which checks their certificates. It connects only to the API and to kubelets.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: fmp-metrics-server, namespace: kube-system }
spec:
  podSelector: { matchLabels: { k8s-app: metrics-server } }
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{ port: 10250, protocol: TCP }]
  egress:
    - ports: [{ port: 6443, protocol: TCP }, { port: 10250, protocol: TCP }]
