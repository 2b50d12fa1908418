# The navigation of the documentation site. Keep it in the same order as README.md.
- name: Overview
  href: ../README.md
- name: All pages
  href: README.md
- name: Tutorials
  items:
  - name: From an empty folder to production
    href: tutorials/production.md
  - name: Start from the template
    href: tutorials/template.md
  - name: Your first application
    href: tutorials/first-application.md
  - name: The playground
    href: tutorials/playground.md
  - name: Your first global grain
    href: tutorials/first-global-grain.md
- name: Concepts
  items:
  - name: Choosing MultiDc
    href: concepts/choosing.md
  - name: Architecture
    href: concepts/architecture.md
  - name: Guarantees and limits
    href: concepts/guarantees.md
  - name: Topologies
    href: concepts/topologies.md
  - name: Latency between datacenters
    href: concepts/latency.md
  - name: Gray failures
    href: concepts/gray-failures.md
  - name: Registers
    href: concepts/registers.md
- name: Develop
  items:
  - name: Orleans
    href: develop/orleans.md
  - name: Global grains
    href: develop/global-grains.md
  - name: Cached reads
    href: develop/cached-reads.md
  - name: Queries
    href: develop/queries.md
  - name: Deadlines
    href: develop/deadlines.md
  - name: Streams
    href: develop/streams.md
  - name: Migrate from Redis or ADO.NET
    href: develop/migration.md
  - name: ASP.NET Core
    href: develop/aspnetcore.md
  - name: SignalR
    href: develop/signalr.md
  - name: Hosting
    href: develop/hosting.md
  - name: Connecting
    href: develop/connecting.md
  - name: Keys and values
    href: develop/keys.md
  - name: Transactions
    href: develop/transactions.md
  - name: Locks
    href: develop/locks.md
  - name: Watches
    href: develop/watching.md
  - name: Consul API
    href: develop/consul.md
  - name: DNS
    href: develop/dns.md
  - name: Testing
    href: develop/testing.md
  - name: Shop sample
    href: ../src/samples/MultiDc.Shop/README.md
  - name: Fleet sample
    href: ../src/samples/MultiDc.Fleet/README.md
- name: Operate
  items:
  - name: Set up
    items:
    - name: Production checklist
      href: operate/checklist.md
    - name: Deployment
      href: operate/deploy.md
    - name: Kubernetes with Helm
      href: operate/kubernetes.md
    - name: Size a silo
      href: operate/memory.md
    - name: Traffic between datacenters
      href: operate/traffic.md
    - name: Stores
      href: operate/stores.md
    - name: Deleted data
      href: operate/deleted-data.md
    - name: Security
      href: operate/security.md
    - name: Keyspaces
      href: operate/keyspaces.md
  - name: Monitor and maintain
    items:
    - name: Monitoring
      href: operate/monitoring.md
    - name: Web console
      href: operate/console.md
    - name: Operate streams
      href: operate/streams.md
    - name: Doctor
      href: operate/doctor.md
    - name: Start, stop and restart
      href: operate/operating.md
    - name: Rolling upgrade
      href: operate/upgrading.md
    - name: Scaling
      href: operate/grow.md
    - name: Splitting a keyspace
      href: operate/splitting.md
  - name: Back up and recover
    items:
    - name: Set up backups
      href: operate/buckets.md
    - name: Restore from a backup
      href: operate/backup.md
    - name: Troubleshooting
      href: operate/troubleshooting.md
    - name: Alerts
      href: alerts.md
    - name: Replace a lost disk or silo
      href: operate/replace-disk.md
    - name: Disaster recovery
      href: operate/disaster.md
- name: Reference
  items:
  - name: Glossary
    href: reference/glossary.md
  - name: Configuration
    href: reference/configuration.md
  - name: The multidc tool
    href: reference/multidc.md
  - name: Commands
    href: reference/commands.md
  - name: Orleans providers
    href: reference/orleans-providers.md
  - name: Grain state serialization
    href: reference/grain-state.md
  - name: Global grains
    href: reference/global-grains.md
  - name: Streams
    href: reference/streams.md
  - name: Values
    href: reference/values.md
  - name: Transactions
    href: reference/transactions.md
  - name: Consul API
    href: reference/consul-api.md
  - name: Backups
    href: reference/backup.md
  - name: Security
    href: reference/security.md
  - name: Security policy
    href: reference/security-policy.md
  - name: Metrics
    href: reference/metrics.md
  - name: Limits
    href: reference/limits.md
  - name: Clocks
    href: reference/clocks.md
  - name: Platforms
    href: reference/platforms.md
  - name: Performance
    href: reference/performance.md
  - name: Drills
    href: reference/drills.md
  - name: Changelog
    href: ../CHANGELOG.md
- name: Internals and contributing
  items:
  - name: Failure detection
    href: internals/failure-detection.md
  - name: Throttling
    href: internals/throttling.md
  - name: Keyspace internals
    href: internals/keyspaces.md
  - name: Storage and wire formats
    href: internals/formats.md
  - name: Contributing
    href: ../CONTRIBUTING.md
  - name: Tour of the code
    href: ../src/README.md
  - name: Changing the code
    href: ../src/CHANGING.md
  - name: Tests
    href: ../tests/README.md
  - name: Simulation
    href: ../tests/MultiDc.Simulation/README.md
  - name: Scripts
    href: ../infra/README.md
