# Several silos in a datacenter, which keep its Services away from those that are down. docs/operate/deploy.md says how to use this.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - account.yaml
patches:
  - patch: |-
      apiVersion: apps/v1
      kind: StatefulSet
      metadata:
        name: multidc
      spec:
        template:
          spec:
            automountServiceAccountToken: true
            serviceAccountName: multidc
            containers:
              - name: silo
                env:
                  - name: MULTIDC_POD_SELECTOR
                    value: app=multidc
                # The silo serves until it has left the Services.
                lifecycle:
                  preStop:
                    sleep:
                      seconds: 5
  - target:
      kind: Service
      name: multidc(-gateway)?
    patch: |-
      - op: add
        path: /spec/selector/multidc~1clustering
        value: redis
