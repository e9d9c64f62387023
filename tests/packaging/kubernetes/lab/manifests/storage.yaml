# The class of claims that name none. Each claim becomes a directory of the node.
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: directory
  annotations: {storageclass.kubernetes.io/is-default-class: "true"}
provisioner: muniment.example/directory
# A directory has no size, so a claim may ask for more. The capacity in its status stays.
allowVolumeExpansion: true
volumeBindingMode: WaitForFirstConsumer
