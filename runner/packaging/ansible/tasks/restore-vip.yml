---
- name: Put the old node's manifest of kube-vip back
  ansible.builtin.command: mv {{ pair_vip_aside }} {{ pair_vip_manifest }}
  args:
    removes: "{{ pair_vip_aside }}"
  when: not pair_is_replaced and not pair_old_is_off
