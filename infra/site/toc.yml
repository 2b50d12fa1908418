- name: Manual
  href: ../../docs/README.md
- name: API reference
  href: api/MultiDc.Client.yml
