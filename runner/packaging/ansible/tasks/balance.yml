---
# Gives `node` the state `node_state` in the load balancer.
- name: Run your tasks for the load balancer
  ansible.builtin.include_tasks: "{{ pair_load_balancer_tasks }}"
  when: runner_load_balancer_tasks != ''

# Many roles reload the load balancer in a handler, which would otherwise run only after the old node's reset.
- name: Run the handlers that those tasks have notified
  ansible.builtin.meta: flush_handlers
