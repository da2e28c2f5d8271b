# All pods and nodes may ask for names and read the metrics. CoreDNS connects only to other DNS servers and to the API.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: fmp-coredns, namespace: kube-system }
spec:
  podSelector: { matchLabels: { k8s-app: kube-dns } }
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{ port: 1053, protocol: UDP }, { port: 1053, protocol: TCP }, { port: 9153, protocol: TCP }]
  egress:
    - ports: [{ port: 53, protocol: UDP }, { port: 53, protocol: TCP }, { port: 6443, protocol: TCP }]
