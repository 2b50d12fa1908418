resources:
  - silo.yaml
  # Leave this out if each datacenter has a Redis of its own already.
  - redis.yaml
configMapGenerator:
  - name: multidc
    files:
      - appsettings.json
images:
  - name: multidc
    newName: YOUR-IMAGE
    newTag: "0.7.0"
  - name: redis
    newTag: "7.2"
