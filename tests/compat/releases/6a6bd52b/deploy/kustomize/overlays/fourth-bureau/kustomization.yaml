# A bureau that joins the running ledger of ../three-bureaus, in the same cluster. It differs from a founder in
# two things: its node ID comes from its invitation, and the ConfigMap `muniment-founding` holds the invitation
# as `founding`. A bureau with its own cluster copies ../bureau-example and does the same.
# See docs/operate/deployment.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: fuyang
resources:
  - namespace.yaml
  - ../../base
components:
  - ../../components/networkpolicy
images:
  - { name: muniment, newName: localhost/muniment, newTag: 0.6.0 }
configMapGenerator:
  - name: muniment-settings
    behavior: merge
    literals:
      - MUNIMENT_NODE=4 # the node ID in the invitation
