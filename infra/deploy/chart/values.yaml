# See docs/operate/kubernetes.md for examples.

# The chart ignores this value. A parent chart can use it as the condition of its dependency.
enabled: true

image:
  # Required: your build of infra/deploy/Containerfile.
  repository: ""
  # Default: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# Required: the name of the system. It cannot be changed later.
clusterId: ""

# Required: all datacenters of the system, at least three. Each has these values:
#   name         The datacenter's name.
#   zone         The value of zoneLabel on its nodes. Required unless "only" is set.
#   gateway      The host:port at which other clusters reach it. Required if "only" is set.
#   silos        The number of silos. Default: 1.
#   redisSecret  A secret whose key "redis" has the address and options of the datacenter's own Redis. Required for several silos.
#   tlsSecret    A secret with the keys tls.crt, tls.key and ca.crt, to use instead of the certificates in existingSecret.
#   witness      True if the datacenter votes but holds no data.
#   settingsSecret  Like the value settingsSecret below, for this datacenter only. Its keys take precedence.
#   serviceAccountName  The account of this datacenter's silos. Default: the value serviceAccountName below.
datacenters: []

# The one datacenter to install in this Kubernetes cluster. Default: all of them, each in its zone.
only: ""
zoneLabel: topology.kubernetes.io/zone

# The one datacenter from which an upgrade may remove silos, and how many it keeps, such as "east:1". Drain the others first.
allowScaleDown: ""

# Whether a ValidatingAdmissionPolicy refuses changes that remove silos or do not fit their volumes. It needs Kubernetes 1.30 and
# cluster-wide permissions. "auto" includes it only in the output of "helm template", because nothing else can guard "kubectl apply".
admissionPolicy: auto

# Whether several silos of a datacenter keep its Services away from those that are down. This needs permission to create a Role.
routeToRunningSilos: true

# A Job that replaces the outdated silos one at a time after each upgrade, rollback or sync.
rollout:
  # An image with bash, timeout and kubectl. Default: no Job, so only upgrade.sh replaces silos.
  image: ""
  # How long all silos must be ready before the next one is evicted.
  pauseSeconds: 30
  # Helm's own --timeout must also be long enough for the whole rollout.
  timeoutSeconds: 3600
  # Replace silos although they might not reconnect, in the one change that fixes their links. With true, the chart prints the name to use.
  ignoreLinks: false

# A ConfigMap or Secret with the CAs that the silos trust, such as the target of a trust-manager Bundle. It can hold several CAs, and is
# reloaded without a restart. Default: the CA in the secret with the silo's certificate.
trustBundle:
  configMap: ""
  secret: ""
  key: ca.crt

# A secret with the key silo-key. Unless you use cert-manager or tlsSecret, it also needs ca.pem, and NAME.pem for each local datacenter.
existingSecret: multidc

# Secrets whose keys appear as further files in /etc/multidc, such as one for the setting MultiDc:Tls:RevokedFile.
extraSecrets: []

# The users who have all permissions.
administrators: [admin]

certManager:
  # A private CA that fills in ca.crt, such as { name: multidc, kind: Issuer }. All clusters must use the same CA.
  issuerRef: {}
  # Each of these users gets a certificate in the secret RELEASE-user-NAME.
  users: [admin]

# Exposes only the gateway, for other clusters. The annotations keep it internal on AWS, Azure and Google Cloud.
loadBalancer:
  enabled: false
  sourceRanges: []
  annotations:
    service.beta.kubernetes.io/aws-load-balancer-internal: "true"
    service.beta.kubernetes.io/aws-load-balancer-scheme: internal
    service.beta.kubernetes.io/azure-load-balancer-internal: "true"
    networking.gke.io/load-balancer-type: Internal

# Use 0.0.0.0 on nodes whose kernel has no IPv6 support.
listenAddress: "::"

storage:
  # The class needs volumeBindingMode WaitForFirstConsumer. Default: the cluster's default class.
  className: ""
  size: 20Gi

# The silo divides its memory limit between its heap and its store. A CPU limit only makes starts slower.
resources:
  requests:
    cpu: 500m
    memory: 4Gi
  limits:
    memory: 4Gi

backup:
  # An s3:// or azure:// address. Default: no backups.
  to: ""
  # Instead of an address: a ReadWriteMany volume claim that all silos share. The backups are in /backups/CLUSTER-ID.
  existingClaim: ""
  # A secret with the key backup.key. For an address without identity=machine, it also needs "credentials" with NAME=VALUE lines.
  existingSecret: multidc-backup

# These need the Prometheus Operator.
monitoring:
  # A secret with a user's tls.crt, tls.key and ca.crt. Setting it creates a ServiceMonitor for each datacenter.
  tlsSecret: ""
  # The content of infra/monitoring/alerts.yml, as set by --set-file. Setting it creates a PrometheusRule.
  alerts: ""
  # The labels by which your Prometheus selects monitors and rules. For kube-prometheus-stack, use { release: NAME-OF-ITS-RELEASE }.
  labels: {}

console:
  # A secret with a tls.crt and tls.key for the name that browsers use. Default: the silo's certificate.
  tlsSecret: ""
  # That name. Prometheus needs it too, and the ca.crt in monitoring.tlsSecret must then include the certificate's CA.
  hostName: ""

consul:
  enabled: false
  # A secret with a tls.crt and tls.key for the name that clients use. Default: the silo's certificate.
  tlsSecret: ""

dns:
  enabled: false
  # Everybody who reaches the port can find the services that this user may read.
  user: dns

# Any other settings of docs/reference/configuration.md, such as { MultiDc: { Backup: { Keep: 30d } } }. Passwords are refused.
settings: {}
# A secret with settings that contain passwords. Write "__" instead of ":" in its keys, such as Silo__Postgres.
settingsSecret: ""

# Replaces the user and group 1654 in the security context of the pods. For OpenShift, which assigns them, use { runAsNonRoot: true }.
podSecurityContext: {}

nodeSelector: {}
tolerations: []
podAnnotations: {}
podLabels: {}
priorityClassName: ""
# Default: the namespace's default account, or an account of their own for the silos of a datacenter that has several.
serviceAccountName: ""

test:
  # How long "helm test" waits for the system to be safe, and then for its features. Helm's own --timeout must be longer.
  timeoutSeconds: 280
