- name: Start solovip on {{ solovip_next }}
  ansible.builtin.command:
    cmd: solovip join --yes -
    stdin: "{{ solovip_token }}"
  changed_when: true
  when: inventory_hostname == solovip_next
