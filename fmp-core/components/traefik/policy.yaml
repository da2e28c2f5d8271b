# Clients reach Traefik at its two ports for requests. It may connect to any port, because an Ingress can name any. The policies of
# an application decide whether Traefik reaches it.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: fmp-traefik, namespace: kube-system }
spec:
  podSelector: { matchLabels: { k8s-app: traefik } }
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{ port: 8000, protocol: TCP }, { port: 8443, protocol: TCP }]
  egress:
    - ports: [{ protocol: TCP }, { protocol: UDP }]
