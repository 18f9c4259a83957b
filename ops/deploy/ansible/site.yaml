---
# Installs, creates, extends, reconfigures and upgrades a cluster, one host at a time. The run stops at the
# first host that fails:
#   ansible-playbook -i hosts.yaml -e port67_package=/tmp/port67_1.2.3_amd64.deb site.yaml
- name: Port67
  hosts: port67
  become: true
  serial: 1
  any_errors_fatal: true
  roles: [port67]
