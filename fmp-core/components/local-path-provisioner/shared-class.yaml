apiVersion: storage.k8s.io/v1
kind: StorageClass
# The class of volumes on the shared file system. Its volumes belong to no node, which the type `local` does not allow.
metadata:
  # Set to `components.volumes.shared.class`.
  name: "shared"
  annotations: { defaultVolumeType: hostPath }
provisioner: rancher.io/local-path
# A provisioner that still has its earlier configuration refuses this path, instead of making a volume on a single node.
parameters: { nodePath: /srv/fmp-shared/volumes }
# The folder is made on the node of the first pod, which has the share.
volumeBindingMode: WaitForFirstConsumer
allowedTopologies: [{ matchLabelExpressions: [{ key: node-role.kubernetes.io/worker, values: [""] }] }]
# Nothing deletes files on the share. The pod that would do it might also run on a node without the share.
reclaimPolicy: Retain
