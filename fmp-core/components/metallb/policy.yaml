# All pods may read the controller's metrics. It connects only to the API.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: fmp-metallb-controller, namespace: kube-system }
spec:
  podSelector: { matchLabels: { k8s-app: metallb-controller } }
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{ port: 7472, protocol: TCP }]
  egress:
    - ports: [{ port: 6443, protocol: TCP }]
