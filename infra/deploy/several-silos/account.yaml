# Lets the silos change the label multidc/clustering of their pods.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: multidc
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: multidc-routing
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [list]
  - apiGroups: [""]
    resources: [pods]
    verbs: [patch]
    # Extend this list if you have more silos.
    resourceNames: [multidc-0, multidc-1, multidc-2, multidc-3, multidc-4, multidc-5, multidc-6, multidc-7, multidc-8]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: multidc-routing
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: multidc-routing
subjects:
  - kind: ServiceAccount
    name: multidc
