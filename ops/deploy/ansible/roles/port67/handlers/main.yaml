---
# A node that this run has just started needs no restart.
- name: Wait until the cluster can do without this node
  ansible.builtin.command: >-
    dhcpctl cluster upgrade wait --steady {{ port67_steady }}
    {{ '--allow-subnet-outage' if port67_allow_subnet_outage | bool else '' }}
  changed_when: false
  when:
    - port67_service is not changed or port67_newer is changed
    - port67_nodes.results | selectattr('stat.exists') | list | length > 2
  listen: Restart the node

- name: Restart the node, which drains first
  ansible.builtin.systemd_service: {name: port67, state: restarted, daemon_reload: true}
  when: port67_service is not changed or port67_newer is changed
  listen: Restart the node
