# Fill in your receiver at the end.
route:
  receiver: operators
  # All silos with the same problem are one message.
  group_by: [system, alertname]
  group_wait: 30s
  group_interval: 5m
  repeat_interval: 4h
  routes:
    - matchers: [severity = "warning"]
      repeat_interval: 24h

# One lost datacenter or system is one message: what follows from it is held back.
inhibit_rules:
  - source_matchers: [alertname = "MultiDcSystemDown"]
    target_matchers: [alertname = "MultiDcSiloDown"]
    equal: [system]
  - source_matchers: [alertname = "MultiDcDatacenterUnreachable"]
    target_matchers: [alertname = "MultiDcSiloDown"]
    equal: [system, datacenter]
  - source_matchers: [alertname = "MultiDcDatacenterUnreachable"]
    target_matchers: [alertname =~ "MultiDcLossNotSurvivable|MultiDcManyElections"]
    equal: [system]
  - source_matchers: [alertname = "MultiDcStoreHung"]
    target_matchers: [alertname = "MultiDcSiloDegraded"]
    equal: [system, instance]

receivers:
  - name: operators
    # A program of yours that takes Alertmanager's JSON. Or write email_configs, slack_configs, pagerduty_configs and so on instead.
    webhook_configs:
      - url: http://127.0.0.1:9099/
    # email_configs:
    #   - { to: operators@example.com, from: alerts@example.com, smarthost: "mail.example.com:587" }
