# The Redis in which the silos of this datacenter find each other. Silos that run go on while it is down, so one is enough.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: multidc-redis
spec:
  serviceName: multidc-redis
  replicas: 1
  selector:
    matchLabels:
      app: multidc-redis
  template:
    metadata:
      labels:
        app: multidc-redis
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: redis
          image: redis
          # It must never lose the list of silos: see "The Redis of a cluster" in docs/concepts/topologies.md.
          args:
            - redis-server
            - --dir
            - /data
            - --appendonly
            - "yes"
            - --appendfsync
            - always
            - --maxmemory-policy
            - noeviction
            - --requirepass
            - $(REDIS_PASSWORD)
          env:
            - name: REDIS_PASSWORD
              valueFrom:
                secretKeyRef:
                  name: multidc
                  key: redis-password
          ports:
            - name: redis
              containerPort: 6379
          readinessProbe:
            tcpSocket:
              port: redis
            periodSeconds: 2
          resources:
            requests:
              cpu: 50m
              memory: 128Mi
            limits:
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
          volumeMounts:
            - name: data
              mountPath: /data
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes:
          - ReadWriteOnce
        resources:
          requests:
            storage: 1Gi
---
apiVersion: v1
kind: Service
metadata:
  name: multidc-redis
spec:
  selector:
    app: multidc-redis
  ports:
    - name: redis
      port: 6379
