# The silos of one datacenter. docs/operate/deploy.md says how to use this.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: multidc
spec:
  serviceName: multidc
  # For more, use ../several-silos.
  replicas: 1
  # All pods start at once, because a silo may need the others to become ready.
  podManagementPolicy: Parallel
  # A rolling update of Kubernetes would stop a silo however many others are down. rollout.sh asks the budget below.
  updateStrategy:
    type: OnDelete
  selector:
    matchLabels:
      app: multidc
  template:
    metadata:
      labels:
        app: multidc
        # With ../several-silos, this changes to "absent" while the silo is down.
        multidc/clustering: redis
    spec:
      automountServiceAccountToken: false
      # So the silo is not the first process, which a crash in native code may fail to end.
      shareProcessNamespace: true
      # Otherwise there are variables such as MULTIDC_GATEWAY_PORT, which look like settings.
      enableServiceLinks: false
      # The silo hands its shards over, closes its store, and gives up by itself after 40 s.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 1654
        runAsGroup: 1654
        fsGroup: 1654
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: silo
          image: multidc
          envFrom:
            - configMapRef:
                name: datacenter
          env:
            - name: MULTIDC_Silo__Name
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: MULTIDC_Silo__Address
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            - name: MULTIDC_Silo__Redis
              valueFrom:
                secretKeyRef:
                  name: multidc
                  key: redis
            - name: MULTIDC_MultiDc__SiloKey
              valueFrom:
                secretKeyRef:
                  name: multidc
                  key: silo-key
          ports:
            - name: gateway
              containerPort: 30000
            - name: silo
              containerPort: 11111
            - name: web
              containerPort: 8090
          # Opening a large store takes a while.
          startupProbe:
            httpGet:
              path: /health/live
              port: web
              scheme: HTTPS
            periodSeconds: 5
            failureThreshold: 120
          livenessProbe:
            httpGet:
              path: /health/live
              port: web
              scheme: HTTPS
            timeoutSeconds: 5
            failureThreshold: 6
          # Only the budget and rollout.sh look at this. So "ready" means here: one silo of this datacenter may be stopped.
          readinessProbe:
            httpGet:
              path: /health/safe
              port: web
              scheme: HTTPS
            periodSeconds: 5
            timeoutSeconds: 10
            failureThreshold: 1
          resources:
            requests:
              cpu: "1"
              memory: 4Gi
            # The silo divides this among its heap and its store: docs/operate/memory.md.
            limits:
              memory: 4Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
          volumeMounts:
            - name: data
              mountPath: /var/lib/multidc
            - name: settings
              mountPath: /etc/multidc
            - name: temporary
              mountPath: /tmp
      volumes:
        - name: settings
          projected:
            defaultMode: 0440
            sources:
              - configMap:
                  name: multidc
              - secret:
                  name: multidc
                  items:
                    - key: ca.pem
                      path: ca.pem
                    - key: silo.pem
                      path: silo.pem
        - name: temporary
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes:
          - ReadWriteOnce
        resources:
          requests:
            storage: 20Gi
---
# While another datacenter is down, no pod here is ready. Then this budget lets none be evicted, even if there is only one.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: multidc
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: IfHealthyBudget
  selector:
    matchLabels:
      app: multidc
---
# For applications in this Kubernetes cluster. Silos that are not ready must be listed too: they are needed most.
apiVersion: v1
kind: Service
metadata:
  name: multidc
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app: multidc
  ports:
    - name: gateway
      port: 30000
---
# For the other datacenters. Its address belongs to the name of this datacenter's gateway in appsettings.json.
apiVersion: v1
kind: Service
metadata:
  name: multidc-gateway
spec:
  type: LoadBalancer
  publishNotReadyAddresses: true
  selector:
    app: multidc
  ports:
    - name: gateway
      port: 30000
